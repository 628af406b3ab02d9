import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/world/index.ts';
import { Refusals } from '../../../runtime/accounts/refusals.ts';

it('a flood of refusals is on the record to the last one, in few lines', async () => {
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
