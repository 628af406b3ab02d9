/** The faults of a scenario's calls, clients and releases, in a simulation. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { builtApplication, idempotent, recordingTools } from '../support/scenarios.ts';

const { play, sweep } = await builtApplication('workflows', 'migrated');
const always = (fault, more = {}) => ({ fault, forMs: 2_000, ...more });
const TENANTS = { tenants: { acme: {}, globex: {} }, clients: 2 };

it('gives the same execution for the same seed, whatever the faults', async () => {
  const setUp = () => ({
    tools: recordingTools([]),
    load: (app, { id }) => app.start('order', id),
  });
  const faults = ['slow-calls', 'lost-answers', 'kill-replica', 'freeze-replica', 'crash-node'];
  const report = await sweep(setUp, { last: 2, isTwice: true, clients: 3, for: '8s', faults });
  expect(report).toMatchObject({ isPassed: true, seeds: 2 });
});

it("duplicates one tenant's events and signals, unless they have an ID or a key", async () => {
  const seen = {};
  const setUp = () => ({
    tools: { mail: (id, { tenant }) => void seen[tenant].mails.push(id) },
    load: async (app, { tenant }) => {
      seen[tenant] = { mails: [] };
      const run = await app.start('inbox');
      await Promise.all([
        run.signal('note', 'plain'),
        run.signal('note', 'keyed', { idempotencyKey: 'k' }),
        app.publish('paid', 'plain'),
        app.publish('paid', 'keyed', { id: 'k' }),
      ]);
      await sleep(10_000);
      seen[tenant].notes = (await run.query('notes')).sort();
      seen[tenant].mails.sort();
    },
  });
  await play(setUp, { ...TENANTS, faults: [always('duplicate-messages', { tenant: 'acme' })] });
  const [once, twice] = [
    ['keyed', 'plain'],
    ['keyed', 'plain', 'plain'],
  ];
  expect(seen).toEqual({
    acme: { mails: twice, notes: twice },
    globex: { mails: once, notes: once },
  });
});

it('duplicates the events that start the workflow which the fault names', async () => {
  const load = (app) => Promise.all([app.publish('paid', 'a'), app.publish('unheard')]);
  const faults = [always('duplicate-messages', { workflow: 'thank' })];
  const { timeline } = await play(() => ({ tools: recordingTools([]), load }), { faults });
  expect(timeline.join().match(/(?<=duplicate-messages hits publish )\w+/g)).toEqual(['paid']);
});

it('delays calls to actors only if the fault names their kind', async () => {
  const tookSeconds = async (scope) => {
    const took = [];
    const timed = async (request) => {
      const fromMs = Date.now();
      await request();
      took.push(Math.round((Date.now() - fromMs) / 1_000));
    };
    const load = (app) =>
      Promise.all([
        timed(() => app.publish('unheard')),
        timed(app.actor('account', 'a').call.read),
      ]);
    const faults = [always('late-messages', { attributes: { delayMs: 5_000 }, ...scope })];
    const { timeline } = await play(() => ({ load }), { faults });
    return [took, /late-messages hits (\w+)/.exec(timeline.join())[1]];
  };
  expect(await tookSeconds({})).toEqual([[0, 5], 'publish']);
  expect(await tookSeconds({ actorKind: 'account' })).toEqual([[0, 5], 'call']);
});

it('adds the clients of a surge to one tenant', async () => {
  const clients = [];
  const load = (app, { number, tenant }) => {
    clients.push(`${number} ${tenant}`);
    return app.publish('unheard');
  };
  const faults = [{ fault: 'surge', tenant: 'globex', attributes: { clients: 2 } }];
  await play(() => ({ load }), { ...TENANTS, faults });
  expect(clients.sort()).toEqual(['1 acme', '2 globex', '3 globex', '4 globex']);
});

it('reports a rollback that leaves migrated actors behind', async () => {
  const load = async (app) => {
    for (let at = 0; at < 4; at++)
      await sleep(500).then(() => app.actor('account', 'a').call.add(1));
  };
  const invariants = { points: async (app) => (await app.actor('account', 'a').call.read()) === 4 };
  const [deploy, rollBack] = [{ fault: 'deploy' }, { fault: 'roll-back', atMs: 3_500 }];
  const violationsOf = async (faults) =>
    (await play(() => ({ load, invariants }), { for: '4s', faults })).violations;
  expect(await violationsOf([deploy])).toEqual([]);
  expect(await violationsOf([deploy, rollBack])).toEqual([
    {
      invariant: 'every release can be deployed and rolled back',
      what: expect.stringContaining('1 account actor at state version 2 cannot migrate back to 1'),
    },
  ]);
});

/** The first attempt to ship takes effect and is lost. Returns the calls that took effect. */
async function cancelledAfterLoss(repeat, cancelsAfterMs) {
  const calls = [];
  const tools = recordingTools(calls);
  const shipped = Promise.withResolvers();
  const ship = async (id, ctx) => {
    if (ctx.attempt === 1) shipped.resolve();
    else await repeat(ctx);
    return tools.ship.run(id, ctx);
  };
  const load = async (app) => {
    const run = await app.start('order', 'a');
    await shipped.promise;
    await sleep(cancelsAfterMs);
    await run.cancel();
  };
  const setUp = () => ({ tools: { ...tools, ship: { ...idempotent(() => {}), run: ship } }, load });
  await play(setUp, { faults: [always('lost-answers', { tool: 'ship' })] });
  return calls;
}

it('does not abort the repeat of a lost call when its run is cancelled', async () => {
  const repeat = ({ signal }) => sleep(3_000, undefined, { signal });
  expect(await cancelledAfterLoss(repeat, 2_000)).toEqual(['charge a', 'ship a']);
});

it('retries the repeat of a lost call until a cancelled run knows its result', async () => {
  const repeat = ({ attempt }) => attempt < 6 && Promise.reject(new Error('unavailable'));
  expect(await cancelledAfterLoss(repeat, 1_000)).toEqual(['charge a', 'ship a']);
});

it('repeats a lost call whenever the cancellation comes, also while the repeat is being recorded', async () => {
  const calls = [];
  const tools = recordingTools(calls);
  const shipped = Array.from({ length: 60 }, () => Promise.withResolvers());
  const ship = async (id, ctx) => {
    if (ctx.attempt === 1) shipped[id].resolve();
    else await sleep(3_000, undefined, { signal: ctx.signal });
    return tools.ship.run(id, ctx);
  };
  const cancelOne = async (app, id) => {
    const run = await app.start('order', id);
    await shipped[id].promise;
    await sleep(id * 5);
    await run.cancel();
  };
  const load = (app) => Promise.all(shipped.map((_, id) => cancelOne(app, id)));
  const setUp = () => ({ tools: { ...tools, ship: { ...idempotent(() => {}), run: ship } }, load });
  await play(setUp, { faults: [always('lost-answers', { tool: 'ship' })] });
  expect(calls.filter((call) => call.startsWith('ship'))).toHaveLength(shipped.length);
  expect(calls.filter((call) => call.startsWith('refund'))).toEqual([]);
});
