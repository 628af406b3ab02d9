import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { LIMITS } from '../../../contracts/index.ts';
import { FairPlaces } from '../../../runs/engine/scheduling/fair-places.ts';
import { PoolPressure } from '../../../runs/engine/scheduling/pool-pressure.ts';
import { RunScheduler } from '../../../runs/engine/scheduling/run-scheduler.ts';

function setUp({ limit = 64, weights = {} } = {}) {
  const time = simulatedTime();
  const places = new FairPlaces({
    ...time,
    limit: () => limit,
    weightOf: (tenant) => weights[tenant] ?? 1,
  });
  const holders: string[] = [];
  const served: string[] = [];
  const ask = (tenant: string, count: number, priority = 'start') => {
    for (let at = 0; at < count; at++) {
      const hold = () => holders.push(tenant) && served.push(priority);
      if (places.tryTake(tenant, priority)) hold();
      else places.wait(tenant, priority, hold);
    }
  };
  const releaseAll = async (except?: string) => {
    for (const tenant of holders.splice(0))
      if (tenant === except) holders.push(tenant);
      else places.release(tenant);
    await time.advance(1);
  };
  const heldBy = (tenant: string) => holders.filter((each) => each === tenant).length;
  return { time, places, holders, served, ask, releaseAll, heldBy };
}

it('serves a quiet tenant at once, and leaves every other place to a backlog', async () => {
  const { ask, releaseAll, heldBy } = setUp();
  ask('flood', 1_000);
  expect(heldBy('flood')).toBe(64);
  ask('quiet', 3);
  expect(heldBy('quiet')).toBe(3);
  await releaseAll('quiet');
  expect(heldBy('flood')).toBe(61);
  await releaseAll();
  expect(heldBy('flood')).toBe(64);
});

it('gives tenants equal shares, whatever the length of their backlogs', async () => {
  const { ask, releaseAll, heldBy } = setUp();
  ask('long', 5_000);
  ask('short', 200);
  await releaseAll();
  expect([heldBy('long'), heldBy('short')]).toEqual([32, 32]);
});

it('divides the places by weight, and follows a change of the weights', async () => {
  const weights = { gold: 3 };
  const { ask, releaseAll, heldBy } = setUp({ weights });
  ask('gold', 1_000);
  ask('free', 1_000);
  await releaseAll();
  expect([heldBy('gold'), heldBy('free')]).toEqual([48, 16]);
  weights.gold = 1;
  await releaseAll();
  expect([heldBy('gold'), heldBy('free')]).toEqual([32, 32]);
});

it('follows the weights when there are more tenants than places', async () => {
  const { ask, releaseAll, heldBy } = setUp({ limit: 4, weights: { gold: 4 } });
  for (const tenant of ['gold', ...'abcdefghijklmnopqrst']) ask(tenant, 1_000);
  const turns = { gold: 0, a: 0 };
  for (let round = 0; round < 120; round++) {
    await releaseAll();
    turns.gold += heldBy('gold');
    turns.a += heldBy('a');
  }
  expect(turns.gold / turns.a).toBeCloseTo(4, 0);
});

it('does not let a tenant whose places are never released take those of another', async () => {
  const { ask, releaseAll, heldBy } = setUp();
  ask('quick', 5_000);
  ask('stuck', 5_000);
  for (let round = 0; round < 10; round++) await releaseAll('stuck');
  expect([heldBy('quick'), heldBy('stuck')]).toEqual([32, 32]);
});

it('serves a backlog even if another tenant had taken every place for good', async () => {
  const { ask, releaseAll, heldBy } = setUp();
  ask('stuck', 5_000);
  ask('quick', 5_000);
  await releaseAll('stuck');
  expect([heldBy('quick'), heldBy('stuck')]).toEqual([32, 64]);
});

it('never exceeds the maximum of the node, and serves every tenant in turn', async () => {
  const { time, ask, releaseAll, holders } = setUp({ limit: LIMITS.concurrentRuns });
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
