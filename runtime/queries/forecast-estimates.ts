/** Estimates the time and resources of a run, from the plan's history and from its skills' manifests. */
import { contractOf } from '../../actors/index.ts';
import {
  type Budget,
  LIMITS,
  type Result,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import {
  percentileOf,
  type RunDefinition,
  type RunFilter,
  type RunReport,
  type RunStatisticsQuery,
  type RunSummary,
  type RunTotals,
} from '../../runs/index.ts';
import {
  type CountedSteps,
  type Projection,
  project,
  RESOURCES,
  type Resource,
  slowestChain,
} from './forecast-projection.ts';
import { exactly, type Scaled } from './forecast-scaling.ts';

/** A range from a minimum to a maximum. */
export type Span = readonly [number, number];

/** The values that half of the runs, and 95% of them, do not exceed. */
export interface Percentiles {
  readonly p50: number;
  /** Null for fewer than 19 runs. */
  readonly p95: number | null;
  /** The number of runs behind the two values. */
  readonly runs: number;
}

/** The totals of the `cost` that the manifests of a plan's skills state. */
export interface StatedCost {
  readonly amount?: number;
  readonly tokens?: number;
  /** The time along the slowest chain of steps. */
  readonly wallMs?: number;
  /** The steps that state a cost but are left out, because their number of calls is unknown. */
  readonly uncounted: readonly string[];
}

/** The part of a forecast that is about quantities. */
export interface Estimates {
  /**
   * The number of earlier runs behind `expected`. With 0, it comes from the limits of the skills.
   */
  readonly runs: number;
  readonly expected: Readonly<Partial<Record<Resource, Span>>>;
  /** Absent without earlier runs. */
  readonly percentiles?: Readonly<Partial<Record<Resource, Percentiles>>>;
  /** Absent if no manifest states a cost. */
  readonly stated?: StatedCost;
  /** Budget limits that may be too low, or certainly are. */
  readonly short: readonly {
    readonly figure: Resource;
    readonly most: number;
    readonly isCertain: boolean;
    /** More than half of the runs would exceed it. */
    readonly isLikely: boolean;
  }[];
}

interface History {
  /** The latest successful runs. */
  readonly sample: readonly RunReport[];
  /** The run index's histogram of the sample and the other runs of the same day. */
  readonly totals: RunTotals | undefined;
}

type Definition = Pick<RunDefinition, 'plan' | 'input' | 'workflow' | 'skills' | 'terms'>;

/** With this many samples, the next run falls between their minimum and maximum 95% of the time. */
const RUNS = 39;
const DAY_MS = 86_400_000;

/** The queries of a node that a forecast makes. */
export interface RunQueries {
  (query: { kind: 'runs' } & RunFilter): Promise<Result<readonly RunSummary[]>>;
  (query: { kind: 'run'; run: string }): Promise<Result<RunReport>>;
  (query: { kind: 'run-statistics' } & RunStatisticsQuery): Promise<Result<readonly RunTotals[]>>;
}

/** Reads the tenant's successful runs of the plan. Another tenant may have a plan of the same name. */
export async function historyOf(
  of: { readonly plan: string; readonly tenant: string },
  query: RunQueries,
): Promise<Result<History>> {
  const selection = { ...of, state: 'succeeded' } as const;
  const found = await query({ kind: 'runs', ...selection, limit: RUNS });
  if (!found.ok) return found;
  const reports = await Promise.all(
    found.value.map(({ runId }) => query({ kind: 'run', run: runId })),
  );
  const known = reports.flatMap((report) => (report.ok ? report.value : []));
  // A fork has reused steps that it did not execute, so it is no sample.
  const sample = known.filter(({ steps }) => steps.every(({ done, attempts }) => attempts >= done));
  const starts = found.value.map(({ startedAtMs }) => startedAtMs);
  if (starts.length < RUNS) return success({ sample, totals: undefined });
  const sinceMs = Math.min(Math.max(...starts) - DAY_MS, ...starts);
  const buckets = await query({ kind: 'run-statistics', ...selection, sinceMs });
  return buckets.ok ? success({ sample, totals: buckets.value[0] }) : buckets;
}

export function estimate(
  { sample, totals }: History,
  steps: CountedSteps,
  run: Definition,
  projection: Projection = project(sample, steps, run),
): Estimates {
  const used = RESOURCES.map((name) => [name, projection.totals[name]] as const).filter(
    ([, values]) => values.some(({ most }) => most > 0),
  );
  const times = hasMoreRuns(totals) && keepsTimes(sample, projection) ? totals : undefined;
  const expected = sample.length > 0 ? fromHistory(used, times, steps) : fromLimits(steps, run);
  const stated = statedCostOf(steps, run);
  // What a manifest states is no lower bound, and measurements replace it.
  const { wallMs = 0, tokens = 0 } = (sample.length === 0 && stated) || {};
  const spans = { wallMs: [0, wallMs], tokens: [0, tokens], ...expected } as const;
  const percentiles = sample.length > 0 ? percentilesOf(used, times) : undefined;
  return {
    runs: sample.length,
    expected,
    ...(percentiles && { percentiles }),
    ...(stated && { stated }),
    short: budgetShortfalls(run.plan.budget ?? {}, spans, percentiles),
  };
}

export function spanOf(values: readonly Scaled[]): Span | null {
  if (values.length === 0) return null;
  // A small sample gets a wider range, up to a factor of 2.
  const margin = 1 + Math.max(0, RUNS - values.length) / (RUNS - 1);
  return [
    Math.min(...values.map(({ least }) => least)) / margin,
    Math.max(...values.map(({ most }) => most)) * margin,
  ];
}

/** The values of each resource that some run would use. */
type Used = readonly (readonly [Resource, readonly Scaled[]])[];

/** The histogram knows no inputs, so it serves only if the new input would have changed the times by little. */
const keepsTimes = (sample: History['sample'], { totals }: Projection): boolean =>
  totals.wallMs.every(({ least, most }, at) => {
    const elapsedMs = sample[at]?.run.elapsedMs ?? 0;
    return least >= 0.9 * elapsedMs && most <= 1.1 * elapsedMs;
  });

const knownCalls = (steps: CountedSteps): number =>
  steps.reduce((sum, { calls }) => sum + (calls ?? 0), 0);

const hasMoreRuns = (totals: RunTotals | undefined): totals is RunTotals =>
  (totals?.states.succeeded ?? 0) > RUNS;

const middleTimes = (totals: RunTotals): readonly number[] =>
  [2.5, 97.5].flatMap((percent) => percentileOf(totals, percent) ?? []);

function fromHistory(
  used: Used,
  times: RunTotals | undefined,
  steps: CountedSteps,
): Estimates['expected'] {
  const least = knownCalls(steps);
  const spans = used.map(([name, values]) => {
    // The range of the time must also hold the percentiles, which come from more runs.
    const more = name === 'wallMs' && times ? middleTimes(times).map(exactly) : [];
    const [from, to] = spanOf([...values, ...more]) as Span;
    const calls: Span = [Math.max(least, Math.ceil(from)), Math.max(least, Math.ceil(to))];
    return [name, name === 'attempts' ? calls : [from, to]];
  });
  return Object.fromEntries(spans);
}

function fromLimits(
  steps: CountedSteps,
  { plan, skills, terms }: Definition,
): Estimates['expected'] {
  // The number of calls depends on earlier steps.
  if (steps.some(({ calls, when }) => calls === null && when === null)) return {};
  if ([...skills.values()].some(({ manifest }) => manifest.workflow)) return {};
  let [attempts, cpuMs] = [0, 0];
  for (const [at, step] of plan.steps.entries()) {
    const contract = contractOf((skills.get(step.skill) as SkillPackage).manifest, terms);
    const made = (steps[at]?.calls ?? 1) * (step.retry?.attempts ?? 1);
    attempts += made;
    cpuMs += made * (contract.ok ? contract.value.resources.cpuMs : 0);
  }
  return { attempts: [knownCalls(steps), attempts], cpuMs: [0, cpuMs] };
}

/**
 * The next run exceeds the value of rank `r` among `n` with probability `1 - r / (n + 1)`. So the rank
 * of a percentile is taken among `n + 1` runs, and 19 are needed for the 95th.
 */
function percentilesBy(
  runs: number,
  valueAt: (rank: number, bound: keyof Scaled) => number,
): Percentiles {
  const rank = Math.ceil((95 * (runs + 1)) / 100);
  const p95 = rank > runs ? null : valueAt(rank, 'most');
  return { p50: valueAt(Math.ceil(runs / 2), 'likely'), p95, runs };
}

function percentilesOf(used: Used, times: RunTotals | undefined): Estimates['percentiles'] {
  const all = used.map(([name, values]) => {
    const valueAt = (rank: number, bound: keyof Scaled): number =>
      values.map((value) => value[bound]).sort((a, b) => a - b)[rank - 1] as number;
    return [name, percentilesBy(values.length, valueAt)];
  });
  if (!times) return Object.fromEntries(all);
  const runs = times.states.succeeded ?? 0;
  // Half a rank less keeps rounding errors from selecting the next run.
  const timeAt = (rank: number) => percentileOf(times, (100 * (rank - 0.5)) / runs) ?? 0;
  return { ...Object.fromEntries(all), wallMs: percentilesBy(runs, timeAt) };
}

/** A step with a condition counts as if it ran, and retries do not count. */
function statedCostOf(steps: CountedSteps, { plan, skills }: Definition): StatedCost | undefined {
  const rows = plan.steps.map((step, at) => {
    const { calls = null } = steps[at] ?? {};
    const { cost } = (skills.get(step.skill) as SkillPackage).manifest;
    const count = calls ?? (step.forEach || step.tools ? null : 1);
    const waves = Math.ceil((count ?? 0) / (step.forEach?.inFlight ?? LIMITS.fanOutInFlight));
    return { id: step.id, cost, count, ms: waves * (cost?.wallMs ?? 0) };
  });
  if (rows.every(({ cost }) => cost === undefined)) return undefined;
  const sumOf = (name: 'amount' | 'tokens'): number =>
    rows.reduce((sum, { cost, count }) => sum + (cost?.[name] ?? 0) * (count ?? 0), 0);
  const totals = {
    amount: sumOf('amount'),
    tokens: sumOf('tokens'),
    wallMs: slowestChain(
      rows.map(({ ms }) => ms),
      steps,
    ),
  };
  return {
    ...Object.fromEntries(Object.entries(totals).filter(([, total]) => total > 0)),
    uncounted: rows.filter(({ cost, count }) => cost && count === null).map(({ id }) => id),
  };
}

const budgetShortfalls = (
  budget: Budget,
  expected: Estimates['expected'],
  percentiles: Estimates['percentiles'],
): Estimates['short'] =>
  (Object.entries(expected) as [Resource, Span][]).flatMap(([figure, [least, most]]) => {
    const limit = budget[figure];
    if (limit === undefined || most <= limit) return [];
    const isLikely = (percentiles?.[figure]?.p50 ?? least) > limit;
    return [{ figure, most: limit, isCertain: least > limit, isLikely }];
  });
