/** Drives the scheduler with a model of a machine on virtual time. */
import { describe, expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { RunScheduler } from '../../../runs/engine/scheduling/run-scheduler.ts';

const STEPS = 4;

/**
 * A step computes on any core for `computeMs`, and then takes `threadMs` of the main thread. The thread handles all
 * that is ready in one turn, and fires the timers that are due only afterwards.
 */
function machine({ cores, computeMs, threadMs, acceptMs = threadMs }) {
  const time = simulatedTime();
  const busyMs = { cores: 0, thread: 0 };
  const ready = [];
  const lateTimers = [];
  let isTurning = false;
  const turn = () => {
    const batch = ready.splice(0);
    isTurning = batch.length > 0;
    if (!isTurning) return;
    const costMs = batch.reduce((sum, { ms }) => sum + ms, 0);
    time.timers.after(costMs, () => {
      busyMs.thread += costMs;
      for (const { done } of batch) done();
      for (const fire of lateTimers.splice(0)) fire();
      turn();
    });
  };
  const onThread = (ms, done) => {
    ready.push({ ms, done });
    if (!isTurning) turn();
  };
  const timers = {
    immediate: time.timers.immediate,
    after: (ms, fire) => time.timers.after(ms, () => (isTurning ? lateTimers.push(fire) : fire())),
  };
  // The skill pool serves the tenant with the least recent CPU time first.
  const computations = [];
  let freeCores = cores;
  const compute = () => {
    if (freeCores === 0 || computations.length === 0) return;
    const done = computations.shift();
    freeCores--;
    time.timers.after(computeMs, () => {
      busyMs.cores += computeMs;
      freeCores++;
      done();
      compute();
    });
  };
  const scheduler = new RunScheduler({ clock: time.clock, timers, isOpen: () => true });
  const withPlace = (places, tenant, priority, work, next) => {
    const hold = () =>
      work(() => {
        places.release(tenant);
        next();
      });
    if (places.tryTake(tenant, priority)) hold();
    else places.wait(tenant, priority, hold);
  };
  const execute = (tenant, onEnd, step = 0) => {
    if (step === STEPS) return onEnd();
    const work = (done) => {
      computations[tenant === 'quiet' ? 'unshift' : 'push'](() => onThread(threadMs, done));
      compute();
    };
    const next = () => execute(tenant, onEnd, step + 1);
    withPlace(scheduler.places, tenant, step === 0 ? 'start' : 'continue', work, next);
  };
  const accept = (tenant, onAccepted) =>
    withPlace(scheduler.intake, tenant, 'start', (done) => onThread(acceptMs, done), onAccepted);

  /** Returns the use of the machine in three seconds, after the limit has settled, while a quiet tenant is active. */
  async function measure(counts = {}) {
    await time.advance(3_000);
    Object.assign(busyMs, { cores: 0, thread: 0 });
    for (const name of Object.keys(counts)) counts[name] = 0;
    let quietMs = 0;
    let quietRuns = 0;
    for (let round = 0; round < 6; round++) {
      const sinceMs = time.clock.monotonicMs();
      accept('quiet', () =>
        execute('quiet', () => {
          quietRuns++;
          quietMs = Math.max(quietMs, time.clock.monotonicMs() - sinceMs);
        }),
      );
      await time.advance(500);
    }
    expect(quietRuns).toBe(6);
    expect(scheduler.queued).toBeGreaterThan(0);
    return { cores: busyMs.cores / cores / 3_000, thread: busyMs.thread / 3_000, quietMs };
  }
  return { execute, accept, measure };
}

describe.each([2, 64])('on %i cores', (cores) => {
  it('a backlog of runs that compute keeps every core busy, beside a quiet tenant', async () => {
    const { execute, measure } = machine({ cores, computeMs: 40, threadMs: 0.25 });
    for (let run = 0; run < 50 * cores + 500; run++) execute('busy', () => undefined);
    const used = await measure();
    expect(used.cores).toBeGreaterThan(0.98);
    expect(used.quietMs).toBeLessThan(STEPS * 2 * 40 + 20);
  });

  it('a backlog of short runs keeps the main thread busy, in turns that are short', async () => {
    const { execute, measure } = machine({ cores, computeMs: 0.5, threadMs: 0.5 });
    for (let run = 0; run < 4_000; run++) execute('busy', () => undefined);
    const used = await measure();
    expect(used.thread).toBeGreaterThan(0.98);
    // With all the places that a tenant may have, each of its ten turns would take 60 ms or more.
    expect(used.quietMs).toBeLessThan(200);
  });

  it('callers that never pause leave most of the main thread to finishing runs', async () => {
    const { execute, accept, measure } = machine({ cores, computeMs: 0.5, threadMs: 0.5 });
    const counts = { accepted: 0, finished: 0 };
    const call = () =>
      accept('busy', () => {
        counts.accepted++;
        execute('busy', () => counts.finished++);
        call();
      });
    for (let caller = 0; caller < 64; caller++) call();
    const { quietMs } = await measure(counts);
    const capacity = 3_000 / ((STEPS + 1) * 0.5);
    expect(counts.finished).toBeGreaterThan(0.9 * capacity);
    expect(counts.accepted).toBeGreaterThan(0.9 * capacity);
    expect(quietMs).toBeLessThan(200);
  });
});

it('accepts at full speed while runs are queued for another reason than load', async () => {
  const scheduler = new RunScheduler({ ...simulatedTime(), isOpen: () => false });
  scheduler.places.wait('a', 'start', () => undefined);
  const taken = Array.from({ length: 64 }, () => scheduler.intake.tryTake('a', 'start'));
  expect(taken).not.toContain(false);
});

it('accepts faster once callers have waited for a second', async () => {
  const time = simulatedTime();
  const { places, intake } = new RunScheduler({ ...time, isOpen: () => true });
  for (let run = 0; run < 1_000; run++) places.wait('a', 'start', () => undefined);
  for (let caller = 0; caller < 1_000; caller++) intake.wait('a', 'start', () => undefined);
  await time.advance(1_000);
  const before = intake.held;
  await time.advance(2_000);
  intake.release('a');
  await time.advance(1);
  expect(intake.held).toBeGreaterThan(2.5 * before);
});
