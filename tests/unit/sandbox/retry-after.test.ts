import { expect, it } from 'vitest';
import { retryAfterMs } from '../../../sandbox/egress/retry-after.ts';

const NOW_MS = Date.parse('2027-01-01T00:00:00Z');
const LATER = 'Fri, 01 Jan 2027 00:00:30 GMT';

it.each([
  [{ 'retry-after': '30' }, 30_000],
  [{ 'retry-after': '1.5' }, 1_500],
  [{ 'retry-after': '30', 'retry-after-ms': '250' }, 250],
  [{ 'retry-after': LATER }, 30_000],
  [{ 'retry-after': LATER, date: 'Fri, 01 Jan 2027 00:00:20 GMT' }, 10_000],
  [{ 'retry-after': 'Thu, 31 Dec 2026 00:00:00 GMT' }, 0],
  [{ 'retry-after': '-1' }, undefined],
  [{ 'retry-after': 'soon 9' }, undefined],
  [{}, undefined],
])('the headers %j ask for a delay of %s ms', (headers, delayMs) => {
  expect(retryAfterMs(headers, NOW_MS)).toBe(delayMs);
});
