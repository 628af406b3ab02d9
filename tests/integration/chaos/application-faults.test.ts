/** The faults of an application's calls and replicas, on the real engine and virtual time. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { decodeValue, valueIn } from '../../../contracts/index.ts';
import { defineDurableActor } from '../../../entry/actor.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { OWNER, RELAY, simulatedReplicas } from '../../support/simulated-replicas.ts';
import { runOn } from '../../support/virtual-run.ts';
import { workflowFiles } from '../../support/workflows.ts';

const sourceOf = (name) => `import { workflow } from 'skein/workflow';
export default workflow('${name}', (ctx, { tool = 'charge', kind, options }) =>
  kind ? ctx.actor(kind, 'ada').earn() : ctx.call(tool, null, options),
  { capabilities: { actor: { kinds: ['loyalty', 'cart'] } } });`;

const files = workflowFiles();
const packages = {};
beforeAll(async () => {
  for (const name of ['order', 'refund'])
    packages[name] = valueIn(await loadSkillPackage(files.write(`${name}.ts`, sourceOf(name))));
});
afterAll(files.remove);

const counter = (kind) =>
  defineDurableActor({
    kind,
    state: () => ({ points: 0 }),
    methods: {
      earn: (state) => ++state.points,
      read: (state) => state.points,
      remind: (_, __, ctx) => ctx.remind('bonus', { afterMs: 100 }),
      forward: (_, __, ctx) => ctx.send('loyalty', 'ada', 'earn'),
    },
    reminders: { bonus: (state) => void state.points++ },
    capabilities: { actor: { kinds: ['loyalty'] } },
  });

/** `served` says where the tools `charge` and `ship` are. */
async function application({ served = 'none', effects = 'idempotent', run = undefined } = {}) {
  const calls = [];
  const toolsOf = (by) =>
    Object.fromEntries(
      ['charge', 'ship'].map((tool) => {
        const execute = (_, ctx) => {
          calls.push({ by, tool, key: ctx.idempotencyKey });
          return run?.(ctx, by) ?? by;
        };
        return [tool, { effects: effects === 'default' ? undefined : effects, run: execute }];
      }),
    );
  const simulated = simulatedReplicas({
    packages,
    tools: served === 'embedded' ? toolsOf('done') : {},
    actors: [counter('loyalty'), counter('cart')],
  });
  const { engine, time, faultsOf } = simulated;
  if (served === 'connected')
    await simulated.connect(toolsOf('done'), { grant: { tenants: ['*'] } });
  const hits = [];
  for (const node of [OWNER, RELAY]) faultsOf(node).onHit((hit) => hits.push(hit));
  await time.advance(2_000);
  const inject = (...faults) => {
    for (const node of [OWNER, RELAY])
      faultsOf(node).set(faults.map((fault, id) => ({ id, scope: {}, ...fault })));
  };
  return {
    ...simulated,
    calls,
    hits,
    inject,
    addReplica: (name, options = {}) => simulated.connect(toolsOf(name), { name, ...options }),
    start: (input = {}, { workflow = 'order', tenant = 'default' } = {}) =>
      engine.start(workflow, { input, tenant, grants: { actor: { kinds: ['loyalty', 'cart'] } } }),
    /** Returns the output or the error code of a run after some time. */
    ending: async (started, afterMs) => {
      await time.advance(afterMs);
      const outcome = await engine.outcomeOf(started);
      return outcome?.ok ? decodeValue(outcome.value) : outcome?.error.code;
    },
    ask: (type, more = {}) =>
      runOn(time, engine.actors.ask({ skill: 'loyalty', key: 'ada', type, ...more })),
  };
}

describe.each(['embedded', 'connected'])('the faults of a tool that is %s', (served) => {
  it('slow-calls delays the answer of a call that has taken effect', async () => {
    const app = await application({ served });
    app.inject({ fault: 'slow-calls', delayMs: 3_000 });
    const run = app.start();
    expect(await app.ending(run, 2_900)).toBeUndefined();
    expect(app.calls).toHaveLength(1);
    expect(await app.ending(run, 300)).toBe('done');
    expect(app.hits).toEqual([{ id: 0, fault: 'slow-calls', subject: 'charge', runId: run.runId }]);
  });

  it.each([
    ['slow-calls', 1],
    ['hanging-calls', 0],
  ])('%s yields to the timeout and the cancellation of the call', async (fault, executed) => {
    const app = await application({ served });
    app.inject({ fault, delayMs: 20_000 });
    const options = { timeout: '1s', retry: { attempts: 1 } };
    expect(await app.ending(app.start({ options }), 1_200)).toBe('TOOL_TIMEOUT');
    const run = app.start();
    await app.time.advance(200);
    await app.engine.must(app.engine.control.cancel(run.runId, 'a test'));
    expect(await app.ending(run, 200)).toBeDefined();
    app.inject();
    await app.time.advance(1_000);
    expect(app.calls).toHaveLength(2 * executed);
  });

  it('failing-calls throws before the tool executes, and the retry policy applies', async () => {
    const app = await application({ served, effects: 'default' });
    app.inject({ fault: 'failing-calls' });
    const failed = app.start({ options: { retry: { attempts: 2 } } });
    expect(await app.ending(failed, 5_000)).toBe('TOOL_THREW');
    expect((await app.engine.outcomeOf(failed)).error.message).toContain('was injected');
    expect([app.hits.length, app.calls.length]).toEqual([2, 0]);
    const retried = app.start({ options: { retry: { attempts: 10 } } });
    await app.time.advance(200);
    app.inject();
    expect(await app.ending(retried, 5_000)).toBe('done');
    expect(app.calls).toHaveLength(1);
  });

  it('hanging-calls starts the call when the fault ends, and not when it is renewed', async () => {
    const app = await application({ served });
    app.inject({ fault: 'hanging-calls' });
    const run = app.start();
    await app.time.advance(1_000);
    app.inject({ fault: 'hanging-calls' });
    await app.time.advance(1_000);
    expect(app.calls).toEqual([]);
    app.inject();
    expect(await app.ending(run, 100)).toBe('done');
  });

  it.each([
    ['without progress', undefined],
    ['with progress', (ctx) => void ctx.heartbeat(1)],
  ])('lost-answers repeats an idempotent call %s twice, with one key', async (_, run) => {
    const app = await application({ served, run });
    app.inject({ fault: 'lost-answers' });
    expect(await app.ending(app.start(), 5_000)).toBe('done');
    expect(app.calls).toEqual([app.calls[0], app.calls[0], app.calls[0]]);
  });

  it('lost-answers leaves any other call in doubt', async () => {
    const app = await application({ served, effects: 'default' });
    app.inject({ fault: 'lost-answers' });
    expect(await app.ending(app.start(), 5_000)).toBe('EFFECT_UNKNOWN');
    expect(app.calls).toHaveLength(1);
  });

  it.each(['slow-calls', 'failing-calls', 'hanging-calls', 'lost-answers'])(
    '%s touches no other tool, workflow, tenant or actor',
    async (fault) => {
      const app = await application({ served });
      const scope = { tool: 'charge', workflow: 'order', tenant: 'default' };
      app.inject({ fault, scope, delayMs: 9_000 });
      const others = [
        app.start({ tool: 'ship' }),
        app.start({}, { workflow: 'refund' }),
        app.start({}, { tenant: 'acme' }),
        app.start({ kind: 'loyalty' }),
      ];
      const endings = [];
      for (const run of others) endings.push(await app.ending(run, 300));
      expect([endings, app.hits]).toEqual([['done', 'done', 'done', 1], []]);
      const run = app.start();
      await app.time.advance(100);
      expect(app.hits[0]).toMatchObject({ fault, runId: run.runId });
    },
  );
});

it('spares the calls beyond the share of a fault, and draws nothing for the others', async () => {
  const app = await application({ served: 'embedded' });
  const next = vi.spyOn(app.engine.faults.ports.random, 'next');
  app.inject({ fault: 'slow-calls', scope: { tool: 'ship' }, share: 0.5, delayMs: 1 });
  expect(app.engine.faults.draw('slow-calls', { tool: 'charge' })).toEqual([]);
  expect(next).not.toHaveBeenCalled();
  for (let at = 0; at < 40; at++) app.start({ tool: 'ship' });
  await app.time.advance(1_000);
  expect(app.hits.length).toBeGreaterThan(10);
  expect(app.hits.length).toBeLessThan(30);
});

describe('the faults of a durable actor', () => {
  const scope = { actorKind: 'loyalty' };

  it('slow-calls delays the reply of a committed turn', async () => {
    const app = await application();
    app.inject({ fault: 'slow-calls', scope, delayMs: 3_000 });
    const run = app.start({ kind: 'loyalty' });
    expect(await app.ending(run, 2_900)).toBeUndefined();
    expect(await app.ending(run, 300)).toBe(1);
    expect(app.hits).toMatchObject([{ subject: 'loyalty/ada.earn', runId: run.runId }]);
    expect((await app.ask('earn', { timeoutMs: 500 })).error.code).toBe('ASK_TIMEOUT');
    app.inject();
    expect((await app.ask('read')).value).toBe(2);
  });

  it('failing-calls fails the turn without changing the state', async () => {
    const app = await application();
    app.inject({ fault: 'failing-calls', scope });
    expect(await app.ending(app.start({ kind: 'loyalty' }), 5_000)).toBe('SKILL_THREW');
    expect((await app.ask('earn')).error.message).toContain('was injected');
    app.inject();
    expect((await app.ask('read')).value).toBe(0);
  });

  it('hanging-calls holds a call until the fault ends, and drops one that times out', async () => {
    const app = await application();
    app.inject({ fault: 'hanging-calls', scope });
    const run = app.start({ kind: 'loyalty' });
    expect((await app.ask('earn', { timeoutMs: 500 })).error.code).toBe('ASK_TIMEOUT');
    expect(await app.ending(run, 2_000)).toBeUndefined();
    app.inject();
    expect(await app.ending(run, 200)).toBe(1);
  });

  it('lost-answers commits the turn once, while its caller retries with a growing delay', async () => {
    const app = await application();
    app.inject({ fault: 'lost-answers', scope });
    const run = app.start({ kind: 'loyalty' });
    expect(await app.ending(run, 5_000)).toBeUndefined();
    expect(app.hits.length).toBeGreaterThan(1);
    expect(app.hits.length).toBeLessThan(10);
    expect((await app.ask('earn')).error).toMatchObject({ code: 'PEER_LOST', retryable: false });
    app.inject();
    expect(await app.ending(run, 10_000)).toBe(1);
    expect((await app.ask('read')).value).toBe(2);
  });

  describe('when the run is cancelled', () => {
    const cancel = (app, { runId }) => app.engine.must(app.engine.control.cancel(runId, 'a test'));
    const repair = (app, action) =>
      app.engine.must(
        app.engine.actors.virtual.repairs.repair(
          { kind: 'loyalty', key: 'default/ada' },
          { action, actor: 'loyalty/ada', by: 'a test' },
        ),
      );

    it('repeats a call whose answers are lost until the code learns its result', async () => {
      const app = await application();
      app.inject({ fault: 'lost-answers', scope });
      const run = app.start({ kind: 'loyalty' });
      await app.time.advance(200);
      await cancel(app, run);
      expect(await app.ending(run, 5_000)).toBeUndefined();
      app.inject();
      expect(await app.ending(run, 10_000)).toBe(1);
      expect((await app.ask('read')).value).toBe(1);
    });

    it('remembers the lost answer although a later repeat is refused', async () => {
      const app = await application();
      app.inject({ fault: 'lost-answers', scope });
      const run = app.start({ kind: 'loyalty' });
      await app.time.advance(200);
      await repair(app, 'pause');
      app.inject();
      await app.time.advance(5_000);
      await cancel(app, run);
      expect(await app.ending(run, 5_000)).toBeUndefined();
      await repair(app, 'resume');
      expect(await app.ending(run, 10_000)).toBe(1);
    });

    it('ends at once if the actor has only refused the call', async () => {
      const app = await application();
      await repair(app, 'pause');
      const run = app.start({ kind: 'loyalty' });
      await app.time.advance(5_000);
      await cancel(app, run);
      expect(await app.ending(run, 100)).toBe('RUN_CANCELLED');
    });

    it('ends as cancelled if the refusal arrives after the cancellation', async () => {
      const app = await application();
      await repair(app, 'pause');
      app.inject({ fault: 'hanging-calls', scope });
      const run = app.start({ kind: 'loyalty' });
      await app.time.advance(200);
      await cancel(app, run);
      app.inject();
      expect(await app.ending(run, 100)).toBe('RUN_CANCELLED');
    });
  });

  it.each(['slow-calls', 'failing-calls', 'hanging-calls'])(
    '%s postpones a reminder and a durable message, which then take effect once',
    async (fault) => {
      const app = await application();
      await app.ask('remind');
      app.inject({ fault, scope, delayMs: 3_000 });
      await app.ask('forward', { skill: 'cart' });
      await app.time.advance(2_000);
      expect(app.hits[0]).toMatchObject({ fault, subject: expect.stringMatching(/^loyalty\/ada/) });
      const read = app.engine.actors.virtual.queries.inspect('loyalty', 'default/ada');
      expect(JSON.stringify(await app.engine.must(read))).toContain('"points":0');
      app.inject();
      await app.time.advance(30_000);
      expect((await app.ask('read')).value).toBe(2);
    },
  );

  it.each(['slow-calls', 'failing-calls', 'hanging-calls', 'lost-answers'])(
    '%s touches no other kind, workflow, tenant, client or tool',
    async (fault) => {
      const app = await application({ served: 'embedded' });
      app.inject({
        fault,
        scope: { ...scope, workflow: 'order', tenant: 'default' },
        delayMs: 9_000,
      });
      const endings = [
        await app.ending(app.start({ kind: 'cart' }), 300),
        await app.ending(app.start({ kind: 'loyalty' }, { workflow: 'refund' }), 300),
        await app.ending(app.start({ kind: 'loyalty' }, { tenant: 'acme' }), 300),
        (await app.ask('earn')).value,
        await app.ending(app.start(), 300),
      ];
      expect([endings, app.hits]).toEqual([[1, 1, 1, 2, 'done'], []]);
      const run = app.start({ kind: 'loyalty' });
      await app.time.advance(100);
      expect(app.hits[0]).toMatchObject({ fault, runId: run.runId });
    },
  );
});

describe('the faults of a replica', () => {
  const ready = (app) =>
    app
      .tools()
      .list()
      .map(({ name }) => name)
      .sort();

  /** Starts a call that the replica `first` executes until `finish` is called. */
  async function midCall(effects) {
    const result = Promise.withResolvers();
    const run = (_, by) => (by === 'first' ? result.promise : by);
    const app = await application({ effects, run });
    await app.addReplica('first');
    const started = app.start({ options: { timeout: '5m' } });
    await app.time.advance(100);
    return { ...app, run: started, finish: () => result.resolve('first') };
  }

  it('kill-replica loses a call in flight, refuses the replica, and lets it serve afterwards', async () => {
    const app = await midCall('once');
    app.inject({ fault: 'kill-replica', pick: 0 });
    app.finish();
    await app.time.advance(2_000);
    expect(ready(app)).toEqual([]);
    expect(app.hits).toEqual([{ id: 0, fault: 'kill-replica', subject: 'first' }]);
    app.inject();
    expect(await app.ending(app.run, 2_000)).toBe('EFFECT_UNKNOWN');
    expect(await app.ending(app.start(), 200)).toBe('first');
    expect(app.calls).toHaveLength(2);
  });

  it('a later reconnection of a killed replica keeps its calls', async () => {
    const result = Promise.withResolvers();
    const app = await application({ effects: 'once', run: () => result.promise });
    const replica = await app.addReplica('first');
    app.inject({ fault: 'kill-replica', pick: 0 });
    await app.time.advance(500);
    app.inject();
    await app.time.advance(2_000);
    const run = app.start();
    for (let cuts = 0; cuts < 2; cuts++) {
      await app.time.advance(500);
      replica.link.cut();
    }
    result.resolve('kept');
    expect(await app.ending(run, 2_000)).toBe('kept');
  });

  it.each(['kill-replica', 'freeze-replica'])(
    '%s passes an idempotent call to another replica with the same key',
    async (fault) => {
      const app = await midCall('idempotent');
      await app.addReplica('second');
      app.inject({ fault, pick: 0 });
      app.finish();
      expect(await app.ending(app.run, 50_000)).toBe('second');
      expect(app.calls.map(({ key }) => key)).toEqual([app.calls[0].key, app.calls[0].key]);
      expect(ready(app)).toEqual(['second']);
      app.inject();
      await app.time.advance(15_000);
      expect(ready(app)).toEqual(['first', 'second']);
    },
  );

  it.each([3_000, 20_000])(
    'freeze-replica holds a result for %i ms, and it then counts',
    async (forMs) => {
      const app = await midCall('once');
      app.inject({ fault: 'freeze-replica', pick: 0 });
      app.finish();
      const next = app.start();
      expect(await app.ending(app.run, forMs)).toBeUndefined();
      expect(app.calls).toHaveLength(1);
      app.inject();
      expect(await app.ending(app.run, 3_000)).toBe('first');
      expect(await app.ending(next, 3_000)).toBe('first');
      expect(app.calls).toHaveLength(2);
    },
  );

  it('nodes that get a fault at different times choose the same replica', async () => {
    const app = await application();
    await app.addReplica('first', { via: [RELAY] });
    await app.addReplica('second', { via: [OWNER] });
    for (const node of [RELAY, OWNER]) {
      app.faultsOf(node).set([{ id: 3, fault: 'kill-replica', scope: {}, pick: 0 }]);
      await app.time.advance(3_000);
    }
    expect(ready(app)).toEqual(['second']);
  });

  it.each(['kill-replica', 'freeze-replica'])('%s chooses only within its scope', async (fault) => {
    const app = await application();
    const acme = { key: 'acme', tenant: 'acme', tenants: ['acme'] };
    await app.addReplica('other tenant');
    await app.connect({ mail: () => 'sent' }, { name: 'other tool', grant: acme });
    app.inject({ fault, scope: { tool: 'charge', tenant: 'acme' }, pick: 0 });
    await app.time.advance(2_000);
    expect(app.hits).toEqual([]);
    await app.addReplica('wanted', { grant: acme });
    await app.time.advance(40_000);
    expect(app.hits).toEqual([{ id: 0, fault, subject: 'wanted' }]);
    expect(ready(app)).toEqual(['other tenant', 'other tool']);
  });
});
