import { expect, test } from 'vitest';
import { formatFailureRate } from '../../../contracts/index.ts';
import { TurnCounts } from '../../../runtime/deployments/turn-counts.ts';

test('turns count for their own tenant, and for about an hour', () => {
  let minutes = 0;
  const counts = new TurnCounts({ monotonicMs: () => minutes * 60_000 });
  const version = { name: 'shop', version: 'a' };
  counts.count('acme', version, 'failed');
  counts.count('globex', version, 'succeeded');
  minutes = 59;
  counts.count('acme', version, 'succeeded');
  const [early, late] = [
    { id: 'shop@a', succeeded: 0, failed: 1 },
    { id: 'shop@a', succeeded: 1, failed: 0 },
  ];
  expect(counts.of('acme')).toEqual([early, late]);
  minutes = 66;
  expect([counts.of('acme'), counts.of('globex')]).toEqual([[late], []]);
});

test.each([
  [0, 0, '–'],
  [2, 1, '33.3% of 3'],
  [9_999, 1, '<0.1% of 10000'],
  [1, 9_999, '>99.9% of 10000'],
])('%i successes and %i failures read as %s', (succeeded, failed, text) => {
  expect(formatFailureRate({ succeeded, failed })).toBe(text);
});
