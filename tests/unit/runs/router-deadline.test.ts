/** How long a request waits for an owner that has taken it. */
import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { sleep, success } from '../../../contracts/index.ts';
import { RunRouter } from '../../../runs/cluster/run-router.ts';
import { runOn } from '../../support/virtual-run.ts';

/** The owner answers after 25 s, and the partitions change after 20 s. */
function slowAnswer({ answerMs, outage }: { answerMs?: number; outage?: string }) {
  const time = simulatedTime();
  const { clock, timers } = time;
  const partitions = {
    of: () => 0,
    ownerOf: () => 'n-2',
    onChange: (listener: () => void) => {
      const timer = timers.after(20_000, listener);
      return () => timer.cancel();
    },
  };
  const router = new RunRouter({
    node: 'n-1',
    clock,
    timers,
    partitions: () => partitions,
    outage: () => outage,
    isStopping: () => false,
  });
  const send = () => sleep(timers, 25_000).then(() => success('done'));
  const request = { key: 'run', send, isRepeatable: false, isWriting: () => true, answerMs };
  return runOn(time, router.atOwner(request));
}

it('a write that its owner has not confirmed in time fails', async () => {
  expect((await slowAnswer({})).error.message).toContain('has not confirmed a write in time');
});

it('a request whose owner may take longer waits for the answer, but not through an outage', async () => {
  expect(await slowAnswer({ answerMs: 60_000 })).toEqual(success('done'));
  const { error } = await slowAnswer({ answerMs: 60_000, outage: 'NATS is unreachable' });
  expect(error.code).toBe('CLUSTER_UNAVAILABLE');
});
