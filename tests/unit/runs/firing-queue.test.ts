import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { sleep } from '../../../contracts/index.ts';
import { FiringQueue } from '../../../runs/triggers/firing-queue.ts';

/** Fires the schedules of 500 tenants, each of which takes 100 ms, while timers fire `lateMs` late. */
async function burst(lateMs: number) {
  const time = simulatedTime();
  const timers = { after: (ms, fire) => time.timers.after(ms + lateMs, fire) };
  const queue = new FiringQueue({ clock: time.clock, timers });
  const [order, atOnce] = [[], []];
  let firing = 0;
  for (let tenant = 0; tenant < 500; tenant++)
    void queue.during(async () => {
      order.push(tenant);
      atOnce.push(++firing);
      await sleep(time.timers, 100);
      firing--;
    });
  await time.advance(60_000);
  expect(order).toEqual([...Array(500).keys()]);
  return atOnce;
}

it('fires more tenants at once while the event loop keeps up', async () => {
  expect(Math.max(...(await burst(0)))).toBeGreaterThan(50);
});

it('fires one tenant at a time while the event loop is delayed', async () => {
  expect(new Set((await burst(50)).slice(100))).toEqual(new Set([1]));
});
