/** Counts and latency histograms of runs. They add up exactly across time ranges and nodes. */

import type { RunSelection } from './run-summary.ts';

/** Selects the runs to count, by their start time and any other filter. */
export interface RunStatisticsQuery extends RunSelection {
  /**
   * Divides the time from `sinceMs` to `untilMs` into at most 500 buckets of this length. Without
   * it, the answer has one entry for all matching runs.
   */
  readonly bucketMs?: number;
  /** Adds the totals of each plan, workflow or skill as `plans`. */
  readonly by?: 'plan';
}

/** The totals of a set of runs. */
export interface RunTotals {
  /** The number of runs in each state. Cancelled runs count as `cancelled` and not as `failed`. */
  readonly states: Readonly<Record<string, number>>;
  /** The number of failed runs for each error code. */
  readonly codes: Readonly<Record<string, number>>;
  /**
   * A histogram of the execution time of succeeded and failed runs. Bin `n` counts the times that
   * are nearest to `0.01 * 1.04 ** n` milliseconds.
   */
  readonly latency: Readonly<Record<string, number>>;
  /**
   * The totals of the 50 plans with the most runs, in that order, for a query with `by`. If the runs
   * have more than 50 plans, these totals can be too low.
   */
  readonly plans?: readonly { readonly plan: string; readonly totals: RunTotals }[];
}

/** The fields of `RunTotals` that hold counts. */
export type CountedField = 'states' | 'codes' | 'latency';
type Plans = NonNullable<RunTotals['plans']>;

/** Callers choose the names of plans, so their number must not decide the size of a cache or a reply. */
const PLANS_MAX = 50;

/** Keeps the plans with the most runs, in that order. */
export function busiestPlans(plans: Plans): Plans {
  const runsOf = ({ states }: RunTotals): number =>
    Object.values(states).reduce((sum, runs) => sum + runs, 0);
  return plans
    .toSorted((a, b) => runsOf(b.totals) - runsOf(a.totals) || (a.plan < b.plan ? -1 : 1))
    .slice(0, PLANS_MAX);
}

/** The maximum number of buckets in one query. */
export const BUCKETS_MAX = 500;

const LEAST_MS = 0.01;
const GROWTH = 1.04;

/** An SQL expression for the histogram bin of a run. It is null for an unfinished run. */
export const LATENCY_BIN = `CAST(round(ln(max(elapsed, ${LEAST_MS}) / ${LEAST_MS}) / ${Math.log(GROWTH)}) AS INTEGER)`;

/** Adds up the totals of disjoint sets of runs. */
export function sumTotals(all: readonly RunTotals[]): RunTotals {
  const sumOf = (field: CountedField): Record<string, number> => {
    const sum: Record<string, number> = {};
    for (const { [field]: counts } of all)
      for (const name in counts) sum[name] = (sum[name] ?? 0) + (counts[name] ?? 0);
    return sum;
  };
  const sum = { states: sumOf('states'), codes: sumOf('codes'), latency: sumOf('latency') };
  if (all.every(({ plans }) => plans === undefined)) return sum;
  return { ...sum, plans: sumPlans(all.flatMap(({ plans = [] }) => plans)) };
}

const sumPlans = (all: Plans): Plans =>
  busiestPlans(
    [...Map.groupBy(all, ({ plan }) => plan)].map(([plan, parts]) => ({
      plan,
      totals: sumTotals(parts.map(({ totals }) => totals)),
    })),
  );

/** Adds up the buckets that several nodes have returned for one query. */
export const sumBuckets = (answers: readonly (readonly RunTotals[])[]): readonly RunTotals[] =>
  (answers[0] ?? []).map((_, at) => sumTotals(answers.flatMap((buckets) => buckets[at] ?? [])));

/** Returns a nearest-rank percentile of the execution time to within 2%, or null if no run has one. */
export function percentileOf({ latency }: RunTotals, percent: number): number | null {
  const bins = Object.entries(latency).sort(([a], [b]) => Number(a) - Number(b));
  let remaining = Math.ceil((percent * bins.reduce((sum, [, runs]) => sum + runs, 0)) / 100);
  for (const [bin, runs] of bins) {
    remaining -= runs;
    if (remaining <= 0) return LEAST_MS * GROWTH ** Number(bin);
  }
  return null;
}
