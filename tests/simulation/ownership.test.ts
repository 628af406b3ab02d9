/**
 * Under partitions, pauses, crashes, lost replies and clock drift, a key never has two owners and
 * always regains one.
 */

import { describe, expect, it } from 'vitest';
import type { Json, SharedState } from '../../contracts/index.ts';
import { heal, injectFaults, type OwnershipFaults } from '../support/ownership-faults.ts';
import { OwnershipHarness, type OwnershipHarnessOptions } from '../support/ownership-harness.ts';
import { rounds } from '../support/rounds.ts';
import { FULL } from '../support/tiers.ts';

const SEEDS = rounds(320);
const PLANTED_SEEDS = 25;
const FAULT_PHASE_MS = 24_000;

interface Outcome {
  readonly violations: readonly string[];
  readonly unowned: readonly string[];
  readonly counts: OwnershipHarness['counts'];
}

async function runScenario(
  options: OwnershipHarnessOptions,
  faults: OwnershipFaults,
): Promise<Outcome> {
  const harness = new OwnershipHarness(options);
  await harness.begin();
  await injectFaults(harness, faults, FAULT_PHASE_MS);
  const unowned = await heal(harness);
  return { violations: harness.violations, unowned, counts: harness.counts };
}

const PAUSES: OwnershipFaults = { pauses: true, rollbacks: false };
const ROLLBACKS: OwnershipFaults = { pauses: true, rollbacks: true };

/** Returns how many seeds detect a planted bug. */
async function countDetections(
  options: Omit<OwnershipHarnessOptions, 'seed'>,
  faults: OwnershipFaults,
): Promise<number> {
  let failed = 0;
  for (let seed = 1; seed <= PLANTED_SEEDS; seed++) {
    const { violations } = await runScenario({ ...options, seed: `planted/${seed}` }, faults);
    if (violations.length > 0) failed++;
  }
  return failed;
}

describe('lease-based ownership', () => {
  it('never gives a key two owners, and gives every key an owner after healing', FULL, async () => {
    const total = { activations: 0, acts: 0, accepted: 0, refused: 0, failedStarts: 0 };
    for (let seed = 1; seed <= SEEDS; seed++) {
      const terms = { isStateForgetful: seed % 4 === 0 };
      const { violations, unowned, counts } = await runScenario(
        { seed, nodes: 2 + (seed % 3), terms },
        PAUSES,
      );
      expect({ seed, violations, unowned }).toEqual({ seed, violations: [], unowned: [] });
      for (const name of Object.keys(total) as (keyof typeof total)[]) total[name] += counts[name];
    }
    expect(total.activations).toBeGreaterThan(SEEDS * 10);
    expect(total.acts).toBeGreaterThan(SEEDS * 1_000);
    expect(total.refused).toBeGreaterThan(SEEDS / 4);
    expect(total.failedStarts).toBeGreaterThan(SEEDS / 4);
  });

  it('never gives a key two owners when the shared state loses acknowledged writes', async () => {
    const terms = { isStateForgetful: true };
    for (let seed = 1; seed <= SEEDS / 2; seed++) {
      const { violations, unowned } = await runScenario(
        { seed, terms, losesWrites: true },
        ROLLBACKS,
      );
      expect({ seed, violations, unowned }).toEqual({ seed, violations: [], unowned: [] });
    }
  });

  it('is deterministic for a seed', async () => {
    const options = { seed: 'twice', nodes: 4 };
    expect(await runScenario(options, PAUSES)).toEqual(await runScenario(options, PAUSES));
  });
});

describe('the checkers detect', () => {
  it.each<readonly [string, Omit<OwnershipHarnessOptions, 'seed'>, OwnershipFaults]>([
    ['leases without a margin for clock drift', { terms: { driftRatio: 0 } }, PAUSES],
    [
      'an owner that does not check its lease after a pause',
      { planted: { ignoresHold: true } },
      PAUSES,
    ],
    ['writes that skip compare-and-set', { planted: { wrap: overwriting } }, PAUSES],
    ['nodes that take over before a lease has expired', { planted: { wrap: impatient } }, PAUSES],
    ['nodes that assume the shared state never loses writes', { losesWrites: true }, ROLLBACKS],
  ])('%s', async (_bug, options, faults) => {
    expect(await countDetections(options, faults)).toBeGreaterThan(0);
  });
});

function overwriting(state: SharedState): SharedState {
  return { ...state, update: state.put };
}

function impatient(state: SharedState): SharedState {
  const hasty = (value: Json): Json => ({ ...(value as object), ttlMs: 1_500 });
  return {
    ...state,
    watch: (prefix, onChange) =>
      state.watch(prefix, (change) =>
        onChange(change.kind === 'entry' ? { ...change, value: hasty(change.value) } : change),
      ),
  };
}
