/** Runs the simulator over enough seeds to reach every expected situation. Each takes several CPU seconds. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  type FaultPlan,
  loadProfile,
  type SeedOptions,
  sweep,
  sweepPool,
} from '../../chaos/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';

const pool = sweepPool(2);
afterAll(() => pool.close());

const SWEEP_TIMEOUT_MS = 3_600_000;

describe('the default faults', () => {
  const seeds = 200;
  let report: Awaited<ReturnType<typeof sweep>>;
  beforeAll(async () => {
    report = await sweep({ first: 1, last: seeds, jobs: 2, run: pool.run });
  }, SWEEP_TIMEOUT_MS);

  it('violate no invariant', () => {
    expect(report).toMatchObject({ failed: [], seeds });
  });

  it('reach every expected situation', () => {
    expect(report.neverSeen).toEqual([]);
    expect(report.transitions.taken).toBeGreaterThanOrEqual(14);
  });
});

describe('the `cluster` fault profile', () => {
  const seeds = 40;
  const seen = new Set<string>();
  let plan: FaultPlan;
  let report: Awaited<ReturnType<typeof sweep>>;
  beforeAll(async () => {
    plan = valueIn(await loadProfile('cluster'));
    const run = async (options: SeedOptions) => {
      const outcome = await pool.run(options);
      for (const what of outcome.seen) seen.add(what);
      return outcome;
    };
    report = await sweep({ first: 1, last: seeds, plan, jobs: 2, run });
  }, SWEEP_TIMEOUT_MS);

  it('violates no invariant', () => {
    expect(report).toMatchObject({ failed: [], seeds });
  });

  it('reaches the situations that it names', () => {
    expect(plan.sometimes?.filter((what) => !seen.has(what))).toEqual([]);
  });
});
