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

/** A range from a minimum to a maximum. */
export type Span = readonly [number, number];

const RESOURCES = ['wallMs', 'cpuMs', 'attempts', 'egressBytes', 'tokens', 'cost'] as const;
type Resource = (typeof RESOURCES)[number];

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
  }[];
}

interface History {
  /** The latest successful runs. */
  readonly sample: readonly RunReport[];
  /** The run index's histogram of the sample and the other runs of the same day. */
  readonly totals: RunTotals | undefined;
}

/** The steps of the plan, in its order, and then those that it may run besides. */
type CountedSteps = readonly {
  readonly step: string;
  readonly needs: readonly string[];
  readonly when: string | null;
  readonly calls: number | null;
}[];
type Definition = Pick<RunDefinition, 'plan' | 'skills' | 'terms'>;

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

export function estimate(history: History, steps: CountedSteps, run: Definition): Estimates {
  const { sample } = history;
  const expected = sample.length > 0 ? fromHistory(history, steps) : fromLimits(steps, run);
  const stated = statedCostOf(steps, run);
  // What a manifest states is no lower bound, and measurements replace it.
  const { wallMs = 0, tokens = 0 } = (sample.length === 0 && stated) || {};
  const spans = { wallMs: [0, wallMs], tokens: [0, tokens], ...expected } as const;
  return {
    runs: sample.length,
    expected,
    ...(sample.length > 0 && { percentiles: percentilesOf(history) }),
    ...(stated && { stated }),
    short: budgetShortfalls(run.plan.budget ?? {}, spans),
  };
}

export function spanOf(values: readonly number[]): Span | null {
  if (values.length === 0) return null;
  // A small sample gets a wider range.
  const margin = values.length < RUNS ? 2 : 1;
  return [Math.min(...values) / margin, Math.max(...values) * margin];
}

/** Returns the values of each resource that some run has used. */
function measured(sample: readonly RunReport[]): readonly (readonly [Resource, number[]])[] {
  const figures = sample.map(({ run, used, attempts }) => ({
    ...used,
    wallMs: run.elapsedMs ?? 0,
    attempts,
    cost: used.cost ?? 0,
  }));
  const all = RESOURCES.map((name) => [name, figures.map((each) => each[name])] as const);
  return all.filter(([, values]) => values.some((value) => value > 0));
}

const knownCalls = (steps: CountedSteps): number =>
  steps.reduce((sum, { calls }) => sum + (calls ?? 0), 0);

const hasMoreRuns = (totals: RunTotals | undefined): totals is RunTotals =>
  (totals?.states.succeeded ?? 0) > RUNS;

const middleTimes = (totals: RunTotals): readonly number[] =>
  [2.5, 97.5].flatMap((percent) => percentileOf(totals, percent) ?? []);

function fromHistory({ sample, totals }: History, steps: CountedSteps): Estimates['expected'] {
  const least = knownCalls(steps);
  const spans = measured(sample).map(([name, values]) => {
    // The range of the time must also hold the percentiles, which come from more runs.
    const more = name === 'wallMs' && hasMoreRuns(totals) ? middleTimes(totals) : [];
    const [from, to] = spanOf([...values, ...more]) as Span;
    const calls: Span = [Math.max(least, Math.ceil(from)), Math.max(least, to)];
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
function percentilesBy(runs: number, valueAt: (rank: number) => number): Percentiles {
  const rank = Math.ceil((95 * (runs + 1)) / 100);
  return { p50: valueAt(Math.ceil(runs / 2)), p95: rank > runs ? null : valueAt(rank), runs };
}

function percentilesOf({ sample, totals }: History): Estimates['percentiles'] {
  const all = measured(sample).map(([name, values]) => {
    const sorted = values.toSorted((a, b) => a - b);
    return [name, percentilesBy(sorted.length, (rank) => sorted[rank - 1] as number)];
  });
  if (!hasMoreRuns(totals)) return Object.fromEntries(all);
  const runs = totals.states.succeeded ?? 0;
  // Half a rank less keeps rounding errors from selecting the next run.
  const timeAt = (rank: number) => percentileOf(totals, (100 * (rank - 0.5)) / runs) ?? 0;
  return { ...Object.fromEntries(all), wallMs: percentilesBy(runs, timeAt) };
}

/** A step with a condition counts as if it ran, and retries do not count. */
function statedCostOf(steps: CountedSteps, { plan, skills }: Definition): StatedCost | undefined {
  const rows = plan.steps.map((step, at) => {
    const { needs = [], calls = null } = steps[at] ?? {};
    const { cost } = (skills.get(step.skill) as SkillPackage).manifest;
    const count = calls ?? (step.forEach || step.tools ? null : 1);
    const waves = Math.ceil((count ?? 0) / (step.forEach?.inFlight ?? LIMITS.fanOutInFlight));
    return { id: step.id, needs, cost, count, ms: waves * (cost?.wallMs ?? 0) };
  });
  if (rows.every(({ cost }) => cost === undefined)) return undefined;
  const byId = new Map(rows.map((row) => [row.id, row]));
  const ends = new Map<string, number>();
  const endOf = (id: string): number => {
    const { needs = [], ms = 0 } = byId.get(id) ?? {};
    if (!ends.has(id)) ends.set(id, Math.max(0, ...needs.map(endOf)) + ms);
    return ends.get(id) as number;
  };
  const sumOf = (name: 'amount' | 'tokens'): number =>
    rows.reduce((sum, { cost, count }) => sum + (cost?.[name] ?? 0) * (count ?? 0), 0);
  const totals = {
    amount: sumOf('amount'),
    tokens: sumOf('tokens'),
    wallMs: Math.max(...rows.map(({ id }) => endOf(id))),
  };
  return {
    ...Object.fromEntries(Object.entries(totals).filter(([, total]) => total > 0)),
    uncounted: rows.filter(({ cost, count }) => cost && count === null).map(({ id }) => id),
  };
}

const budgetShortfalls = (budget: Budget, expected: Estimates['expected']): Estimates['short'] =>
  (Object.entries(expected) as [Resource, Span][]).flatMap(([figure, [least, most]]) => {
    const limit = budget[figure];
    if (limit === undefined || most <= limit) return [];
    return [{ figure, most: limit, isCertain: least > limit }];
  });
