/** Runs a scenario over many seeds, shrinks the first violation of each invariant, and reports what no seed has reached. */

import { seededRandom } from '../../../chaos/environment/index.ts';
import {
  type FaultEvent,
  type FaultPlan,
  forEachSeed,
  missedFaults,
  nodesOf,
} from '../../../chaos/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { requireArgument } from '../expectation.ts';
import type { Violation } from './execution.ts';
import { DEFAULT_CLIENTS, DEFAULT_FOR_MS, needsCluster, nodesNamedIn, planOf } from './plan.ts';
import type { ScenarioFailure, ScenarioReport } from './report.ts';
import { faultPhaseMs } from './scenario.ts';
import { shrink, UNREPEATABLE } from './shrink.ts';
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
