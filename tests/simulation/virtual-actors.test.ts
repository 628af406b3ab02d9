/**
 * Under partitions, pauses, crashes, lost replies and clock drift, a virtual actor has one
 * activation and loses nothing.
 */
import { describe, expect, it } from 'vitest';
import { type LogStore, type SharedState, success } from '../../contracts/index.ts';
import { FULL, NIGHTLY } from '../support/tiers.ts';
import {
  healAndVerify,
  injectVirtualActorFaults,
  type Verdict,
} from '../support/virtual-actor-faults.ts';
import {
  VirtualActorHarness,
  type VirtualActorHarnessOptions,
  type VirtualMachine,
} from '../support/virtual-actor-harness.ts';

const SEEDS = Number(process.env.SKEIN_VIRTUAL_SEEDS ?? 60);
const FIRST_SEED = Number(process.env.SKEIN_VIRTUAL_FIRST ?? 1);
const PLANTED_SEEDS = 20;
const FAULT_PHASE_MS = 12_000;

async function runScenario(
  options: VirtualActorHarnessOptions,
): Promise<Verdict & { readonly counts: VirtualActorHarness['counts'] }> {
  const harness = new VirtualActorHarness(options);
  await harness.begin();
  harness.startAsking();
  await injectVirtualActorFaults(harness, FAULT_PHASE_MS);
  const verdict = await healAndVerify(harness);
  return { ...verdict, counts: harness.counts };
}

describe('virtual actors', () => {
  it(
    'have one activation, lose no acknowledged work, apply nothing twice and respond after healing',
    NIGHTLY,
    async () => {
      const total = {
        asked: 0,
        acknowledged: 0,
        unknown: 0,
        refused: 0,
        activations: 0,
        reminders: 0,
      };
      for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
        const terms = { isStateForgetful: seed % 4 === 0 };
        const { violations, silent, counts } = await runScenario({
          seed,
          nodes: 2 + (seed % 3),
          terms,
        });
        expect({ seed, violations, silent }).toEqual({ seed, violations: [], silent: [] });
        for (const name of Object.keys(total) as (keyof typeof total)[])
          total[name] += counts[name];
      }
      expect(total.acknowledged).toBeGreaterThan(SEEDS * 50);
      expect(total.unknown).toBeGreaterThan(SEEDS / 2);
      expect(total.activations).toBeGreaterThan(SEEDS * 10);
      expect(total.reminders).toBeGreaterThan(SEEDS * 5);
    },
  );

  it(
    'have one activation and recover when the shared state loses acknowledged writes',
    NIGHTLY,
    async () => {
      const terms = { isStateForgetful: true };
      for (let seed = 1; seed <= SEEDS / 4; seed++) {
        const { violations, silent } = await runScenario({ seed, terms, losesWrites: true });
        expect({ seed, violations, silent }).toEqual({ seed, violations: [], silent: [] });
      }
    },
  );

  it('are deterministic for a seed', FULL, async () => {
    const options = { seed: 'twice', nodes: 4 };
    expect(await runScenario(options)).toEqual(await runScenario(options));
  });
});

/** Actor `a` runs on n-1 under continuous asks when placement starts to prefer n-2. */
async function handOver(seed: number, { slowMs = 0, isRefused = false, forMs = 6_000 }) {
  const harness = new VirtualActorHarness({ seed, patienceMs: 500 });
  harness.state.faults.watchLagMs = 20;
  await harness.begin();
  harness.weights.set('n-2', 0).set('n-3', 0);
  await harness.time.advance(2_000);
  const handle = harness.handle(harness.machines[seed % 3] as VirtualMachine, 'a');
  const outcomes = new Set<string>();
  const ask = (id: number): void =>
    void handle.ask('increment', { id, slowMs }).then(({ kind }) => {
      outcomes.add(kind);
      harness.time.timers.after(10, () => ask(id + 1));
    });
  ask(1);
  await harness.time.advance(500);
  harness.weights.set('n-2', 1e9).set('n-3', 1);
  if (isRefused) harness.machines[1]?.unseen.add('n-2');
  await harness.time.advance(forMs);
  const holders = harness.claims('a').map(({ machine }) => machine.name);
  return { seed, holders, activations: harness.counts.activations, outcomes: [...outcomes] };
}

describe('an actor under continuous load', NIGHTLY, () => {
  it.each([0, 700])(
    'moves to the preferred node on the first attempt, with turns of %i ms',
    async (slowMs) => {
      for (let seed = 1; seed <= 30; seed++)
        expect(await handOver(seed, { slowMs })).toEqual({
          seed,
          holders: ['n-2'],
          activations: 2,
          outcomes: ['answered'],
        });
    },
  );

  it.each([1, 2, 3, 4, 5, 6])(
    'keeps responding, and backs off its hand-over, when the preferred node does not take it (seed %i)',
    async (seed) => {
      const { activations, outcomes } = await handOver(seed, { isRefused: true, forMs: 40_000 });
      expect(outcomes).toEqual(['answered']);
      // Attempts come after 1, 2, 4, 8 and 16 s, plus one more if the actor moves to n-3 first.
      expect(activations).toBeLessThanOrEqual(7);
    },
  );
});

it('a node that starts draining while it loads a partition releases it without activating', async () => {
  const harness = new VirtualActorHarness({ seed: 1, nodes: 2 });
  await harness.begin();
  harness.weights.set('n-1', 0).set('n-2', 0);
  await harness.time.advance(2_000);
  const first = harness.machines[0] as VirtualMachine;
  harness.state.faults.delayMs = 50;
  harness.weights.set('n-1', 1);
  first.actors?.reconsider();
  const asked = harness.handle(first, 'a').ask('read');
  await harness.time.advance(150);
  harness.weights.set('n-1', 0).set('n-2', 1);
  await harness.time.advance(3_000);
  expect(await asked).toMatchObject({ kind: 'answered' });
  expect([harness.counts.activations, first.actors?.statistics()[0]?.activations]).toEqual([1, 0]);
});

/** Returns whether any seed detects a planted bug. */
async function isDetected(options: Omit<VirtualActorHarnessOptions, 'seed'>): Promise<boolean> {
  for (let seed = 1; seed <= PLANTED_SEEDS; seed++) {
    const { violations } = await runScenario({ ...options, seed: `planted/${seed}` });
    if (violations.length > 0) return true;
  }
  return false;
}

describe('the checkers detect', FULL, () => {
  it.each<readonly [string, Omit<VirtualActorHarnessOptions, 'seed'>]>([
    ['writes that skip compare-and-set', { planted: { wrapLog: overwriting } }],
    ['nodes that take over before a lease has expired', { planted: { wrap: impatient } }],
    [
      'nodes that treat a write with an unknown outcome as successful',
      { planted: { wrapLog: trusting } },
    ],
    ['clients that retry an ask with an unknown outcome', { planted: { repeatsUnknown: true } }],
  ])('%s', async (_bug, options) => {
    expect(await isDetected(options)).toBe(true);
  });
});

/** Compare-and-set without the compare. */
function overwriting(log: LogStore): LogStore {
  return {
    ...log,
    append: async (name, bytes, expected) => {
      const appended = await log.append(name, bytes, expected);
      if (appended.ok || appended.error.code !== 'JOURNAL_CONFLICT') return appended;
      const last = await log.last(name);
      return last.ok ? log.append(name, bytes, last.value?.sequence ?? 0) : last;
    },
  };
}

/** Sees no lease but its own. */
function impatient(state: SharedState): SharedState {
  let own: string | undefined;
  return {
    ...state,
    put: (key, value) => {
      own = key;
      return state.put(key, value);
    },
    get: async (key) => (key.startsWith('node.') ? success(undefined) : state.get(key)),
    watch: (prefix, onChange) =>
      state.watch(prefix, (change) => {
        if (change.kind !== 'entry' || change.key === own) onChange(change);
      }),
  };
}

function trusting(log: LogStore): LogStore {
  return {
    ...log,
    append: async (name, bytes, expected) => {
      const appended = await log.append(name, bytes, expected);
      const isUnknown = !appended.ok && appended.error.code === 'STATE_UNAVAILABLE';
      return isUnknown ? success(expected) : appended;
    },
  };
}
