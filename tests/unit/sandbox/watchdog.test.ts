import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import { HostWatchdog } from '../../../sandbox/hosts/watchdog.ts';

/** Simulates a host that runs for one share of the time and waits for a CPU for another. */
function world({ ran = 0, delayed = 0 }) {
  const time = simulatedTime();
  const resources = {
    ...DEFAULT_RESOURCES,
    cpuMs: 400,
    wallMs: 1_000,
    inputBytes: 0,
    outputBytes: 0,
  };
  const ended: number[] = [];
  const kinds: string[] = [];
  const share = {
    ran,
    delayed,
    isStopped: false,
    isRunnable: false,
    onLook: (): void => undefined,
  };
  const watchdog = new HostWatchdog({
    resources,
    clock: time.clock,
    timers: time.timers,
    processorTimes: () => {
      const nowMs = time.clock.monotonicMs();
      share.onLook();
      return {
        ranMs: nowMs * share.ran,
        delayedMs: nowMs * share.delayed,
        isStopped: share.isStopped,
        isRunnable: share.isRunnable,
      };
    },
    onEnd: (kind) => kinds.push(kind) && ended.push(time.clock.monotonicMs()),
  });
  return { time, patience: watchdog, ended, kinds, share };
}

it('a silent host that has a CPU is killed shortly after its limit', async () => {
  const { time, ended, kinds } = world({ ran: 1 });
  await time.advance(2_000);
  expect({ ended, kinds }).toEqual({ ended: [550], kinds: ['cpu'] });
});

it('a host that is starved of CPU is killed only once it has used its CPU time', async () => {
  const { time, ended, share } = world({ delayed: 1 });
  await time.advance(20_000);
  expect(ended).toEqual([]);
  Object.assign(share, { ran: 0.5, delayed: 0.5 });
  await time.advance(2_000);
  expect(ended).toHaveLength(1);
});

it('a starved host that gets a whole CPU again may still use its CPU time', async () => {
  const { time, ended, kinds, share } = world({});
  share.isRunnable = true;
  await time.advance(5_000);
  share.onLook = () => {
    share.ran = 1 - 5_000 / time.clock.monotonicMs();
  };
  await time.advance(390);
  expect(ended).toEqual([]);
  await time.advance(70);
  expect(kinds).toEqual(['cpu']);
});

it.each([
  ['computes', 1],
  ['waits for its node', 0],
])('a host that was starved until its deadline and then %s gets that time back', async (_, ran) => {
  const { time, ended, kinds, share } = world({ delayed: 1 });
  await time.advance(499);
  share.onLook = () => {
    share.delayed = 499 / time.clock.monotonicMs();
    share.ran = ran * (1 - share.delayed);
  };
  await time.advance(390);
  expect(ended).toEqual([]);
  await time.advance(120);
  expect(kinds).toEqual(['cpu']);
});

it('a host gets no time back for being starved before its run', async () => {
  const { time, ended, share } = world({});
  share.onLook = () => {
    share.delayed = 20_000 / time.clock.monotonicMs();
  };
  await time.advance(2_000);
  expect(ended).toEqual([550]);
});

it('a host in one unbroken run-queue wait also counts as starved', async () => {
  const { time, ended, kinds, share } = world({});
  share.isRunnable = true;
  await time.advance(5_000);
  expect(ended).toEqual([]);
  Object.assign(share, { ran: 1 });
  await time.advance(500);
  expect(kinds).toEqual(['cpu']);
});

it('a stopped host is not killed, and gets its full time once it continues', async () => {
  const { time, ended, kinds, share } = world({});
  share.isStopped = true;
  await time.advance(15_000);
  expect(ended).toEqual([]);
  Object.assign(share, { ran: 1, isStopped: false });
  await time.advance(500);
  expect(ended).toEqual([]);
  await time.advance(500);
  expect(kinds).toEqual(['cpu']);
});

it('a host that has finished is not killed before its result is read', async () => {
  const { time, patience: watchdog, ended, share } = world({});
  await time.advance(549);
  // The watchdog decides in a timer, and the host's output is read right afterwards.
  share.onLook = () => time.timers.immediate(() => watchdog.stop());
  await time.advance(5_000);
  expect(ended).toEqual([]);
});

it('a starved host is killed after the maximum extension', async () => {
  const { time, ended, kinds } = world({ delayed: 1 });
  await time.advance(70_000);
  expect({ ended: ended.length, kinds }).toEqual({ ended: 1, kinds: ['machine'] });
});

it('time with calls in flight is budgeted separately', async () => {
  const { time, patience: watchdog, ended } = world({ ran: 0 });
  await time.advance(300);
  watchdog.callsAreOpen(true);
  await time.advance(1_400);
  watchdog.callsAreOpen(false);
  await time.advance(190);
  expect(ended).toEqual([]);
  await time.advance(100);
  expect(ended).toHaveLength(1);
});
