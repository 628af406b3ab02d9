import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import { HostWatchdog } from '../../../sandbox/hosts/watchdog.ts';

/** A host whose scheduler gives it a share of a processor; what it wants and does not get is a delay. */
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
  const patience = new HostWatchdog({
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
  return { time, patience, ended, kinds, share };
}

it('a host that has a processor and says nothing is ended after its limits, a little later', async () => {
  const { time, ended, kinds } = world({ ran: 1 });
  await time.advance(2_000);
  expect({ ended, kinds }).toEqual({ ended: [550], kinds: ['cpu'] });
});

it('a host that wants a processor and has none is waited for, and ended once it has had its time', async () => {
  const { time, ended, share } = world({ delayed: 1 });
  await time.advance(20_000);
  expect(ended).toEqual([]);
  Object.assign(share, { ran: 0.5, delayed: 0.5 });
  await time.advance(2_000);
  expect(ended).toHaveLength(1);
});

it('a host that waits for a processor all the time is waited for too, though no wait of it has ended', async () => {
  const { time, ended, kinds, share } = world({});
  share.isRunnable = true;
  await time.advance(5_000);
  expect(ended).toEqual([]);
  Object.assign(share, { ran: 1 });
  await time.advance(500);
  expect(kinds).toEqual(['cpu']);
});

it('a host that was stopped is no skill that takes too long: once continued it has its time', async () => {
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

it('a host that is done is not ended because nobody has read that yet', async () => {
  const { time, patience, ended, share } = world({});
  await time.advance(549);
  // It is judged by a timer, and what it has written is read right after that.
  share.onLook = () => time.timers.immediate(() => patience.stop());
  await time.advance(5_000);
  expect(ended).toEqual([]);
});

it('no machine is so busy that a host is waited for without end', async () => {
  const { time, ended, kinds } = world({ delayed: 1 });
  await time.advance(70_000);
  expect({ ended: ended.length, kinds }).toEqual({ ended: 1, kinds: ['machine'] });
});

it('time with unanswered calls does not count as time without', async () => {
  const { time, patience, ended } = world({ ran: 0 });
  await time.advance(300);
  patience.callsAreOpen(true);
  await time.advance(1_400);
  patience.callsAreOpen(false);
  await time.advance(190);
  expect(ended).toEqual([]);
  await time.advance(100);
  expect(ended).toHaveLength(1);
});
