import { expect, it } from 'vitest';
import { ambiguityOf, timesProblem } from '../../../runs/triggers/cron.ts';
import { SimulatedTriggers } from '../../support/simulated-triggers.ts';

const set = (world: SimulatedTriggers, definition: object, id = 'a') =>
  world.ask('setSchedule', { id, definition: { workflow: 'sync', ...definition } });

it.each([
  ['0 12 * * ? *', '0 12 * * *'],
  ['0 12 ? * * *', '0 12 * * *'],
  ['0/15 * ? * 2-6 *', '0-59/15 * * * MON-FRI'],
  ['cron(0 12 ? * 6L *)', '0 12 * * FRIL'],
  ['cron(0 12 * * *)', '0 12 * * *'],
  ['0 12 1 * ? 2030', '0 12 1 * *'],
  ['0 0 12 ? * 1 *', '0 0 12 * * SUN'],
  ['0 15 10 ? * 6#3', '0 15 10 * * FRI#3'],
  ['0 12 ? * 2,4', '0 12 * * MON,WED'],
  ['0 9 */1 * MON', '0 9 */1 * +MON'],
  ['0 0 9 15 * */2', '0 0 9 15 * +*/2'],
  ['0 9, 17 * * *', '0 9,17 * * *'],
  ['0 9 * * * # daily', '0 9 * * *'],
  ['0 9 * * * /usr/bin/backup now', '0 9 * * *'],
  ['CRON_TZ=Asia/Tokyo 0 9 * * *', '0 9 * * *'],
])('%s is refused in favour of %s, which is accepted', async (cron, spelling) => {
  const world = new SimulatedTriggers();
  const { code, details } = await set(world, { cron });
  expect([code, details.expected.split(/, which|, with| if /)[0]]).toEqual([
    'ARGUMENT_INVALID',
    spelling,
  ]);
  expect(await set(world, { cron: spelling })).toMatchObject({ cron: spelling });
});

it.each([
  ['BST', 'Europe/London'],
  ['ist', 'Asia/Kolkata'],
  ['EST', 'America/New_York'],
  ['PDT', 'America/Los_Angeles'],
])('the zone %s is refused in favour of %s', async (timeZone, zone) => {
  const { details } = await set(new SimulatedTriggers(), { cron: '0 9 * * *', timeZone });
  expect(details).toMatchObject({ argument: 'timeZone', expected: expect.stringContaining(zone) });
});

it.each([
  ['0 0 12 * * 2', 'UTC'],
  ['0 0 12 ? * MON-FRI', 'CET'],
  ['0 0 12 ? * MON#2', 'JST'],
  ['0 0 12 ? * */2', 'Europe/London'],
  ['0 0 12 ? * 0,6', 'Etc/UTC'],
  ['0 0 12 15 * ?', 'GMT'],
  ['0 9 1-31/2 * MON', 'UTC'],
  ['0 9 */2 * *', 'UTC'],
])('%s in %s has one reading', (cron, timeZone) => {
  expect(timesProblem(cron, timeZone) ?? ambiguityOf({ cron, timeZone })).toBeUndefined();
});

it('a stored schedule with ambiguous times keeps running, and has a warning until they are corrected', async () => {
  const world = new SimulatedTriggers();
  const times = { cron: '0 9 * * *', timeZone: 'BST' };
  await world.storeSchedule('a', { workflow: 'sync', ...times });
  expect((await set(world, { ...times, input: 2 })).warning).toContain('Europe/London');
  await world.time.advance(4 * 3_600_000);
  expect([...world.runs.values()]).toMatchObject([{ at: '01-01T03:00', input: 2 }]);
  expect((await set(world, times, 'b')).code).toBe('ARGUMENT_INVALID');
  expect((await set(world, { ...times, cron: '0 8 * * *' })).code).toBe('ARGUMENT_INVALID');
  expect(await set(world, { ...times, timeZone: 'Europe/London' })).not.toHaveProperty('warning');
});
