/** One short simulation. `sweep.nightly.test.ts` covers more seeds and every fault. */
import { tmpdir } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';
import { sweep } from '../../chaos/index.ts';

it('a simulated cluster violates no invariant and replays identically in any directory', async () => {
  const range = { first: 2_001, last: 2_001, forMs: 5_000 };
  const report = await sweep(range);
  expect(report).toMatchObject({ failed: [], seeds: 1 });
  const before = process.cwd();
  onTestFinished(() => process.chdir(before));
  process.chdir(tmpdir());
  expect(await sweep(range)).toEqual(report);
});
