/**
 * Runs the simulator over enough seeds to reach every expected situation. tests/simulation runs
 * only a few seeds.
 */
import { constants, setPriority } from 'node:os';
import { afterAll, expect, it } from 'vitest';
import { loadProfile, type SeedOptions, sweep, sweepPool } from '../../chaos/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';

// The sweeps use the CPU time that the runbook drills leave idle. Threads inherit the priority.
setPriority(constants.priority.PRIORITY_LOW);
const pool = sweepPool(2);
afterAll(() => pool.close());

it('violates no invariant, and reaches every expected situation', async () => {
  const report = await sweep({ first: 1, last: 200, jobs: 2, run: pool.run });
  expect(report).toMatchObject({ failed: [], neverSeen: [], seeds: 200 });
  expect(report.transitions.taken).toBeGreaterThanOrEqual(14);
});

it('violates no invariant with the `cluster` fault profile, and reaches the situations that it names', async () => {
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
