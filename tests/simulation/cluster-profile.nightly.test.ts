/**
 * Simulates membership, leases, delegation, virtual actors and hand-over with the bundled `cluster`
 * profile.
 */
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../chaos/environment/index.ts';
import { type FaultPlan, loadProfile, simulate, sweep } from '../../chaos/index.ts';
import { resolveOptions } from '../../chaos/simulator/simulation-options.ts';
import { valueIn } from '../conformance/journal-suite.ts';

/** tests/long/sweeps.nightly.test.ts runs more seeds, from 1 upwards, and checks the coverage marks. */
const RANGE = { first: 501, last: 502 };
const plan: FaultPlan = valueIn(await loadProfile('cluster'));

describe('the `cluster` profile', () => {
  it('violates no invariant, and replays a seed identically, event by event', async () => {
    const report = await sweep({ ...RANGE, isTwice: true, plan });
    expect(report).toMatchObject({ failed: [], equalHashes: 2 });
  });

  it('draws different schedules and cluster sizes for different seeds', () => {
    const drawn = Array.from({ length: 8 }, (_, at) =>
      resolveOptions({ seed: at + 1, plan, forMs: 5_000 }, seededRandom(at + 1)),
    );
    expect(new Set(drawn.map(({ schedule }) => JSON.stringify(schedule))).size).toBe(8);
    expect(new Set(drawn.map(({ nodes }) => nodes)).size).toBeGreaterThan(1);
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
