/** One short simulation. `sweep.full.test.ts` covers more seeds and every fault. */
import { expect, it } from 'vitest';
import { sweep } from '../../chaos/index.ts';

it('a simulated cluster violates no invariant and replays identically from its seed', async () => {
  const report = await sweep({ first: 2_001, last: 2_001, isTwice: true, forMs: 5_000 });
  expect(report).toMatchObject({ failed: [], equalHashes: 1 });
});
