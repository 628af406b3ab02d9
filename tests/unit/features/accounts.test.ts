import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { Bills } from '../../../features/accounts/bills.ts';
import { Refusals } from '../../../features/accounts/refusals.ts';
import { fingerprintOf } from '../../../host/index.ts';
import { BILL_DAYS, memoryJournal } from '../../../store/index.ts';
import { claimBy } from '../../support/ledger-harness.ts';

it('a flood of refusals is fully counted in few audit log entries', async () => {
  const time = simulatedTime();
  const counts: number[] = [];
  const refusals = new Refusals(
    async ({ body }) => void counts.push(Object(body).count),
    time.timers,
  );
  for (let at = 0; at < 10_000; at++) refusals.count(`n-${at % 500}`, 'too much');
  await time.advance(10_000);
  expect(counts.reduce((sum, each) => sum + each)).toBe(10_000);
  expect(counts).toHaveLength(202);
});

it('a worker keeps its bills for 45 days', async () => {
  const time = simulatedTime();
  const bills = new Bills(memoryJournal(time), time.clock);
  for (let day = 0; day <= BILL_DAYS; day++) {
    await time.advance(86_400_000);
    await bills.keep(claimBy('w', { job: `day-${day}` }));
  }
  expect(await bills.page({ daysAgo: 44, after: 0 })).toMatchObject({ value: [{ job: 'day-1' }] });
  expect(await bills.page({ daysAgo: 45, after: 0 })).toMatchObject({ value: [] });
});

it('a device fingerprint is stable under one salt and differs between salts', () => {
  expect(fingerprintOf('one')).toEqual(fingerprintOf('one'));
  const hashes = ['one', 'other'].flatMap((salt) => Object.values(fingerprintOf(salt)));
  expect(new Set(hashes).size).toBe(4);
  for (const each of hashes) expect(each).toMatch(/^[\w-]{43}$/);
});
