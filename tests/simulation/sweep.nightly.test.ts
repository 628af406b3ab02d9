import { describe, expect, it } from 'vitest';
import {
  FAULTS,
  type MakeChecker,
  readFaultPlan,
  shrink,
  simulate,
  sweep,
  sweepPool,
} from '../../chaos/index.ts';

/** tests/long/sweeps.nightly.test.ts runs many more seeds, from 1 upwards. */
const RANGE = { first: 1_001, last: 1_004 };

describe('a simulated cluster', () => {
  it('violates no invariant, and replays every event identically on other threads', async () => {
    const pool = sweepPool(2);
    const [one, several] = [await sweep(RANGE), await sweep({ ...RANGE, jobs: 2, run: pool.run })];
    await pool.close();
    expect(one).toMatchObject({ failed: [], seeds: 4 });
    expect(several).toEqual(one);
  });

  it('replays a seed identically on the same thread, event by event', async () => {
    const report = await sweep({ first: 1_001, last: 1_003, isTwice: true });
    expect(report).toMatchObject({ failed: [], equalHashes: 3 });
  });

  it.each(Object.keys(FAULTS))('tolerates repeated "%s" faults', async (fault) => {
    const { violations, lines } = await simulate({ seed: 7, faults: [fault], forMs: 20_000 });
    expect(violations).toEqual([]);
    expect(lines.filter((line) => line.includes(' FAULT ')).length).toBeGreaterThan(2);
  });

  it('scales to more nodes and threads', async () => {
    const { violations, events } = await simulate({ seed: 3, nodes: 6, threads: 2, forMs: 5_000 });
    expect(violations).toEqual([]);
    expect(events).toBeGreaterThan(15_000);
  });
});

describe('a fault plan', () => {
  const plan = (text: string) => {
    const read = readFaultPlan(text, 'plan.yaml');
    if (!read.ok) throw new Error(read.error.message);
    return read.value;
  };

  it('determines the schedule, with seeded targets within its blast radius', async () => {
    const text = `
version: 1
title: one node after the other
steadyState: { answersWithinMs: 5000 }
blastRadius: { nodes: 1 }
faults:
  - { fault: crash-node, everyMs: 2000, forMs: 1500, target: { any: 1 } }
  - { fault: hang-thread, atMs: 500, everyMs: 2000, forMs: 1000, target: { names: [n-2/t1] } }
`;
    const result = await simulate({ seed: 5, forMs: 8_000, plan: plan(text) });
    expect(result.violations).toEqual([]);
    const crashes = result.schedule.filter(({ fault }) => fault === 'crash-node');
    expect(crashes.map(({ atMs }) => atMs)).toEqual([0, 2_000, 4_000, 6_000]);
    const hangs = result.schedule.filter(({ fault }) => fault === 'hang-thread');
    const besideCrash = hangs.filter(({ atMs }) =>
      crashes.some((each) => each.target !== 'n-2' && Math.abs(each.atMs + 500 - atMs) < 1),
    );
    expect(besideCrash).toEqual([]);
    const again = await simulate({ seed: 5, forMs: 8_000, plan: plan(text) });
    expect(again.hash).toBe(result.hash);
  });

  it('shrinks to the faults that cause its violation', async () => {
    const text = `
version: 1
title: two crashes among much else
faults:
  - { fault: noop, everyMs: 4000, forMs: 100 }
  - { fault: clock-jump, everyMs: 4000, forMs: 100, target: { any: 1 } }
  - { fault: crash-node, atMs: 3000, forMs: 500, target: { names: [n-1] } }
  - { fault: crash-node, atMs: 9000, forMs: 500, target: { names: [n-2] } }
`;
    /** An invariant that only the two crashes together violate. */
    const onlyOneCrash: MakeChecker = (report) => {
      const crashed = new Set<string>();
      return {
        observe: (fact) => {
          if (fact.kind === 'loss') crashed.add(fact.what);
          if (crashed.size > 1) report('restarts', [...crashed].join(', '));
        },
        finish: () => undefined,
      };
    };
    const how = { seed: 1, forMs: 20_000, plan: plan(text), checkers: [onlyOneCrash] };
    const shrunk = await shrink(how);
    expect(shrunk).toMatchObject({ invariant: 'restarts', nodes: 2, forMs: 9_500 });
    expect(shrunk?.schedule.map(({ fault, target }) => `${fault} ${target}`)).toEqual([
      'crash-node n-1',
      'crash-node n-2',
    ]);
  });
});
