/** How plans wait: in a backoff, for a slow call, in the queue and for memory. */
import { describe, expect, it } from 'vitest';
import { failure, LIMITS, sleep, success } from '../../../contracts/index.ts';
import { simulatedEngine } from '../../support/simulated-engine.ts';

/** With this heap, one tenant can have three new runs active. */
const TINY_HEAP = 4 * 128 * 1024;
const planOf = (step: object, more: object = {}) => ({
  plan: 'p',
  steps: [{ id: 'a', ...step }],
  ...more,
});
const times = <T>(length: number, make: (at: number) => T) =>
  Array.from({ length }, (_, at) => make(at));

function setUp(options: object = {}) {
  const calls: unknown[] = [];
  const attemptsAtS: number[] = [];
  const skills = {
    quick: () => success(1),
    slow: async (input) => {
      calls.push(input);
      await sleep(engine.time.timers, 10_000);
      return success(1);
    },
    flaky: (_input, attempt) => {
      attemptsAtS.push(Math.round(engine.time.clock.monotonicMs() / 1_000));
      return attempt > 1
        ? success(1)
        : failure('SERVICE_FAILED', { service: 'shop', reason: 'down' });
    },
    large: async (input) => {
      calls.push(input);
      await sleep(engine.time.timers, 10);
      return success('x'.repeat(20_000));
    },
  };
  const engine = simulatedEngine({ skills, ...options });
  return { engine, time: engine.time, calls, attemptsAtS };
}

describe('a backoff', () => {
  const retry = { attempts: 2, minMs: 60_000, maxMs: 60_000, jitterRatio: 0 };
  const plan = planOf({ skill: 'flaky', retry });

  it('suspends its run, and keeps its deadline through a restart and a pause', async () => {
    const { engine, time, attemptsAtS } = setUp();
    const run = engine.start(plan);
    await time.advance(10_000);
    expect(engine.gate.active).toBe(0);
    expect(await engine.list()).toMatchObject([{ state: 'waiting' }]);
    await engine.restart();
    await engine.must(engine.control.pause(run.runId, 'ada'));
    await time.advance(10_000);
    await engine.must(engine.control.resume(run.runId));
    await time.advance(10_000);
    await engine.restart();
    await time.advance(40_000);
    expect(attemptsAtS).toEqual([0, 60]);
    expect(await engine.outcomeOf(run)).toMatchObject({ ok: true });
  });

  it('delays neither a cancellation nor a manual retry', async () => {
    const { engine, time, attemptsAtS } = setUp();
    const run = engine.start(plan);
    await time.advance(5_000);
    await engine.must(engine.control.cancel(run.runId, 'ada'));
    expect(await run.outcome).toMatchObject({ error: { code: 'RUN_CANCELLED' } });
    await engine.must(engine.control.retry(run.runId, { by: 'ada' }));
    await time.advance(100);
    expect(attemptsAtS).toEqual([0, 5]);
  });
});

describe('runs that wait for slow calls', () => {
  it('hold no place, and a drain waits for them', async () => {
    const { engine, time, calls } = setUp();
    const count = LIMITS.concurrentRuns + 20;
    times(count, () => engine.start('slow'));
    await time.advance(1_000);
    expect(calls).toHaveLength(count);
    void engine.gate.drain(60_000);
    engine.runs.drain();
    await time.advance(5_000);
    expect(engine.gate.work).toBe('draining');
    await time.advance(6_000);
    expect(engine.gate.work).toBe('drained');
    expect(await engine.list({ state: 'succeeded' })).toHaveLength(count);
  });

  it('keep further runs queued while the skill pool has a backlog', async () => {
    let waiting = 100;
    const { engine, time, calls } = setUp({ waitingCalls: async () => waiting });
    times(500, () => engine.start('slow'));
    await time.advance(1_000);
    expect(engine.runs.queued).toBeGreaterThan(0);
    waiting = 0;
    await time.advance(100);
    expect(calls).toHaveLength(500);
  });
});

describe('queued runs', () => {
  async function backlog() {
    const made = setUp({ heapBytes: TINY_HEAP });
    const budget = { wallMs: 15_000 };
    const runs = times(9, (input) =>
      made.engine.start(planOf({ skill: 'slow', input, timeoutMs: 11_000 }, { budget })),
    );
    await made.time.advance(1_000);
    expect([made.engine.runs.queued, made.engine.runs.queuedForMs]).toEqual([6, 1_000]);
    return { ...made, runs };
  }

  it('start in order with their whole time budget, and delay no other tenant', async () => {
    const { engine, time, calls } = await backlog();
    const other = engine.start('quick', { tenant: 'b' });
    await time.advance(10);
    expect(await engine.outcomeOf(other)).toMatchObject({ ok: true });
    await time.advance(30_000);
    expect(calls).toEqual(times(9, (at) => at));
    expect(await engine.list({ state: 'succeeded' })).toHaveLength(10);
    expect(engine.queuedMs).toEqual([10_000, 10_000, 10_000, 20_000, 20_000, 20_000]);
  });

  it('survive a drain and a restart, and obey a cancellation or a pause', async () => {
    const { engine, time, calls, runs } = await backlog();
    await engine.must(engine.control.cancel(runs[4].runId, 'ada'));
    expect(engine.runs.queued).toBe(5);
    await engine.must(engine.control.pause(runs[5].runId, 'ada'));
    void engine.gate.drain(60_000);
    engine.runs.drain();
    await time.advance(10_000);
    expect([engine.gate.work, calls]).toEqual(['drained', [0, 1, 2]]);
    await engine.restart();
    await time.advance(30_000);
    expect(calls.toSorted()).toEqual([0, 1, 2, 3, 6, 7, 8]);
    await engine.must(engine.control.resume(runs[5].runId));
    await time.advance(11_000);
    expect(await engine.list({ state: 'succeeded' })).toHaveLength(8);
  });

  it('include the rest of a burst that a drain interrupts', async () => {
    const { engine, time, calls } = setUp();
    times(500, () => engine.start('slow'));
    void engine.gate.drain(60_000);
    engine.runs.drain();
    await time.advance(11_000);
    expect(engine.gate.work).toBe('drained');
    expect(calls.length).toBeLessThan(100);
    engine.gate.resume();
    engine.runs.wake();
    await time.advance(11_000);
    expect(await engine.list({ state: 'succeeded' })).toHaveLength(500);
  });

  it("do not hide another tenant's timer behind those that are due before it", async () => {
    const { engine, time } = setUp({ heapBytes: 3 * TINY_HEAP });
    const sleeper = (span: string, skill: string) => ({
      plan: 'p',
      steps: [
        { id: 'a', skill: 'sleep', input: { for: span } },
        { id: 'b', skill, needs: ['a'] },
      ],
    });
    times(520, () => engine.start(sleeper('5s', 'slow')));
    const other = engine.start(sleeper('6s', 'quick'), { tenant: 'b' });
    await time.advance(6_010);
    expect(engine.runs.queued).toBeGreaterThan(500);
    expect(await engine.outcomeOf(other)).toMatchObject({ ok: true });
  });
});

describe('the memory for outputs', () => {
  const heapBytes = 1_600_000;
  const plan = (count: number, more: object = {}) =>
    planOf({
      skill: 'large',
      input: null,
      forEach: { items: Array(count).fill(1), inFlight: 1 },
      ...more,
    });

  it('is limited for one plan, which cannot take that for a failure of the call', async () => {
    const { engine, time } = setUp({ heapBytes });
    const codes = [];
    for (const each of [plan(8), plan(8, { mayFail: true }), plan(4)]) {
      const run = engine.start(each);
      await time.advance(1_000);
      codes.push((await engine.outcomeOf(run)).error?.code);
    }
    expect(codes).toEqual(['BUDGET_EXCEEDED', 'BUDGET_EXCEEDED', undefined]);
  });

  it('is limited across runs by queueing some, with no failure and no repeated call', async () => {
    const { engine, time, calls } = setUp({ heapBytes });
    times(8, () => engine.start(plan(4)));
    await time.advance(35);
    expect(engine.gate.active).toBeLessThanOrEqual(4);
    await time.advance(1_000);
    expect(await engine.list({ state: 'succeeded' })).toHaveLength(8);
    expect(calls).toHaveLength(32);
  });
});
