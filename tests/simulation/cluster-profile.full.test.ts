/**
 * Simulates membership, leases, delegation, virtual actors and hand-over with the bundled `cluster`
 * profile.
 */
import { describe, expect, it } from 'vitest';
import { type FaultPlan, loadProfile, simulate, sweep } from '../../chaos/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';

/** tests/long/sweeps.test.ts runs more seeds and checks the coverage marks. */
const SEEDS = 5;
const SEEDS_TWICE = 2;
const plan: FaultPlan = valueIn(await loadProfile('cluster'));

describe('the `cluster` profile', () => {
  it('violates no invariant', async () => {
    const report = await sweep({ first: 1, last: SEEDS, plan });
    expect(report.failed).toEqual([]);
  });

  it('replays a seed identically, event by event', async () => {
    const report = await sweep({ first: 501, last: 500 + SEEDS_TWICE, isTwice: true, plan });
    expect(report).toMatchObject({ failed: [], equalHashes: SEEDS_TWICE });
  });

  it('draws different schedules and cluster sizes for different seeds', async () => {
    const runs = [];
    for (let seed = 1; seed <= 8; seed++) runs.push(await simulate({ seed, plan, forMs: 5_000 }));
    expect(new Set(runs.map(({ schedule }) => JSON.stringify(schedule))).size).toBe(8);
    expect(new Set(runs.map(({ nodes }) => nodes)).size).toBeGreaterThan(1);
  });

  it('runs together with the actor and run workloads', async () => {
    const { violations, seen } = await simulate({ seed: 2, plan, workload: 'all', threads: 1 });
    expect(violations).toEqual([]);
    expect([...seen]).toEqual(
      expect.arrayContaining([
        'an ask was answered',
        'a client was served',
        'a step was done on another node',
        'an actor was passivated and came back',
      ]),
    );
  });
});
