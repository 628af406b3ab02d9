/** How often waiting requests ask an owner that is still loading its partition. */
import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { failure, sleep, success } from '../../../contracts/index.ts';
import { RunRouter } from '../../../runs/cluster/run-router.ts';
import { runOn } from '../../support/virtual-run.ts';

/** Ownership of some other partition changes every 20 ms, as it does during a failover. */
async function failover({ requests, loadMs }) {
  const time = simulatedTime();
  const { clock, timers } = time;
  const partitions = {
    of: () => 0,
    ownerOf: () => 'n-2',
    changed: () => sleep(timers, 20),
    onChange: () => () => undefined,
  };
  const router = new RunRouter({
    node: 'n-1',
    clock,
    timers,
    partitions: () => partitions,
    outage: () => undefined,
    isStopping: () => false,
  });
  const startMs = clock.monotonicMs();
  const elapsedMs = () => clock.monotonicMs() - startMs;
  let tries = 0;
  const send = async () => {
    tries++;
    return elapsedMs() < loadMs ? failure('PARTITION_MOVED', { partition: 0 }) : success(undefined);
  };
  const request = { key: 'run', send, isRepeatable: true, isWriting: () => false };
  const all = Promise.all(Array.from({ length: requests }, () => router.atOwner(request)));
  const failed = (await runOn(time, all)).filter(({ ok }) => !ok).length;
  return { failed, triesEach: tries / requests, elapsedMs: elapsedMs() };
}

it('a few requests notice the end of a failover at once', async () => {
  expect(await failover({ requests: 10, loadMs: 5_000 })).toMatchObject({
    failed: 0,
    elapsedMs: 5_000,
  });
});

it('a thousand requests back off, and all are served soon after the failover', async () => {
  const { failed, triesEach, elapsedMs } = await failover({ requests: 1_000, loadMs: 5_000 });
  expect(failed).toBe(0);
  expect(triesEach).toBeLessThan(25);
  expect(elapsedMs).toBeLessThanOrEqual(7_500);
});

it('a request that backs off is tried once more at its deadline, and fails no later', async () => {
  expect(await failover({ requests: 100, loadMs: 14_990 })).toMatchObject({ failed: 0 });
  const { failed, elapsedMs } = await failover({ requests: 100, loadMs: 60_000 });
  expect(failed).toBe(100);
  expect(elapsedMs).toBeLessThanOrEqual(15_100);
});
