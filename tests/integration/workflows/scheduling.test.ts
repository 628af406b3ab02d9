/** How workflows and their children wait for a place, a quota or a retry, on virtual time. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LIMITS, sleep, valueIn } from '../../../contracts/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { simulatedEngine } from '../../support/simulated-engine.ts';
import { workflowFiles } from '../../support/workflows.ts';

const SOURCE = `import { workflow } from 'skein/workflow';
const leaf = workflow('leaf', async (ctx, n) => { await ctx.call('note', n); await ctx.sleep('10s'); });
const pair = workflow('pair', (ctx) => Promise.all([0, 1].map((n) => ctx.child(leaf, n))));
const idle = workflow('idle', (ctx) => ctx.signal('never'));
const cases = {
  fan: (ctx) => Promise.all([0, 1, 2, 3, 4].map((n) => ctx.child(leaf, n))),
  tree: (ctx) => Promise.all([ctx.child(pair), ctx.child(pair)]),
  detaches: async (ctx) => {
    for (let n = 0; n < 40; n++) void ctx.child(leaf, n, { detached: true });
    await ctx.sleep(0);
  },
  mixes: async (ctx) => {
    await ctx.child(idle, null, { detached: true });
    await cases.fan(ctx);
  },
  slow: (ctx) => ctx.call('slow'),
  retries: async (ctx) => {
    try { await ctx.call('down', null, { retry: { attempts: 2, minMs: 60000, maxMs: 60000, jitterRatio: 0 } }); }
    finally { await ctx.shield(() => ctx.call('note', 'clean-up')); }
  },
  pages: async (ctx) => {
    let length = 0;
    for (let n = 0; n < 10; n++) length += (await ctx.call('page')).length;
    await ctx.sleep('5s');
    return length;
  },
  inbox: async (ctx) => {
    const read = async () => { for (;;) await ctx.signal('item'); };
    await Promise.all([read(), ctx.sleep('5s').then(() => ctx.call('note', 'timer'))]);
  },
};
export default workflow('flow', async (ctx, name) => cases[name](ctx));`;

const files = workflowFiles();
const packages = {};
beforeAll(async () => {
  packages.flow = valueIn(await loadSkillPackage(files.write('flow.ts', SOURCE)));
});
afterAll(files.remove);

function setUp(options: object = {}) {
  const notes: string[] = [];
  const note = (text) =>
    notes.push(`${text} at ${Math.round(engine.time.clock.monotonicMs() / 1_000)}`);
  const tools = {
    note,
    slow: () => sleep(engine.time.timers, 10_000),
    page: () => 'x'.repeat(50_000),
    down: () => {
      note('attempt');
      throw new Error('down');
    },
  };
  const engine = simulatedEngine({ packages, tools, ...options });
  const start = (input: string, tenant = 'a') => engine.start('flow', { input, tenant });
  return { engine, time: engine.time, notes, start };
}

it('suspends a workflow during a backoff, which a signal does not shorten and a cancellation ends', async () => {
  const { engine, time, notes, start } = setUp();
  const [signalled, cancelled] = [start('retries'), start('retries')];
  await time.advance(10_000);
  expect(engine.gate.active).toBe(0);
  await engine.restart();
  await engine.must(engine.control.signal(signalled.runId, 'item', { by: 'ada' }));
  await engine.must(engine.control.cancel(cancelled.runId, 'ada'));
  await time.advance(60_000);
  expect(notes.slice(2)).toEqual(['clean-up at 10', 'attempt at 60', 'clean-up at 60']);
});

it('ends a queued workflow as soon as it is cancelled', async () => {
  const { engine, time, start } = setUp({ heapBytes: 128 * 1024 });
  const [, queued] = [start('slow'), start('slow')];
  await time.advance(100);
  await engine.must(engine.control.cancel(queued.runId, 'ada'));
  expect(await engine.outcomeOf(queued)).toMatchObject({
    error: { code: 'RUN_CANCELLED' },
    attempts: 0,
  });
  expect(engine.runs.queued).toBe(0);
});

it('gives a workflow every result, even if together they exceed the memory for outputs', async () => {
  const { engine, time, start } = setUp({ heapBytes: 1_000_000 });
  const runs = [start('pages'), start('pages')];
  await time.advance(6_000);
  for (const run of runs) expect(await engine.outcomeOf(run)).toMatchObject({ value: 500_000 });
});

it('fires the timer of a resumed workflow although signals never stop arriving', async () => {
  const { engine, time, notes, start } = setUp({ beforeActivation: () => sleep(time.timers, 100) });
  const { runId } = start('inbox');
  await time.advance(4_500);
  for (let sent = 0; sent < 30; sent++) {
    await engine.must(engine.control.signal(runId, 'item', { by: 'ada' }));
    await time.advance(60);
  }
  expect(notes).toEqual(['timer at 5']);
});

it('does not count the wait of an active run for a place against its time budget', async () => {
  const { engine, time, start } = setUp({ beforeActivation: () => sleep(time.timers, 20_000) });
  const steps = [
    { id: 'a', skill: 'sleep', input: { for: '1500ms' } },
    { id: 'b', skill: 'sleep', input: { for: '60s' }, needs: ['a'] },
    { id: 'c', skill: 'sleep', input: { for: '1s' }, needs: ['b'] },
  ];
  const run = engine.start({ plan: 'p', steps, budget: { wallMs: 3_000 } }, { tenant: 'a' });
  await time.advance(100);
  for (let at = 0; at < LIMITS.concurrentRuns / 2; at++) start('slow', 'a');
  await time.advance(90_000);
  expect(run.events).toContainEqual(
    expect.objectContaining({ type: 'run.resumed', queuedMs: 18_600 }),
  );
  expect(await engine.outcomeOf(run)).toMatchObject({ ok: true });
});

it('starts every detached child of a parent that does not await them', async () => {
  const { time, notes, start } = setUp();
  start('detaches');
  await time.advance(1_000);
  expect(notes).toHaveLength(40);
});

describe('the quotas of a tenant', () => {
  it.each([{ runsAtOnce: 2 }, { runsPerSecond: 2 }])(
    'refuse the starts above %o',
    async (quota) => {
      const { engine, time, start } = setUp({ tenants: { a: quota } });
      const runs = ['a', 'a', 'a', 'b'].map((tenant) => start('slow', tenant));
      await time.advance(11_000);
      runs.push(start('slow'));
      await time.advance(11_000);
      const outcomes = await Promise.all(runs.map(({ outcome }) => outcome));
      expect(outcomes.map(({ ok, error }) => ok || error.code)).toEqual([
        true,
        true,
        'QUOTA_EXCEEDED',
        true,
        true,
      ]);
      expect(engine.gate.active).toBe(0);
    },
  );

  it.each([
    [{ runsAtOnce: 2 }, [0, 0, 10, 10, 20]],
    [{ runsPerSecond: 1 }, [1, 2, 3, 4, 5]],
    [{ runsPerSecond: 0.25 }, [4, 8, 12, 16, 20]],
  ])('make children wait at %o, also through a restart', async (quota, startsAtS) => {
    const { engine, time, notes, start } = setUp({ tenants: { a: quota } });
    const run = start('fan');
    await time.advance(2_100);
    await engine.restart();
    await time.advance(40_000);
    expect(notes).toEqual(startsAtS.map((atS, child) => `${child} at ${atS}`));
    expect(await engine.outcomeOf(run)).toMatchObject({ ok: true });
  });

  it('never deadlock a parent with its descendants', async () => {
    const { engine, time, notes, start } = setUp({ tenants: { a: { runsAtOnce: 1 } } });
    const run = start('tree');
    await time.advance(41_000);
    expect(notes).toEqual(['0 at 0', '1 at 10', '0 at 20', '1 at 30']);
    expect(await engine.outcomeOf(run)).toMatchObject({ ok: true });
  });

  it('let a parent await children while its detached child fills the quota', async () => {
    const { engine, time, notes, start } = setUp({ tenants: { a: { runsAtOnce: 1 } } });
    const run = start('mixes');
    await time.advance(51_000);
    expect(notes).toEqual([0, 1, 2, 3, 4].map((child) => `${child} at ${10 * child}`));
    expect(await engine.outcomeOf(run)).toMatchObject({ ok: true });
  });

  it('start no waiting child of a cancelled parent, until that is retried', async () => {
    const { engine, time, notes, start } = setUp({ tenants: { a: { runsAtOnce: 2 } } });
    const run = start('fan');
    await time.advance(3_000);
    await engine.must(engine.control.cancel(run.runId, 'ada'));
    await time.advance(1_000);
    expect((await engine.list()).map(({ code }) => code)).toEqual(Array(3).fill('RUN_CANCELLED'));
    await engine.must(engine.control.retry(run.runId, { by: 'ada' }));
    await time.advance(40_000);
    expect(notes).toHaveLength(5);
    expect(await engine.outcomeOf(run)).toMatchObject({ ok: true });
  });
});

describe('while the code of its runs waits for a sandbox', () => {
  function setUpBlocked() {
    const { promise, resolve: unblock } = Promise.withResolvers();
    const activations = [];
    const beforeActivation = ({ inputs }) => {
      activations.push(inputs);
      return promise;
    };
    return { ...setUp({ beforeActivation }), activations, unblock };
  }

  it('a partition is handed over within a second, and the next owner finishes the runs', async () => {
    const { engine, time, start, unblock } = setUpBlocked();
    const run = start('slow');
    await time.advance(100);
    let isSuspended = false;
    engine.runs.drain();
    void engine.runs.suspend(() => true).then(() => (isSuspended = true));
    await time.advance(1_100);
    expect(isSuspended).toBe(true);
    await engine.restart();
    unblock();
    await time.advance(11_000);
    expect(await engine.outcomeOf(run)).toMatchObject({ ok: true });
  });

  it('the scheduled runs of a tenant do not hold up the run of its client', async () => {
    const { engine, time, start, activations } = setUpBlocked();
    for (let count = 0; count < LIMITS.concurrentRuns; count++)
      engine.start('flow', { input: 'slow', tenant: 'a', labels: { schedule: 'daily' } });
    await time.advance(100);
    expect(activations.length).toBeLessThan(LIMITS.concurrentRuns);
    start('pages');
    await time.advance(100);
    expect(JSON.stringify(activations)).toContain('pages');
  });
});
