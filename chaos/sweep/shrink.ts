/**
 * Shrinks a failing simulation to a small one that violates the same invariant. It first removes
 * faults, then reduces the duration, nodes and
 * threads. Each step reruns the seed.
 */
import type { FaultEvent } from '../plans/fault-schedule.ts';
import { simulate } from '../simulator/simulation.ts';
import type { SimulationOptions } from '../simulator/simulation-options.ts';
import type { Workload } from '../workloads/names.ts';
import { minimize } from './minimize.ts';

/** The smallest simulation found that still violates the invariant. */
export interface Shrunk {
  readonly seed: number;
  readonly invariant: string;
  readonly what: string;
  readonly schedule: readonly FaultEvent[];
  readonly nodes: number;
  readonly threads: number;
  readonly forMs: number;
  readonly workload: Workload;
  /** The number of simulations run. */
  readonly runs: number;
  /** The number of faults before shrinking. */
  readonly from: number;
}

type Scenario = Pick<SimulationOptions, 'checkers' | 'plan'> &
  Required<
    Pick<SimulationOptions, 'seed' | 'nodes' | 'threads' | 'forMs' | 'workload' | 'schedule'>
  >;

const RUNS_MAX = 400;
const MARGIN_MS = 500;

/** Shrinks the first violation of a seed. Returns undefined if the seed passes. */
export async function shrink(
  options: SimulationOptions,
  onStep: (sofar: Pick<Shrunk, 'schedule' | 'forMs' | 'runs'>) => void = () => undefined,
): Promise<Shrunk | undefined> {
  const whole = await simulate(options);
  const [first] = whole.violations;
  if (!first) return undefined;
  const { seed, nodes, threads, forMs, workload, schedule } = whole;
  // The schedule replaces the plan's faults, but the plan still sets when they start and which
  // invariants are checked.
  const { checkers = [], plan } = options;
  let scenario: Scenario = {
    seed,
    nodes,
    threads,
    forMs,
    workload,
    checkers,
    schedule,
    ...(plan ? { plan } : {}),
  };
  let { what } = first;
  let runs = 1;
  const stillFails = async (candidate: Scenario): Promise<boolean> => {
    if (runs >= RUNS_MAX) return false;
    runs++;
    const { violations } = await simulate(candidate);
    const same = violations.find(({ invariant }) => invariant === first.invariant);
    if (!same) return false;
    scenario = candidate;
    what = same.what;
    onStep({ schedule: scenario.schedule, forMs: scenario.forMs, runs });
    return true;
  };

  const removeFaults = (): Promise<unknown> =>
    minimize(scenario.schedule, (rest) => stillFails({ ...scenario, schedule: rest }));
  await removeFaults();
  for (let smaller = true; smaller;) {
    smaller = false;
    for (const candidate of smallerScenarios(scenario)) smaller ||= await stillFails(candidate);
  }
  await removeFaults();
  return {
    seed,
    schedule: scenario.schedule,
    nodes: scenario.nodes,
    threads: scenario.threads,
    forMs: scenario.forMs,
    workload,
    invariant: first.invariant,
    what,
    runs,
    from: whole.schedule.length,
  };
}

function smallerScenarios(scenario: Scenario): readonly Scenario[] {
  const { forMs, nodes, threads, schedule } = scenario;
  const lastMs = Math.max(0, ...schedule.map(({ atMs }) => atMs)) + MARGIN_MS;
  const named = schedule.flatMap(({ target }) => [...target.matchAll(/n-(\d+)/g)]);
  const nodesMin = Math.max(1, ...named.map(([, number]) => Number(number)));
  return [
    ...(lastMs < forMs ? [{ ...scenario, forMs: lastMs }] : []),
    ...(forMs > 2 * MARGIN_MS && forMs / 2 > lastMs
      ? [{ ...scenario, forMs: Math.round(forMs / 2) }]
      : []),
    ...(nodes > nodesMin ? [{ ...scenario, nodes: nodes - 1 }] : []),
    ...(threads > 1 ? [{ ...scenario, threads: threads - 1 }] : []),
  ];
}
