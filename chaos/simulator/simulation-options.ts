/** The options of a simulation, their defaults, and its result. */
import type { NodeId, Random } from '../../contracts/index.ts';
import type { MakeChecker, Violation } from '../checkers/checker.ts';
import type { Sometimes } from '../marks/sometimes.ts';
import type { FaultPlan } from '../plans/fault-plan.ts';
import {
  drawFaults,
  drawSchedule,
  type FaultEvent,
  scheduleWith,
} from '../plans/fault-schedule.ts';
import type { Workload } from '../workloads/names.ts';
import { threadNames } from './node-process.ts';

/** The options of one simulation. */
export interface SimulationOptions {
  readonly seed: number;
  /** The number of nodes, from 1 to 1,000. Default: the plan's, or 3. */
  readonly nodes?: number;
  /** Worker threads per node. Default: the plan's, or 1. */
  readonly threads?: number;
  /** Default: the plan's, or `actors`. */
  readonly workload?: Workload;
  /** The length of the fault phase in virtual time. Default: 30 s. */
  readonly forMs?: number;
  /** The names of the faults to draw from. Default: a subset chosen by the seed. */
  readonly faults?: readonly string[];
  /** A fault plan, which replaces the random schedule. */
  readonly plan?: FaultPlan;
  /** An exact schedule, which overrides the faults of the seed and the plan. */
  readonly schedule?: readonly FaultEvent[];
  /** Checkers to run in addition to the built-in ones. */
  readonly checkers?: readonly MakeChecker[];
}

export interface SimulationResult {
  readonly seed: number;
  readonly nodes: number;
  readonly threads: number;
  readonly forMs: number;
  readonly workload: Workload;
  readonly hash: string;
  readonly events: number;
  readonly virtualMs: number;
  /** The scheduled faults, in order. */
  readonly schedule: readonly FaultEvent[];
  /** The actor lifecycle transitions that were covered, such as `running failed`. */
  readonly transitions: ReadonlySet<string>;
  readonly violations: readonly Violation[];
  readonly seen: ReadonlySet<Sometimes>;
  readonly lines: readonly string[];
}

/** Options with the plan's values, the defaults and the seed's draws filled in. */
export type ResolvedOptions = SimulationOptions &
  Required<Pick<SimulationOptions, 'nodes' | 'threads' | 'forMs' | 'workload' | 'schedule'>> & {
    readonly nodeIds: readonly NodeId[];
  };

export function resolveOptions(given: SimulationOptions, random: Random): ResolvedOptions {
  const { plan, forMs = 30_000, workload = plan?.workload ?? 'actors' } = given;
  const nodes = given.nodes ?? nodesOf(plan, random.fork('nodes'));
  const threads = given.threads ?? plan?.world?.threads ?? 1;
  const nodeIds = Array.from({ length: nodes }, (_, at) => `n-${at + 1}` as NodeId);
  const layout = { nodeIds, threads: threadNames(threads), forMs };
  const draws = random.fork('swarm');
  const schedule =
    given.schedule ??
    (plan
      ? scheduleWith(plan, layout, given.seed)
      : drawSchedule(drawFaults(draws, given.faults), layout, draws));
  return { ...given, nodes, threads, forMs, workload, nodeIds, schedule };
}

/** Draws the number of nodes from the plan's range. */
export function nodesOf(plan: FaultPlan | undefined, { next }: Random): number {
  const { min, max } = plan?.world?.nodes ?? { min: 3, max: 3 };
  return min + Math.floor(next() * (max - min + 1));
}
