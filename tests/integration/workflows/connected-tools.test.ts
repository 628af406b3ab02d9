/** Tools that replicas serve, with faults of replicas, connections and nodes, on virtual time. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { decodeValue, encodedJsonOf, sleep, valueIn } from '../../../contracts/index.ts';
import { readMessage } from '../../../runs/tools/replica-messages.ts';
import { readCommand } from '../../../runs/workflow/guest-output.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { OWNER, RELAY, simulatedReplicas } from '../../support/simulated-replicas.ts';
import { workflowFiles } from '../../support/workflows.ts';

const SOURCE = `import { workflow } from 'skein/workflow';
export default workflow('flow', async (ctx, { value, options, race, catches }) => {
  const call = ctx.call('work', value, options);
  if (catches) return call.catch((error) => [error.name, error.message, error.amount]);
  return race ? Promise.race([call, ctx.sleep('1m').then(() => ctx.call('other'))]) : call;
});`;

const files = workflowFiles();
const packages = {};
beforeAll(async () => {
  packages.flow = valueIn(await loadSkillPackage(files.write('flow.ts', SOURCE)));
});
afterAll(files.remove);

function cluster(options = {}) {
  const simulated = simulatedReplicas({ packages, ...options });
  const { engine, time } = simulated;
  const calls = [];
  const busy = { now: 0, most: 0 };
  /** A tool that takes some time, ignores its signal and returns its input. */
  const slow = (forMs, effects) => ({
    effects,
    run: async (value, ctx) => {
      calls.push({ value, ...ctx });
      busy.most = Math.max(busy.most, ++busy.now);
      await sleep(time.timers, forMs);
      busy.now--;
      return value;
    },
  });
  const start = async (input = { value: 1 }, more = {}) => {
    const run = engine.start('flow', { input, ...more });
    await time.advance(20);
    return run;
  };
  /** Returns the output or the error code of a run after some time. */
  const ending = async (run, afterMs = 100) => {
    await time.advance(afterMs);
    const outcome = await engine.outcomeOf(run);
    return outcome?.ok ? decodeValue(outcome.value) : outcome?.error.code;
  };
  const summary = ({ runId }) => engine.must(engine.index.find(runId));
  const stop = (replica) => Promise.all([replica.close(), time.advance(50)]);
  return { ...simulated, calls, busy, slow, start, ending, summary, stop };
}

describe('a connected tool', () => {
  it('returns rich values, throws its own errors and validates its input', async () => {
    const { connect, start, ending } = cluster();
    const run = (n) => {
      if (n < 0) throw Object.assign(new RangeError('declined'), { amount: 5n });
      return new Map([[n, new Date(7)]]);
    };
    await connect({ work: { run, input: z.number() } });
    expect(await ending(await start())).toEqual(new Map([[1, new Date(7)]]));
    expect(await ending(await start({ value: -1, catches: true }))).toEqual([
      'RangeError',
      'declined',
      5n,
    ]);
    expect(await ending(await start({ value: 'one' }))).toBe('INPUT_INVALID');
  });

  it.each([
    [undefined, [1, 2, 3]],
    ['once', [1]],
  ])('with the effects %s makes the attempts %j after it throws', async (effects, expected) => {
    const { connect, start, ending } = cluster();
    const attempts = [];
    const run = (_, { attempt }) => Promise.reject(new Error(`${attempts.push(attempt)}`));
    await connect({ work: { run, effects } });
    expect(await ending(await start({ options: { retry: { attempts: 3 } } }), 2_000)).toBe(
      'TOOL_THREW',
    );
    expect(attempts).toEqual(expected);
  });

  it('gives its stack to the runs of its own tenant, and of no other', async () => {
    const { engine, connect, start, ending } = cluster();
    function chargeCard() {
      throw new Error('declined');
    }
    await connect({ work: { run: chargeCard, isPublic: true } }, { grant: { tenants: ['*'] } });
    const errorFor = async (tenant) => {
      const run = await start({ options: { retry: { attempts: 1 } } }, { tenant });
      expect(await ending(run)).toBe('TOOL_THREW');
      return (await engine.outcomeOf(run)).error;
    };
    const { at, stack } = (await errorFor('default')).details;
    expect(at).toMatch(/^connected-tools\.test\.ts:\d+:\d+$/);
    expect(stack).toMatch(new RegExp(`^Error: declined\\n +at .*\\(${at}\\)`));
    expect(JSON.stringify(await errorFor('acme'))).not.toContain('connected-tools');
  });

  it('is aborted by a cancellation and by its timeout, and frees its slot if it hangs', async () => {
    const { engine, connect, start, ending, calls, slow, time } = cluster();
    await connect({ work: slow(1e9, 'read') }, { concurrency: 1 });
    expect(await ending(await start({ options: { timeout: '2s' } }), 2_100)).toBe('TOOL_TIMEOUT');
    const second = await start();
    await time.advance(50_000);
    expect(calls.map(({ signal }) => signal.aborted)).toEqual([true]);
    await time.advance(15_000);
    expect(calls[1].signal.aborted).toBe(false);
    await engine.must(engine.control.cancel(second.runId, 'ada'));
    await time.advance(20);
    expect(calls[1].signal.aborted).toBe(true);
  });

  it('is served only as the API key allows', async () => {
    const { connect, tools } = cluster();
    const grant = { tools: ['mail.*', 'work'] };
    const refused = await connect({ 'mail.send': () => 1, worker: () => 1 }, { grant });
    expect(refused.refusals).toMatchObject([{ code: 'CAPABILITY_DENIED', retryable: false }]);
    await connect({ 'mail.send': () => 1, work: () => 1 }, { grant });
    expect(tools().list('default')).toMatchObject([{ tools: ['mail.send', 'work'], node: RELAY }]);
    expect(tools().list('acme')).toEqual([]);
    const replicasFor = (wanted) =>
      tools().slots.candidates({ tool: 'work', tenant: 'default', ...wanted }).length;
    expect(
      [{}, { tenant: 'acme' }, { isPublic: true }, { tool: 'toString' }].map(replicasFor),
    ).toEqual([1, 0, 0, 0]);
  });

  it("goes to the run's own deployment while a replica has it", async () => {
    const { connect, tools, stop } = cluster();
    const old = await connect({ work: () => 1 }, { deployment: 'shop@1' });
    await connect({ work: () => 2 }, { deployment: 'shop@2' });
    const chosen = () =>
      tools().slots.take({ tool: 'work', tenant: 'default', deployment: 'shop@1' }).replica;
    expect([chosen(), chosen()]).toEqual(['replica-1@key', 'replica-1@key']);
    await stop(old);
    expect(chosen()).toBe('replica-2@key');
  });

  it("is another application's only once the run's own no longer has it", async () => {
    const { connect, tools, stop } = cluster();
    const applications = () =>
      tools()
        .slots.candidates({ tool: 'work', tenant: 'default', deployment: 'shop@1' })
        .map(({ offer }) => offer.name);
    await connect({ work: () => 0 }, { name: 'blog', deployment: 'blog@1' });
    const worker = await connect({ work: () => 2 }, { deployment: 'shop@2' });
    await connect({}, { deployment: 'shop@2' });
    expect(applications()).toEqual(['shop']);
    await stop(worker);
    expect(applications()).toEqual([]);
    const service = await connect({ work: () => 2 }, { name: 'service' });
    expect(applications()).toEqual(['service']);
    await stop(service);
    await connect({}, { deployment: 'shop@3' });
    expect(applications()).toEqual(['blog']);
  });

  it('that is private fails the waiting call of an upload by a weaker key', async () => {
    const deployment = { name: 'guest', version: '1', access: 'public', workflows: [], actors: [] };
    const { connect, start, ending, slow, stop, calls } = cluster({
      packages: { flow: { ...packages.flow, deployment } },
    });
    await stop(await connect({ work: slow(1) }));
    const run = await start();
    await connect({ work: slow(1) });
    expect([await ending(run), calls]).toEqual(['CAPABILITY_DENIED', []]);
  });
});

describe('a call without a free replica', () => {
  it('waits through a restart without events, instead of calling a skill of the same name', async () => {
    const { engine, time, connect, start, ending, summary, stop, slow } = cluster();
    await stop(await connect({ work: slow(1) }));
    await engine.restart();
    const run = await start({ value: 7, options: { timeout: '1s' } });
    const { length } = run.events;
    await time.advance(86_400_000);
    expect(run.events).toHaveLength(length);
    expect(await summary(run)).toMatchObject({ state: 'waiting', code: 'TOOL_MISSING' });
    await engine.restart();
    await time.advance(100);
    await connect({ work: slow(1) });
    expect(await ending(run)).toBe(7);
  });

  it('lets timers fire, and ends with a cancellation', async () => {
    const others = [];
    const { engine, time, connect, start, ending, stop, slow, tools } = cluster({
      tools: { other: () => others.push(1) },
    });
    await stop(await connect({ work: slow(1) }));
    const cancelled = await start();
    await engine.must(engine.control.cancel(cancelled.runId, 'ada'));
    expect(await ending(cancelled)).toBe('RUN_CANCELLED');
    expect(tools().queue.size).toBe(0);
    await start({ race: true });
    await time.advance(61_000);
    expect(others).toEqual([1]);
  });

  it('keeps its order while suspended, and lets a second tenant take turns', async () => {
    const { connect, start, ending, calls, busy, slow, summary, time } = cluster();
    await connect({ work: slow(4_000) }, { concurrency: 1, grant: { tenants: ['*'] } });
    for (const value of [1, 2, 3, 4]) await start({ value });
    const last = await start({ value: 5 });
    await start({ value: 'acme' }, { tenant: 'acme' });
    await time.advance(6_000);
    expect(await summary(last)).toMatchObject({ state: 'waiting', code: 'OVERLOADED' });
    expect(await ending(last, 19_000)).toBe(5);
    expect(calls.map(({ value }) => value)).toEqual([1, 2, 'acme', 3, 4, 5]);
    expect(busy.most).toBe(1);
  });

  it('is dropped by an upgrade to code that does not make it', async () => {
    const deployed = { ...packages };
    const { engine, connect, start, ending, slow, stop } = cluster({ packages: deployed });
    await stop(await connect({ work: slow(1) }));
    const run = await start();
    await connect({ earlier: () => 'rolled back' });
    deployed.flow = valueIn(
      await loadSkillPackage(files.write('old/flow.ts', SOURCE.replace("'work'", "'earlier'"))),
    );
    await engine.must(engine.control.upgrade(run.runId, { by: 'ada' }));
    expect(await ending(run)).toBe('rolled back');
  });

  it('is skipped while its run is paused', async () => {
    const { engine, connect, start, ending, calls, slow, stop } = cluster();
    await stop(await connect({ work: slow(1) }));
    const [paused, next] = [await start({ value: 1 }), await start({ value: 2 })];
    await engine.must(engine.control.pause(paused.runId, 'ada'));
    await connect({ work: slow(1) }, { concurrency: 1 });
    expect([await ending(next), calls.length]).toEqual([2, 1]);
    await engine.must(engine.control.resume(paused.runId));
    expect(await ending(paused)).toBe(1);
  });

  it('moves from the queue of a busy replica to an idle one', async () => {
    const { connect, start, ending, slow } = cluster();
    await connect({ work: slow(1e9, 'read') }, { concurrency: 1 });
    await ending(await start({ options: { timeout: 10 } }));
    const queued = await start();
    await connect({ work: () => 'idle' });
    expect(await ending(queued, 1_000)).toBe('idle');
  });
});

describe('a call that is executed at most once', () => {
  const FAULTS = {
    'a lost connection': (_, replica) => replica.link.cut(),
    'a silent connection': (_, replica) => Object.assign(replica.link, { isBlackHole: true }),
    "the loss of the run's node": ({ engine }) => engine.restart(),
    "the loss of the replica's node": ({ restartRelay }) => restartRelay(),
    'the loss of both nodes': ({ engine, restartRelay }) => restartRelay() && engine.restart(),
    'a replica that closes': (_, replica) => void replica.close(),
    'a replica that closes while its node is lost': ({ restartRelay }, replica) =>
      restartRelay() && void replica.close(),
  };

  it.each(Object.keys(FAULTS))('has its result after %s at any moment', async (fault) => {
    for (let atMs = 1; atMs <= 15; atMs += 2) {
      const world = cluster();
      const { engine, time, connect, ending, calls, slow } = world;
      const replica = await connect({ work: slow(4, 'once') });
      const run = engine.start('flow', { input: { value: 7 } });
      await time.advance(atMs);
      await FAULTS[fault](world, replica);
      await connect({ work: slow(4, 'once') });
      expect([atMs, await ending(run, 15_000), calls.length]).toEqual([atMs, 7, 1]);
      expect(calls[0].signal.aborted).toBe(false);
    }
  });

  it.each([1, 2, 3])('runs once under random faults, with seed %i', async (seed) => {
    const world = cluster();
    const { connect, start, ending, calls, slow, time } = world;
    const random = seededRandom(`faults ${seed}`);
    const pick = (list) => list[Math.floor(random.next() * list.length)];
    const join = (via) => connect({ work: slow(150, 'once') }, { concurrency: 2, via });
    const replicas = [await join([OWNER, RELAY]), await join([RELAY])];
    const runs = [];
    for (let value = 0; value < 20; value++) {
      runs.push(await start({ value }));
      await pick(Object.values(FAULTS).slice(0, 5))(world, pick(replicas));
      await time.advance(pick([0, 3, 40, 200, 1_500]));
    }
    await time.advance(40_000);
    for (const [value, run] of runs.entries()) expect(await ending(run, 0)).toBe(value);
    expect(calls).toHaveLength(runs.length);
  });

  it('is in doubt after its replica is killed, and an idempotent one is repeated with its key', async () => {
    for (const [effects, expected, attempts] of [
      [undefined, 'EFFECT_UNKNOWN', 1],
      ['idempotent', 1, 2],
    ]) {
      const { connect, start, ending, calls, slow } = cluster();
      const replica = await connect({ work: slow(1_000, effects) });
      const run = await start();
      replica.kill();
      await connect({ work: slow(1_000, effects) });
      expect([await ending(run, effects ? 12_000 : 62_000), calls.length]).toEqual([
        expected,
        attempts,
      ]);
      expect(calls.at(-1).idempotencyKey).toBe(calls[0].idempotencyKey);
    }
  });

  it('has its result after an outage of the load balancer', async () => {
    const { connect, start, ending, calls, slow, time } = cluster();
    const replica = await connect({ work: slow(1_000, 'once') });
    const run = await start();
    replica.isUnreachable = true;
    replica.link.cut();
    await time.advance(120_000);
    replica.isUnreachable = false;
    expect([await ending(run, 7_000), calls.length]).toEqual([1, 1]);
  });

  it('is not repeated by a retry of the run that abandoned it', async () => {
    const { engine, time, connect, start, ending, calls, slow } = cluster();
    await connect({ work: slow(1_000, 'once') });
    const run = await start();
    for (const _ of [1, 2]) await engine.must(engine.control.cancel(run.runId, 'ada'));
    await time.advance(2_000);
    await engine.must(engine.control.retry(run.runId, { by: 'ada' }));
    expect([await ending(run, 2_000), calls.length]).toEqual(['EFFECT_UNKNOWN', 1]);
  });
});

describe('a replica', () => {
  it('pauses a run whose tool keeps killing it', async () => {
    const { connect, start, summary, time } = cluster();
    for (const _ of [1, 2, 3, 4]) {
      const replica = await connect({ work: { effects: 'read', run: () => replica.kill() } });
    }
    const run = await start();
    await time.advance(440_000);
    expect((await summary(run)).state).toBe('paused');
  });

  it.each([
    ['read', 'RUN_CANCELLED'],
    ['idempotent', 1],
  ])('that dies in a cancelled %s call leaves the outcome %s', async (effects, outcome) => {
    const { engine, connect, start, ending, slow } = cluster();
    const replica = await connect({ work: slow(1_000, effects) });
    const run = await start();
    replica.kill();
    await engine.must(engine.control.cancel(run.runId, 'ada'));
    await connect({ work: slow(1, effects) });
    expect(await ending(run, 12_000)).toBe(outcome);
  });

  it('closes once its calls are recorded, and takes no others meanwhile', async () => {
    const { connect, start, ending, slow, calls, time } = cluster();
    const replica = await connect({ work: slow(40_000) });
    const run = await start();
    const closedAtMs = replica.close().then(() => time.clock.monotonicMs());
    const sinceMs = time.clock.monotonicMs();
    await start();
    expect([await ending(run, 41_000), calls.length]).toEqual([1, 1]);
    expect(Math.round(((await closedAtMs) - sinceMs) / 100)).toBe(400);
  });

  it.each([
    ['"output":9007199254740993', 'VALUE_UNSUPPORTED'],
    ['"output":"\\ud800"', 'VALUE_UNSUPPORTED'],
    ['"outptu":1', 'VALUE_UNSUPPORTED'],
    ['"error":{"name":"KeyError","message":"sku"}', 'TOOL_THREW'],
  ])('in another language fails only the call that it answers with %s', async (fields, code) => {
    const { open, start, ending, time, tools } = cluster();
    const hello = { type: 'hello', protocol: 1, instance: 'python-1', connection: 1, name: 'py' };
    const link = open(RELAY, {
      onOpen: () =>
        link.send(JSON.stringify({ ...hello, concurrency: 1, tools: { work: {} }, calls: [] })),
      onMessage: (text) => {
        const { type, id } = JSON.parse(text);
        if (type === 'call') link.send(`{"type":"result","id":"${id}",${fields}}`);
      },
      onClose: () => undefined,
    });
    await time.advance(20);
    expect(await ending(await start(), 1_500)).toBe(code);
    expect(tools().list()).toHaveLength(1);
  });
});

describe('the text of a value that the node only passes on', () => {
  it.each([
    '{"type":"result","id":"a","output":[{"output":"é"}]}',
    '{"id":"a\\"b","type":"result","output":{"b":1,"a":[]}}',
    '{"output":[1],"type":"result","id":"a"}',
    '{"type": "result", "id": "a", "output": [1.0]}',
  ])('is that of the output in %s', (text) => {
    const { output } = valueIn(readMessage(text));
    expect(encodedJsonOf(output).text).toBe(JSON.stringify(JSON.parse(text).output));
  });

  it('is not encoded again after it has been checked', () => {
    const value = [{ name: 'Ada "A"' }];
    const { output } = valueIn(
      readMessage(JSON.stringify({ type: 'result', id: 'a', output: value })),
    );
    const line = `${JSON.stringify(['call', 'wörk"', value])}\t{"timeout":5}`;
    const { input } = valueIn(readCommand(line, 'flow')).command;
    const text = JSON.stringify(value);
    using stringify = vi.spyOn(JSON, 'stringify');
    const texts = [encodedJsonOf(output).text, encodedJsonOf(input).text];
    expect([stringify.mock.calls.length, texts]).toEqual([0, [text, text]]);
  });
});
