import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { LIMITS } from '../../../contracts/index.ts';
import { FairPlaces } from '../../../runs/engine/fair-places.ts';
import { PoolPressure } from '../../../runs/engine/pool-pressure.ts';
import { RunScheduler } from '../../../runs/engine/run-scheduler.ts';

function setUp() {
  const time = simulatedTime();
  const places = new FairPlaces(time);
  const holders: string[] = [];
  const served: string[] = [];
  const ask = (tenant: string, count: number, priority = 'start') => {
    for (let at = 0; at < count; at++) {
      const hold = () => holders.push(tenant) && served.push(priority);
      if (places.tryTake(tenant, priority)) hold();
      else places.wait(tenant, priority, hold);
    }
  };
  const releaseAll = async () => {
    for (const tenant of holders.splice(0)) places.release(tenant);
    await time.advance(1);
  };
  const heldBy = (tenant: string) => holders.filter((each) => each === tenant).length;
  return { time, places, holders, served, ask, releaseAll, heldBy };
}

it('feeds a backlog in small portions only while another tenant is active', async () => {
  const { time, ask, releaseAll, heldBy } = setUp();
  ask('flood', 1_000);
  expect(heldBy('flood')).toBe(LIMITS.concurrentRuns / 2);
  await releaseAll();
  expect(heldBy('flood')).toBe(LIMITS.busyRuns);
  ask('quiet', 1);
  expect(heldBy('quiet')).toBe(1);
  await releaseAll();
  expect(heldBy('flood')).toBe(4);
  ask('busy', 30);
  await time.advance(1);
  ask('flood', 1);
  await time.advance(1);
  expect([heldBy('flood'), heldBy('busy')]).toEqual([30, 30]);
  await time.advance(2_000);
  await releaseAll();
  expect(heldBy('flood')).toBe(LIMITS.busyRuns);
});

it('gives tenants equal shares, whatever the length of their backlogs', async () => {
  const { ask, releaseAll, heldBy } = setUp();
  ask('long', 5_000);
  ask('short', 200);
  await releaseAll();
  expect([heldBy('long'), heldBy('short')]).toEqual([32, 32]);
});

it('never exceeds the limit of the node, and serves every tenant in turn', async () => {
  const { time, ask, releaseAll, holders } = setUp();
  for (let tenant = 0; tenant < 700; tenant++) ask(`t${tenant}`, 3);
  await time.advance(1);
  const seen = new Set();
  for (let round = 0; round < 3; round++) {
    expect(holders).toHaveLength(LIMITS.concurrentRuns);
    for (const tenant of holders) seen.add(tenant);
    await releaseAll();
  }
  expect(seen.size).toBe(700);
});

it('prefers work that has begun, and starves no other', async () => {
  const { ask, releaseAll, served } = setUp();
  for (const priority of ['start', 'wake', 'continue']) ask('a', 400, priority);
  served.length = 0;
  await releaseAll();
  const countOf = (priority: string) => served.filter((each) => each === priority).length;
  expect(['continue', 'wake', 'start'].map(countOf)).toEqual([48, 12, 4]);
});

it('refuses only the tenant that has filled its share of the queue', () => {
  const scheduler = new RunScheduler({ ...simulatedTime(), isOpen: () => false });
  const withdrawals = Array.from({ length: LIMITS.queuedRuns / 2 }, () =>
    scheduler.places.wait('a', 'start', () => undefined),
  );
  expect(scheduler.refusal('a')).toMatchObject({
    code: 'OVERLOADED',
    message: expect.stringContaining('tenant a has 100000 queued runs'),
  });
  expect(scheduler.refusal('b')).toBeUndefined();
  withdrawals[0]();
  expect(scheduler.refusal('a')).toBeUndefined();
});

it('holds back the skill calls that would overflow the pool, but not those of other tenants', async () => {
  const pressure = new PoolPressure({ ...simulatedTime(), onRelief: () => undefined });
  const { promise, resolve } = Promise.withResolvers();
  let sent = 0;
  const calls = Array.from({ length: 5_000 }, () => pressure.send('a', () => ++sent && promise));
  expect(await pressure.send('b', async () => 'sent')).toBe('sent');
  expect(sent).toBeLessThan(LIMITS.waitingCalls / 2);
  resolve();
  await Promise.all(calls);
  expect(sent).toBe(5_000);
});
