import { expect, it } from 'vitest';
import { TokenBucket } from '../../../contracts/index.ts';

it('allows a burst and then enforces the rate', () => {
  const bucket = new TokenBucket({ perSecond: 10, burst: 5 }, 0);
  const takenAt = (ms: number): number =>
    Array.from({ length: 20 }, () => bucket.take(ms)).filter(Boolean).length;
  expect([takenAt(0), takenAt(0), takenAt(100), takenAt(400), takenAt(60_000)]).toEqual([
    5, 0, 1, 3, 5,
  ]);
});
