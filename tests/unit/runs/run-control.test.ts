/**
 * Following, cancelling, pausing, signalling and retrying runs, on a node whose journal survives
 * restarts.
 */
import { describe, expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { LIMITS, type Plan, type RunId } from '../../../contracts/index.ts';
import { DriftingClock } from '../../../host/index.ts';
import { defineActor } from '../../../kernel/index.ts';
import type { FailureRule } from '../../../runs/engine/calls/failure-rules.ts';
import type { RunEvent, RunStarted } from '../../../runs/history/events.ts';
import { RunIndex } from '../../../runs/history/run-index.ts';
import { memoryJournal } from '../../../store/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { startIncarnation } from '../../support/crashed-runs.ts';
import { runOn } from '../../support/virtual-run.ts';

function setUp(rules: readonly FailureRule[] = []) {
  const trueTime = simulatedTime();
  const time = { ...trueTime, clock: new DriftingClock(trueTime.clock) };
  const journal = memoryJournal(time);
  const outside = {
    done: new Map(),
    once: new Map(),
    refunds: new Map(),
    approvedAtMs: new Map(),
    time,
  };
  const index = new RunIndex(journal, time.timers);
  const live = () => {
    const writes = Number.POSITIVE_INFINITY;
    const { runs, control, system } = startIncarnation(
      journal,
      outside,
      'control',
      writes,
      () => rules,
    );
    return {
      ...control,
      system,
      execute: runs.execute.bind(runs),
      recover: runs.resume.bind(runs),
      drain: runs.drain.bind(runs),
      wake: runs.wake.bind(runs),
      close: runs.close.bind(runs),
      suspend: runs.suspend.bind(runs),
      wakeDue: runs.wakeDue.bind(runs),
    };
  };
  const runs = live();
  const begin = async (steps: Plan['steps'], more: Partial<Plan> = {}) => {
    const events: RunEvent[] = [];
    const plan = { plan: 'p', steps, ...more };
    const ended = runs.execute({ target: { kind: 'plan', plan } }, (event) => events.push(event));
    await time.advance(10);
    const [started] = events;
    const runId = started?.type === 'run.started' ? started.runId : ('' as RunId);
    return { runId, ended, events };
  };
  const state = async (run: string) => {
    const found = await runOn(time, index.find(run));
    return found.ok && found.value?.state;
  };
  const on = <T>(promise: Promise<T>) => runOn(time, promise);
  return { time, outside, runs, live, begin, state, on };
}

const chain = (...skills: readonly string[]): Plan['steps'] =>
  skills.map((skill, at) => ({
    id: `s${at}`,
    skill,
    input: at === 0 ? 1 : `\${steps.s${at - 1}}`,
  }));

describe('a started run', () => {
  it('can be followed from its first event to its outcome, by run ID or correlation ID, during and after execution', async () => {
    const { runs, begin, on } = setUp();
    const { runId, ended, events } = await begin(chain('adds', 'adds', 'adds'));
    const during: RunEvent[] = [];
    const followed = runs.follow(runId, (event) => during.push(event));
    const outcome = await on(ended);
    expect(await on(followed)).toEqual({ ok: true, value: outcome });
    expect(during).toEqual(events);
    const after: RunEvent[] = [];
    const again = await on(runs.follow(outcome.correlationId, (event) => after.push(event)));
    expect(again).toEqual({ ok: true, value: outcome });
    expect(after.map(({ type }) => type)).toEqual(events.map(({ type }) => type));
    expect(await on(runs.follow('run-none'))).toMatchObject({ error: { code: 'RUN_NOT_FOUND' } });
  });

  it('can be cancelled, but only once', async () => {
    const { runs, begin, on, state, outside } = setUp();
    const { runId, ended } = await begin(chain('adds', 'adds', 'pays'));
    expect(await on(runs.cancel(runId, 'ada'))).toMatchObject({ ok: true });
    const error = { code: 'RUN_CANCELLED', details: { reason: 'ada cancelled it' } };
    expect(await on(ended)).toMatchObject({ ok: false, error });
    expect(await state(runId)).toBe('failed');
    expect(outside.done.size).toBe(0);
    expect(await on(runs.cancel(runId, 'ada'))).toMatchObject({ error: { code: 'RUN_CONFLICT' } });
  });

  it('completes its handover if it finishes while being handed to another node', async () => {
    const { runs, begin, on } = setUp();
    const { runId, ended } = await begin(chain('adds'));
    const left = runs.suspend((each) => each === runId);
    expect(await on(ended)).toMatchObject({ ok: true });
    await expect(on(left)).resolves.toBeUndefined();
  });

  it('stays paused across a restart, and resumes where it stopped', async () => {
    const { runs, live, begin, on, state, time, outside } = setUp();
    const { runId } = await begin(chain('pays', 'pays', 'pays', 'pays'));
    expect(await on(runs.pause(runId, 'ada'))).toMatchObject({ ok: true });
    await time.advance(1_000);
    expect(await state(runId)).toBe('paused');
    const done = outside.done.size;
    expect(done).toBeLessThan(4);
    const next = live();
    await time.advance(1_000);
    expect(outside.done.size).toBe(done);
    expect(await on(next.resume(runId))).toMatchObject({ ok: true });
    expect(await on(next.follow(runId))).toMatchObject({ value: { ok: true, value: 5 } });
    expect(outside.done.size).toBe(4);
  });

  it('pauses on an exhausted budget if its plan says so, and gets a new budget on resume', async () => {
    const { runs, begin, on, state, time, outside } = setUp();
    const budget = { attempts: 2, whenSpent: 'pause' } as const;
    const { runId } = await begin(chain('pays', 'pays', 'pays', 'pays', 'pays'), { budget });
    for (const done of [2, 4]) {
      await time.advance(1_000);
      expect([await state(runId), outside.done.size]).toEqual(['paused', done]);
      expect(await on(runs.resume(runId))).toMatchObject({ ok: true });
    }
    expect(await on(runs.follow(runId))).toMatchObject({ value: { ok: true, value: 6 } });
  });

  it('follows the failure rules, and records which rule applied', async () => {
    const { begin, on } = setUp([
      { id: 'again', when: { code: 'SERVICE_FAILED', skill: 'tr*' }, retry: { attempts: 2 } },
      { id: 'nine', when: { code: ['SKILL_NEVER_SETTLED'], skill: 'breaks' }, value: 9 },
    ]);
    const { ended, events } = await begin(chain('tries', 'breaks', 'adds'));
    expect(await on(ended)).toMatchObject({ ok: true, value: 10 });
    const failed = events.flatMap((event) =>
      event.type === 'attempt.failed' ? [[event.rule, event.retryInMs === null]] : [],
    );
    expect(failed).toEqual([
      ['again', false],
      ['nine', true],
    ]);
    const asking = setUp([{ id: 'look', when: { code: 'SKILL_NEVER_SETTLED' }, ask: true }]);
    const { runId } = await asking.begin(chain('breaks'));
    for (let look = 0; look < 2; look++) {
      await asking.time.advance(1_000);
      expect(await asking.state(runId)).toBe('paused');
      expect(await asking.on(asking.runs.resume(runId))).toMatchObject({ ok: true });
    }
  });

  it('is retried from the failed step, and repeats nothing', async () => {
    const { runs, begin, on, outside } = setUp();
    const { runId, ended, events } = await begin(chain('pays', 'tries', 'pays'));
    expect(await on(ended)).toMatchObject({ ok: false, step: 's1' });
    expect(await on(runs.retry(runId, { by: 'ada' }))).toMatchObject({ ok: true });
    expect(await on(runs.follow(runId))).toMatchObject({ value: { ok: true, value: 4 } });
    expect(outside.done.size).toBe(2);
    expect(events.filter(({ type }) => type === 'step.started')).toHaveLength(2);
  });

  it('is retried at once on a busy node, which has not yet removed its previous actor', async () => {
    const { runs, on, time } = setUp();
    let turns = 0;
    const spin = (_state, _none, ctx) => void (++turns < 1_000 && ctx.tell(ctx.self, 'spin'));
    const busy = defineActor({ kind: 'busy', initial: () => 0, receive: { spin } });
    // Each of their turns takes so long that the dispatcher yields.
    const { monotonicMs } = time.clock;
    time.clock.monotonicMs = () => monotonicMs() + turns * LIMITS.drainMs;
    for (let n = 0; n < 30; n++) runs.system.tell(runs.system.spawn(busy), 'spin');
    const failAndRetry = async () => {
      const plan = { plan: 'p', steps: [{ id: 'a', skill: 'sleep', input: {} }] };
      const { runId } = await runs.execute({ target: { kind: 'plan', plan } }, () => undefined);
      valueIn(await runs.retry(runId, { by: 'ada' }));
      const types = [];
      valueIn(await runs.follow(runId, ({ type }) => types.push(type)));
      return types.filter((type) => type.startsWith('run.'));
    };
    expect((await on(failAndRetry())).slice(-3)).toEqual([
      'run.retried',
      'run.resumed',
      'run.completed',
    ]);
  });

  it('can be retried after it was cancelled while paused', async () => {
    const { runs, begin, on } = setUp();
    const { runId } = await begin(chain('pays', 'pays', 'pays'));
    expect(await on(runs.pause(runId, 'ada'))).toMatchObject({ ok: true });
    expect(await on(runs.cancel(runId, 'ada'))).toMatchObject({ ok: true });
    expect(await on(runs.retry(runId, { by: 'ada' }))).toMatchObject({ ok: true });
    expect(await on(runs.follow(runId))).toMatchObject({ value: { ok: true, value: 4 } });
  });

  it('waits again for a missed signal when it is retried', async () => {
    const { runs, begin, on, time } = setUp();
    const input = { name: 'go', within: '5s' };
    const { runId, ended } = await begin([{ id: 'a', skill: 'signal', input }]);
    await time.advance(6_000);
    expect(await on(ended)).toMatchObject({ error: { code: 'SIGNAL_MISSED' } });
    expect(await on(runs.retry(runId, { by: 'ada' }))).toMatchObject({ ok: true });
    await time.advance(3_000);
    expect(await on(runs.signal(runId, 'go', { by: 'ada', value: 5 }))).toMatchObject({ ok: true });
    expect(await on(runs.follow(runId))).toMatchObject({ value: { ok: true, value: 5 } });
  });

  it("accepts an operator's output for the failed call", async () => {
    const { runs, begin, on } = setUp();
    const { runId, ended } = await begin(chain('adds', 'tries', 'adds'));
    expect(await on(ended)).toMatchObject({ ok: false, step: 's1' });
    expect(await on(runs.retry(runId, { by: 'ada', output: 41 }))).toMatchObject({ ok: true });
    expect(await on(runs.follow(runId))).toMatchObject({ value: { ok: true, value: 42 } });
  });

  it('is finished by the next incarnation of a node that suspended its runs', async () => {
    const { runs, live, begin, on, time, outside } = setUp();
    const { runId } = await begin(chain('mails', 'mails', 'mails'));
    runs.drain();
    await time.advance(1_000);
    const next = live();
    next.recover([runId]);
    expect(await on(next.follow(runId))).toMatchObject({ value: { ok: true, value: 4 } });
    expect([...outside.once.values()]).toEqual([1, 1, 1]);
  });

  it('sleeps without an actor, across a restart, and wakes on time', async () => {
    const { runs, live, begin, on, state, time } = setUp();
    const steps = [{ id: 'nap', skill: 'sleep', input: { for: '2h' } }, ...chain('adds')];
    const { runId } = await begin(steps);
    await time.advance(1_000);
    expect(await state(runId)).toBe('waiting');
    await on(runs.close(0));
    await time.advance(3_600_000);
    const next = live();
    void next.wakeDue();
    await time.advance(3_590_000);
    expect(await state(runId)).toBe('waiting');
    await time.advance(20_000);
    expect(await state(runId)).toBe('succeeded');
  });

  it('receives the value of a signal, including one that was sent early', async () => {
    const { runs, begin, on, time } = setUp();
    const signalStep = (id: string, name: string) => ({ id, skill: 'signal', input: { name } });
    const steps = [
      signalStep('first', 'go'),
      signalStep('second', 'go'),
      { ...signalStep('third', 'stop'), needs: ['first'] },
    ];
    const output = ['${steps.first}', '${steps.second}', '${steps.third}'];
    const { runId } = await begin(steps, { output });
    await time.advance(3_000);
    expect(await on(runs.signal(runId, 'og', { by: 'ada' }))).toMatchObject({
      error: { details: { found: 'og', expected: 'go or stop' } },
    });
    expect(await on(runs.signal(runId, 'stop', { by: 'ada', value: 3 }))).toMatchObject({
      ok: true,
    });
    await on(runs.signal(runId, 'go', { by: 'ada', value: 1 }));
    await time.advance(3_000);
    await on(runs.signal(runId, 'go', { by: 'bob', value: 2 }));
    expect(await on(runs.follow(runId))).toMatchObject({ value: { ok: true, value: [1, 2, 3] } });
    expect(await on(runs.signal(runId, 'go', { by: 'ada' }))).toMatchObject({
      error: { code: 'RUN_CONFLICT' },
    });
  });

  const signalSteps = (count: number): Plan['steps'] =>
    Array.from({ length: count }, (_, at) => ({
      id: `s${at}`,
      skill: 'signal',
      input: { name: 'go' },
      needs: at === 0 ? [] : [`s${at - 1}`],
    }));

  it('takes a signal once per idempotency key: concurrently, after a restart and after its end', async () => {
    const { runs, live, begin, on, time } = setUp();
    const { runId } = await begin(signalSteps(2), { output: ['${steps.s0}', '${steps.s1}'] });
    await time.advance(3_000);
    const first = { by: 'ada', value: { a: 1, b: 2 }, idempotencyKey: 'pay-1' };
    const sent = await on(Promise.all([1, 2, 3].map(() => runs.signal(runId, 'go', first))));
    expect(sent.map(({ ok }) => ok)).toEqual([true, true, true]);
    await on(runs.close(1_000));
    const next = live();
    const repeat = { ...first, by: 'bob', value: { b: 2, a: 1 } };
    expect(await on(next.signal(runId, 'go', repeat))).toMatchObject({ ok: true });
    await on(next.signal(runId, 'go', { by: 'ada', value: 2, idempotencyKey: 'pay-2' }));
    expect(await on(next.follow(runId))).toMatchObject({ value: { value: [first.value, 2] } });
    expect(await on(next.signal(runId, 'go', first))).toMatchObject({ ok: true });
    for (const [name, other, code] of [
      ['go', { value: 9 }, 'IDEMPOTENCY_KEY_REUSED'],
      ['stop', {}, 'IDEMPOTENCY_KEY_REUSED'],
      ['go', { idempotencyKey: 'pay-3' }, 'RUN_CONFLICT'],
      ['go', { idempotencyKey: '' }, 'ARGUMENT_INVALID'],
    ] as const)
      expect(await on(next.signal(runId, name, { ...first, ...other }))).toMatchObject({
        error: { code },
      });
  });

  it('takes every one of many concurrent signals while it is suspended', async () => {
    const { runs, begin, on, time } = setUp();
    const steps = signalSteps(8);
    const { events, ended } = await begin(steps, {
      output: steps.map(({ id }) => `\${steps.${id}}`),
    });
    await time.advance(3_000);
    const { runId } = events[0] as RunStarted;
    const values = steps.map((_, at) => at);
    const sent = values.map((value) => runs.signal(runId, 'go', { by: 'ada', value }));
    expect((await on(Promise.all(sent))).filter(({ ok }) => !ok)).toEqual([]);
    expect(await on(ended)).toMatchObject({ ok: true, value: values });
  });

  it('fails if no signal arrives in time, and rejects an invalid sleep time', async () => {
    const { runs, begin, on, time } = setUp();
    const input = { name: 'go', within: '1h' };
    const { runId, ended } = await begin([{ id: 'a', skill: 'signal', input }]);
    await time.advance(3_601_000);
    expect(await on(ended)).toMatchObject({ error: { code: 'SIGNAL_MISSED' } });
    expect(await on(runs.retry(runId, { by: 'ada', output: 'gone' }))).toMatchObject({ ok: true });
    expect(await on(runs.follow(runId))).toMatchObject({ value: { value: 'gone' } });
    for (const wrong of [
      {},
      { for: '1h', until: '2026-12-24' },
      ...['soon', 'tomorrow 9', '05.01.2027', '2027-02-30T00:00:00Z'].map((until) => ({ until })),
    ]) {
      const { ended: refused } = await begin([{ id: 'a', skill: 'sleep', input: wrong }]);
      expect(await on(refused)).toMatchObject({ error: { code: 'INPUT_INVALID' } });
    }
  });

  it.each([
    ['forwards', 86_400_000 - 60_000, 60_000],
    ['backwards', -3_600_000, 90_000_000],
  ])('sleeps until a time by a wall clock that jumps %s', async (_, jumpMs, leftMs) => {
    const { begin, state, time } = setUp();
    const until = '2026-01-02T00:00:00Z';
    const { runId } = await begin([{ id: 'a', skill: 'sleep', input: { until } }]);
    await time.advance(1_000);
    time.clock.jump(jumpMs);
    await time.advance(leftMs - 10_000);
    expect(await state(runId)).toBe('waiting');
    await time.advance(10_000);
    await time.settle();
    expect(await state(runId)).toBe('succeeded');
  });

  describe('that resumes during a backoff from a clock that was ahead', () => {
    const failsOnce = (minMs: number) =>
      ({ id: 'a', skill: 'tries', input: 1, retry: { attempts: 2, minMs, maxMs: minMs } }) as const;

    it('waits for one backoff on its next node', async () => {
      const { runs, live, begin, on, state, time } = setUp();
      time.clock.jump(3_600_000);
      const { runId } = await begin([failsOnce(1_000)]);
      await on(runs.suspend(() => true));
      time.clock.jump(0);
      live().recover([runId]);
      await time.advance(100);
      expect(await state(runId)).not.toBe('succeeded');
      await time.advance(2_000);
      expect(await state(runId)).toBe('succeeded');
    });

    it('is not suspended until the recorded deadline again', async () => {
      const { runs, begin, on, state, time } = setUp();
      time.clock.jump(3_600_000);
      const wait = { id: 'b', skill: 'signal', input: { name: 'go' } };
      const { runId } = await begin([failsOnce(60_000), wait]);
      await time.advance(1_000);
      time.clock.jump(0);
      await on(runs.signal(runId, 'go', { by: 'ada', value: 1 }));
      await time.advance(10_000);
      expect(await state(runId)).not.toBe('succeeded');
      await time.advance(52_000);
      expect(await state(runId)).toBe('succeeded');
    });
  });

  it('continues if it is woken before it has suspended, and runs once if it is resumed twice', async () => {
    const { runs, begin, on, outside } = setUp();
    const { runId, ended } = await begin(chain('mails', 'mails', 'mails'));
    runs.drain();
    runs.wake();
    runs.recover([runId]);
    runs.recover([runId]);
    expect(await on(ended)).toMatchObject({ ok: true, value: 4 });
    expect([...outside.once.values()]).toEqual([1, 1, 1]);
  });

  it('is paused immediately, even if its node stops during an in-flight call', async () => {
    const { runs, live, begin, on, time, state } = setUp();
    const { runId } = await begin(chain('mails', 'mails'));
    await on(runs.pause(runId, 'ada'));
    const next = live();
    next.recover([runId]);
    await time.advance(5_000);
    expect(await state(runId)).toBe('paused');
  });

  it('fails at once when a step fails, even if another waits for a signal', async () => {
    const { begin, on } = setUp();
    const steps = [{ id: 'wait', skill: 'signal', input: { name: 'go' } }, ...chain('tries')];
    const { ended } = await begin(steps);
    expect(await on(ended)).toMatchObject({ ok: false, step: 's0' });
  });

  it('reports each call whose effect is unknown instead of repeating it', async () => {
    const { runs, live, begin, on, outside, time } = setUp();
    const forEach = { items: [1, 2, 3], inFlight: 3 };
    const steps = [{ id: 'a', skill: 'mails', forEach, input: '${item}' }];
    const { runId, events } = await begin(steps);
    const reached = () => events.filter(({ type }) => type === 'attempt.reached').length;
    while (reached() < 2) await time.advance(1);
    // The node has crashed, so the results of the calls are unknown.
    const next = live();
    void runs;
    next.recover([runId]);
    const reported: number[] = [];
    for (;;) {
      const outcome = valueIn(await on(next.follow(runId)));
      if (outcome.ok) break;
      expect(outcome.error.code).toBe('EFFECT_UNKNOWN');
      reported.push(outcome.item as number);
      await on(next.retry(runId, { by: 'ada', output: outcome.item as number }));
    }
    // One call had not started its side effect, so it was simply retried.
    expect(reported).toHaveLength(2);
    expect(await on(next.follow(runId))).toMatchObject({ value: { ok: true } });
    expect([...outside.once.values()].every((times) => times === 1)).toBe(true);
  });
});

describe('compensation', () => {
  const pays = (id: string, more: object = {}): Plan['steps'][number] => ({
    id,
    skill: 'pays',
    input: 1,
    undo: { skill: 'refunds', input: { of: id, call: 0 } },
    ...more,
  });

  it('runs when a waiting or active run is cancelled', async () => {
    const { runs, begin, on, outside, time, state } = setUp();
    const waits = { id: 'go', skill: 'signal', needs: ['one'], input: { name: 'go' } };
    const { runId, ended } = await begin([pays('one'), waits, pays('two', { needs: ['go'] })]);
    await time.advance(1_000);
    expect(await state(runId)).toBe('waiting');
    expect(await on(runs.cancel(runId, 'ada'))).toMatchObject({ ok: true });
    expect(await on(ended)).toMatchObject({ error: { code: 'RUN_CANCELLED' } });
    expect([...outside.refunds.keys()]).toEqual(['one/0']);

    const busy = await begin([pays('three'), pays('four', { needs: ['three'] })]);
    await time.advance(40);
    expect(await on(runs.cancel(busy.runId, 'ada'))).toMatchObject({ ok: true });
    expect(await on(busy.ended)).toMatchObject({ error: { code: 'RUN_CANCELLED' } });
    const paid = [...outside.done.keys()].map((task) => task.split('/').slice(1).join('/'));
    expect(new Set(outside.refunds.keys())).toEqual(new Set(paid));
    expect(paid).toContain('three/0');
  });

  it('runs to completion, however often the run is cancelled', async () => {
    const { runs, begin, on, outside, time } = setUp();
    const { runId, ended } = await begin([
      pays('one'),
      pays('two', { needs: ['one'] }),
      pays('three', { needs: ['two'] }),
    ]);
    await time.advance(60);
    for (let times = 0; times < 5; times++) {
      await on(runs.cancel(runId, 'ada'));
      await time.advance(5);
    }
    expect(await on(ended)).toMatchObject({ error: { code: 'RUN_CANCELLED' } });
    const paid = [...outside.done.keys()].map((task) => task.split('/').slice(1).join('/'));
    expect(paid.length).toBeGreaterThan(0);
    expect(new Set(outside.refunds.keys())).toEqual(new Set(paid));
  });

  it('covers a call whose effect is unknown if the step sets `always`', async () => {
    const { begin, on, outside } = setUp();
    const undo = { skill: 'refunds', input: { of: 'one', call: 0, gave: '${steps.one}' } };
    const unsure = (always: boolean) => ({ id: 'one', skill: 'breaks', undo: { ...undo, always } });
    await on((await begin([unsure(false)])).ended);
    expect(outside.refunds.size).toBe(0);
    expect(await on((await begin([unsure(true)])).ended)).toMatchObject({ step: 'one' });
    expect([...outside.refunds.keys()]).toEqual(['one/0']);
  });

  it('stops at a failed compensation step until an operator retries it', async () => {
    const { runs, begin, on, outside } = setUp();
    const broken = pays('two', { needs: ['one'], undo: { skill: 'breaks' } });
    const last = { id: 'last', skill: 'breaks', needs: ['two'] };
    const { runId, ended } = await begin([pays('one'), broken, last]);
    expect(await on(ended)).toMatchObject({
      step: 'undo:two',
      item: 0,
      error: { code: 'UNDO_FAILED', details: { step: 'two' } },
    });
    const paid = outside.done.size;
    expect(outside.refunds.size).toBe(0);
    expect(await on(runs.retry(runId, { by: 'ada', output: null }))).toMatchObject({ ok: true });
    expect(await on(runs.follow(runId))).toMatchObject({ value: { ok: false, step: 'last' } });
    expect([...outside.refunds.keys()]).toEqual(['one/0']);
    // The retry does not execute the originally failed step again.
    expect(outside.done.size).toBe(paid);
    expect(await on(runs.retry(runId, { by: 'ada' }))).toMatchObject({
      error: { code: 'RUN_CONFLICT', details: { state: 'taken back' } },
    });
    const forked = valueIn(
      await on(runs.fork(runId, { by: 'ada', from: 'last', mayRepeat: true })),
    );
    expect(forked).toMatchObject({ kept: [], steps: ['one', 'two', 'last'] });
  });
});
