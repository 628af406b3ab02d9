/** The simulator over so many seeds that all is met which a cluster can meet. tests/simulation has a few seeds of the same. */
import { constants, setPriority } from 'node:os';
import { afterAll, expect, it } from 'vitest';
import { loadProfile, type SeedOptions, sweep, sweepPool } from '../../chaos/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';

// The sweeps use the CPU time that the runbook drills leave over. Threads inherit the priority.
setPriority(constants.priority.PRIORITY_LOW);
const pool = sweepPool(2);
afterAll(() => pool.close());

it('breaks no invariant, and meets everything that it should', async () => {
  const report = await sweep({ first: 1, last: 200, jobs: 2, run: pool.run });
  expect(report).toMatchObject({ failed: [], neverSeen: [], seeds: 200 });
  expect(report.transitions.taken).toBeGreaterThanOrEqual(14);
});

it('breaks none with the profile `cluster`, and meets what the profile names', async () => {
  const plan = valueIn(await loadProfile('cluster'));
  const seen = new Set<string>();
  const run = async (options: SeedOptions) => {
    const outcome = await pool.run(options);
    for (const what of outcome.seen) seen.add(what);
    return outcome;
  };
  const report = await sweep({ first: 1, last: 40, plan, jobs: 2, run });
  expect(report.failed).toEqual([]);
  expect(plan.sometimes?.filter((what) => !seen.has(what))).toEqual([]);
});
