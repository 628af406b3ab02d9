/** Runs a range of seeds and reports their violations and coverage. */
import { createHash } from 'node:crypto';
import { realTimers } from '../../host/index.ts';
import { LIFECYCLE } from '../../kernel/index.ts';
import { SOMETIMES, type Sometimes } from '../marks/sometimes.ts';
import { describeEvent } from '../plans/fault-schedule.ts';
import { simulate } from '../simulator/simulation.ts';
import type { SimulationOptions, SimulationResult } from '../simulator/simulation-options.ts';

/** The options for one seed of a sweep. */
export interface SeedOptions extends SimulationOptions {
  /** Runs the seed twice and checks that both executions are identical. */
  readonly isTwice?: boolean;
}

/** A seed that violated an invariant. */
export interface FailedSeed {
  readonly seed: number;
  readonly invariant: string;
  readonly what: string;
  /** The seed's fault schedule. */
  readonly schedule: readonly string[];
  /** The last events before the violation. */
  readonly lines: readonly string[];
}

/** A small summary of a seed, as plain data that can cross threads. */
export interface SeedOutcome {
  readonly seed: number;
  readonly hash: string;
  readonly isEqual: boolean;
  readonly events: number;
  readonly virtualMs: number;
  readonly seen: readonly Sometimes[];
  readonly transitions: readonly string[];
  readonly failure: FailedSeed | undefined;
}

export interface SweepOptions extends Omit<SeedOptions, 'seed'> {
  readonly first: number;
  readonly last: number;
  /** Stops after the first failing seed. */
  readonly isToFirst?: boolean;
  /** The number of seeds run concurrently. Default: 1. */
  readonly jobs?: number;
  /** Runs one seed. Default: on this thread. */
  readonly run?: (options: SeedOptions) => Promise<SeedOutcome>;
}

/** The progress of a sweep. */
export interface SweepProgress {
  readonly seeds: number;
  readonly failed: readonly FailedSeed[];
  readonly virtualHours: number;
}

/** The results of a sweep. */
export interface SweepReport extends SweepProgress {
  readonly equalHashes: number;
  readonly events: number;
  /**
   * Required coverage marks that were not reached. Empty if the sweep was too short for that to be
   * significant.
   */
  readonly neverSeen: readonly Sometimes[];
  /** Coverage of the actor lifecycle table. */
  readonly transitions: {
    readonly taken: number;
    readonly all: number;
    readonly never: readonly string[];
  };
  /** A hash over the digests of all seeds, in seed order. */
  readonly hash: string;
}

const LINES_BEFORE = 20;
const SEEDS_TO_SEE_ALL = 150;
const MS_PER_HOUR = 3_600_000;
const TRANSITIONS = Object.entries(LIFECYCLE).flatMap(([state, events]) =>
  Object.keys(events).map((event) => `${state} ${event}`),
);

/** Calls `passes` for each seed of a range, `jobs` at a time. */
export async function forEachSeed(
  { first, last, isToFirst, jobs = 1 }: Pick<SweepOptions, 'first' | 'last' | 'isToFirst' | 'jobs'>,
  passes: (seed: number) => Promise<boolean>,
): Promise<void> {
  let next = first;
  const work = async (): Promise<void> => {
    while (next <= last) if (!(await passes(next++)) && isToFirst) next = Number.POSITIVE_INFINITY;
  };
  await Promise.all(Array.from({ length: jobs }, work));
}

/** Runs a range of seeds and aggregates their results. */
export async function sweep(
  options: SweepOptions,
  onSeed: (progress: SweepProgress) => void = () => undefined,
): Promise<SweepReport> {
  const { first, last, isToFirst, jobs, run = runSeed, ...seedOptions } = options;
  const failed: FailedSeed[] = [];
  const seen = new Set<Sometimes>();
  const taken = new Set<string>();
  const hashes = new Map<number, string>();
  let [seeds, equalHashes, events, virtualMs] = [0, 0, 0, 0];
  const isSwarm =
    seedOptions.faults === undefined &&
    !seedOptions.plan &&
    !seedOptions.schedule &&
    !seedOptions.workload;
  const wanted = isSwarm
    ? SOMETIMES
    : ((seedOptions.plan?.sometimes ?? []) as readonly Sometimes[]);
  await forEachSeed({ first, last, isToFirst, jobs }, async (seed) => {
    const outcome = await run({ ...seedOptions, seed });
    seeds++;
    events += outcome.events;
    virtualMs += outcome.virtualMs;
    for (const what of outcome.seen) seen.add(what);
    for (const each of outcome.transitions) taken.add(each);
    hashes.set(outcome.seed, outcome.hash);
    if (outcome.isEqual) equalHashes++;
    if (outcome.failure) failed.push(outcome.failure);
    onSeed({ seeds, failed, virtualHours: virtualMs / MS_PER_HOUR });
    return outcome.failure === undefined;
  });
  return {
    seeds,
    failed: failed.toSorted((a, b) => a.seed - b.seed),
    equalHashes,
    events,
    virtualHours: virtualMs / MS_PER_HOUR,
    neverSeen: seeds >= SEEDS_TO_SEE_ALL ? wanted.filter((what) => !seen.has(what)) : [],
    transitions: {
      taken: taken.size,
      all: TRANSITIONS.length,
      never: TRANSITIONS.filter((each) => !taken.has(each)),
    },
    hash: digest([...hashes].sort(([a], [b]) => a - b).map(([, hash]) => hash)),
  };
}

const digest = (hashes: readonly string[]): string =>
  createHash('sha256').update(hashes.join('\n')).digest('hex');

/**
 * Runs one seed. A failure of the cluster is reported in the outcome and never rejects the promise.
 */
export async function runSeed({ isTwice = false, ...options }: SeedOptions): Promise<SeedOutcome> {
  const rejections: unknown[] = [];
  const onRejection = (reason: unknown) => rejections.push(reason);
  process.on('unhandledRejection', onRejection);
  const result = await simulate(options);
  const again = isTwice ? await simulate(options) : undefined;
  // Node reports unhandled rejections only once the microtask queue is empty.
  await new Promise<void>((resolve) => realTimers.immediate(resolve));
  process.off('unhandledRejection', onRejection);
  const { seed, hash, events, virtualMs, seen, transitions } = result;
  return {
    seed,
    hash,
    isEqual: again?.hash === hash,
    events: events + (again?.events ?? 0),
    virtualMs: virtualMs + (again?.virtualMs ?? 0),
    seen: [...seen],
    transitions: [...transitions],
    failure: failureOf(result, again) ?? rejectionFailure(result, rejections),
  };
}

/** An unhandled rejection fails the seed, because it would crash a real node. */
function rejectionFailure(
  { seed, schedule, lines }: SimulationResult,
  [first]: readonly unknown[],
): FailedSeed | undefined {
  if (first === undefined) return undefined;
  const what = String(first instanceof Error ? first.stack : first);
  const last = { schedule: schedule.map(describeEvent), lines: lines.slice(-LINES_BEFORE) };
  return { seed, invariant: 'every rejection is handled', what, ...last };
}

function failureOf(
  result: SimulationResult,
  again: SimulationResult | undefined,
): FailedSeed | undefined {
  const { seed, violations, lines } = result;
  const schedule = result.schedule.map(describeEvent);
  const [first] = violations;
  if (first) {
    const at = lines.findIndex((line) => line.includes('VIOLATION'));
    const shown = lines.slice(Math.max(0, at - LINES_BEFORE), at + 1);
    return { seed, ...first, schedule, lines: shown };
  }
  if (!again || again.hash === result.hash) return undefined;
  const at = lines.findIndex((line, index) => line !== again.lines[index]);
  const what = `the second run differs at event ${at}: ${again.lines[at] ?? 'nothing'}`;
  const shown = lines.slice(Math.max(0, at - LINES_BEFORE), at + 1);
  return { seed, invariant: 'determinism', what, schedule, lines: shown };
}
