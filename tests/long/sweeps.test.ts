/**
 * Runs the simulator over many seeds: in an exhaustive run, enough to reach every expected
 * situation. tests/simulation runs only a few seeds.
 */
import { constants, setPriority } from 'node:os';
import { afterAll, expect, it } from 'vitest';
import { loadProfile, type SeedOptions, sweep, sweepPool } from '../../chaos/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { EXHAUSTIVE } from '../support/tiers.ts';

// The sweeps use the CPU time that the runbook drills leave idle. Threads inherit the priority.
setPriority(constants.priority.PRIORITY_LOW);
const pool = sweepPool(2);
afterAll(() => pool.close());

it.skipIf(EXHAUSTIVE)('violates no invariant in a short sweep', async () => {
  const plan = valueIn(await loadProfile('cluster'));
  const usual = await sweep({ first: 1, last: 70, jobs: 2, run: pool.run });
  expect(usual).toMatchObject({ failed: [], seeds: 70 });
  const cluster = await sweep({ first: 1, last: 10, plan, jobs: 2, run: pool.run });
  expect(cluster).toMatchObject({ failed: [], seeds: 10 });
});

it.runIf(EXHAUSTIVE)('violates no invariant, and reaches every expected situation', async () => {
  const report = await sweep({ first: 1, last: 200, jobs: 2, run: pool.run });
  expect(report).toMatchObject({ failed: [], neverSeen: [], seeds: 200 });
  expect(report.transitions.taken).toBeGreaterThanOrEqual(14);
});

it.runIf(EXHAUSTIVE)(
  'violates no invariant with the `cluster` fault profile, and reaches the situations that it names',
  async () => {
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
  },
);
