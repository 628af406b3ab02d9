/** Runs a scenario over many seeds, shrinks the first violation of each invariant, and reports what no seed has reached. */

import { seededRandom } from '../../../chaos/environment/index.ts';
import {
  describeEvent,
  type FaultEvent,
  type FaultPlan,
  forEachSeed,
  minimize,
  missedFaults,
  nodesOf,
} from '../../../chaos/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { requireArgument } from '../expectation.ts';
import { BUILT_IN, type Violation } from './execution.ts';
import { DEFAULT_CLIENTS, DEFAULT_FOR_MS, needsCluster, nodesNamedIn, planOf } from './plan.ts';
import type { ScenarioFailure, ScenarioReport } from './report.ts';
import { faultPhaseMs } from './scenario.ts';
import { exclusively } from './simulation/exclusively.ts';
import type { PreparedScenario } from './simulation/prepared.ts';
import {
  type SeedOptions,
  type SeedOutcome,
  type SimulationSettings,
  simulateSeed,
} from './simulation/simulate-seed.ts';
import type { Scenario } from './types.ts';

/** What a test or a command line changes about a scenario. */
export interface Overrides {
  readonly plan?: FaultPlan | undefined;
  readonly nodes?: number | undefined;
  readonly threads?: number | undefined;
  readonly forMs?: number | undefined;
  readonly clients?: number | undefined;
}

export interface ExploreOptions extends Overrides {
  readonly first: number;
  readonly last: number;
  readonly only?: readonly string[] | undefined;
  /** Runs each seed twice, and checks that both executions are identical. */
  readonly isTwice?: boolean;
  /** Stops after the first failing seed. */
  readonly isToFirst?: boolean;
  readonly jobs?: number;
  /** Runs one seed. Default: on this thread. */
  readonly run?: (options: SeedOptions) => Promise<SeedOutcome>;
  readonly onSeed?: (seeds: number, failed: number) => void;
  readonly onShrink?: (seed: number, parts: number) => void;
}

/** Shrinking ends after this many executions. */
const SHRINK_RUNS_MAX = 400;
const SINGLES_MAX = 50;
const SHRUNK_MAX = 5;

/** @throws SkeinException with FAULT_PLAN_INVALID. */
export function settingsOf(scenario: Scenario, given: Overrides, seed: number): SimulationSettings {
  const plan = given.plan ?? valueIn(planOf(scenario.faults));
  const drawn = plan.world?.nodes && nodesOf(plan, seededRandom(seed).fork('nodes'));
  const named = nodesNamedIn(plan);
  const nodes =
    given.nodes ?? drawn ?? scenario.nodes ?? Math.max(named, needsCluster(plan) ? 3 : 1);
  requireArgument(nodes >= named, 'nodes', {
    found: nodes,
    expected: `at least ${named}, because a fault targets n-${named}`,
  });
  return {
    plan,
    nodes,
    threads: given.threads ?? plan.world?.threads ?? 1,
    forMs:
      given.forMs ?? (scenario.for === undefined ? DEFAULT_FOR_MS : faultPhaseMs(scenario.for)),
    clients: given.clients ?? scenario.clients ?? DEFAULT_CLIENTS,
  };
}

/** Runs one seed on this thread. Rejects as `simulateSeed` does. */
export const runSeed = (prepared: PreparedScenario, options: SeedOptions): Promise<SeedOutcome> =>
  exclusively(() => simulateSeed(prepared, options));

/** Rejects as `simulateSeed` does. */
export async function explore(
  prepared: PreparedScenario,
  options: ExploreOptions,
): Promise<ScenarioReport> {
  const { first, only, isTwice, onSeed, run = (each) => runSeed(prepared, each) } = options;
  const optionsOf = (seed: number): SeedOptions => ({
    ...settingsOf(prepared.scenario, options, seed),
    seed,
    only,
  });
  const failed = new Map<number, Violation>();
  const [hits, reached, skipped] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const injected = new Map<string, FaultEvent>();
  const failedRuns: Record<string, number> = {};
  let [seeds, virtualMs] = [0, 0];
  await forEachSeed(options, async (seed) => {
    const outcome = await run(optionsOf(seed));
    const differs = isTwice && (await run(optionsOf(seed))).hash !== outcome.hash;
    const violation = outcome.violations[0] ?? (differs ? UNREPEATABLE : undefined);
    if (violation) failed.set(seed, violation);
    for (const event of outcome.schedule)
      injected.set(JSON.stringify([event.fault, event.service, event.scope]), event);
    for (const hit of outcome.hits) hits.add(hit);
    for (const at of outcome.reached) reached.add(at);
    for (const name of outcome.skipped) skipped.add(name);
    for (const how of outcome.failedRuns) failedRuns[how] = (failedRuns[how] ?? 0) + 1;
    virtualMs += outcome.virtualMs;
    seeds++;
    onSeed?.(seeds, failed.size);
    return violation === undefined;
  });
  const inOrder = [...failed].sort(([a], [b]) => a - b);
  const firsts = Map.groupBy(inOrder, ([, { invariant }]) => invariant).values();
  const failures: ScenarioFailure[] = [];
  for (const [[seed, violation] = [first, UNREPEATABLE]] of firsts.take(SHRUNK_MAX))
    failures.push(await shrink(optionsOf(seed), violation, { ...options, run }));
  const noEffect =
    only || failed.size > 0
      ? []
      : faultsWithoutEffect(optionsOf(first).plan, [...injected.values()], hits);
  const sites = [...prepared.code.sites.values()];
  return {
    isPassed: failed.size === 0 && noEffect.length === 0,
    seeds,
    failedSeeds: inOrder.map(([seed]) => seed),
    failures,
    noEffect,
    sites: sites.length,
    unreached: sites
      .filter(({ at }) => !reached.has(at))
      .map(({ at, what }) => ({ at, what }))
      .sort((a, b) => a.at.localeCompare(b.at, 'en', { numeric: true })),
    skipped: [...skipped],
    failedRuns,
    virtualMs,
  };
}

/** A scenario whose fault has hit nothing in any seed has shown nothing about that fault. */
function faultsWithoutEffect(
  plan: FaultPlan,
  injected: readonly FaultEvent[],
  hits: ReadonlySet<string>,
): readonly string[] {
  const counters = Object.fromEntries(hits.values().map((name) => [name, 1]));
  const names = new Set(injected.map(({ fault }) => fault));
  const late = new Set(plan.faults?.map(({ fault }) => fault)).difference(names);
  if (plan.draw && names.size === 0) late.add('any of the drawn faults');
  return [
    ...missedFaults(plan, injected, [counters]).map((fault) => `${fault} hit nothing in any seed`),
    ...late
      .values()
      .map((fault) => `no seed injected ${fault}; simulate more seeds or a longer time`),
  ];
}

const UNREPEATABLE: Violation = {
  invariant: BUILT_IN.isRepeatable,
  what: 'a second execution of the seed differs; create all state in setUp, and use no real I/O',
};

const isIdle = ({ violations }: SeedOutcome): boolean =>
  violations.some(({ invariant }) => invariant === BUILT_IN.observes);

/** Removes clients and faults for as long as the same invariant is violated. */
export async function shrink(
  options: SeedOptions,
  violation: Violation,
  { run, onShrink }: Required<Pick<ExploreOptions, 'run'>> & Pick<ExploreOptions, 'onShrink'>,
): Promise<ScenarioFailure> {
  const violationIn = ({ violations }: SeedOutcome): Violation | undefined =>
    violations.find(({ invariant }) => invariant === violation.invariant);
  // An invariant that says that something happens is also violated if no client is left, for another reason.
  const failsAlike = (outcome: SeedOutcome): boolean =>
    violationIn(outcome) !== undefined && (isIdle(whole) || !isIdle(outcome));
  const whole = await run(options);
  let { parts } = whole;
  let runs = 0;
  const reduce = async (letter: string): Promise<void> => {
    const [some, others] = [true, false].map((is) =>
      parts.filter((part) => part.startsWith(letter) === is),
    ) as [string[], string[]];
    const stillFails = async (candidate: readonly string[]): Promise<boolean> => {
      const only = letter === 'f' ? [...candidate, ...others] : [...others, ...candidate];
      if (++runs > SHRINK_RUNS_MAX || !failsAlike(await run({ ...options, only }))) return false;
      parts = only;
      onShrink?.(options.seed, parts.length);
      return true;
    };
    // Most violations need a single fault and client, which halving can miss if the others affect their timing.
    if (some.length > 2)
      for (const part of some.slice(0, SINGLES_MAX)) if (await stillFails([part])) return;
    await minimize(some, stillFails);
  };
  // Faults go first, because a single one is more likely to meet a victim among all the clients.
  for (let before = Infinity; violationIn(whole) && parts.length < before;) {
    before = parts.length;
    await reduce('f');
    await reduce('c');
  }
  const smallest = await run({ ...options, only: parts, timeline: 'application' });
  const { invariant, what } = violationIn(smallest) ?? violation;
  const isRepeated = violationIn(smallest) !== undefined || violation === UNREPEATABLE;
  return {
    seed: options.seed,
    invariant,
    what: isRepeated ? what : `${what} (${UNREPEATABLE.what})`,
    only: parts,
    faults: smallest.schedule.map(describeEvent),
    shrunkFrom: { faults: whole.schedule.length, clients: options.clients },
    timeline: smallest.timeline,
  };
}
