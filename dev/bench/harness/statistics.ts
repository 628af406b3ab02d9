/** Summarises measurements as result lines. */

/** The result of one contestant in one round. `n` is the number of timed operations. */
export interface Measured {
  readonly value: number;
  readonly n: number;
}

/**
 * One output line: Skein against one baseline. `ratio` is `median / baselineMedian` for every unit.
 */
export interface Line {
  readonly suite: string;
  readonly metric: string;
  readonly unit: string;
  readonly n: number;
  readonly median: number;
  readonly min: number;
  readonly max: number;
  readonly baseline: string;
  readonly baselineMedian: number;
  /** The baseline's lowest and highest sample, if they differ. */
  readonly baselineRange?: readonly [number, number];
  readonly ratio: number;
  /** Contains the median ratio of a round with a confidence of at least 90%. It takes five rounds. */
  readonly ratioInterval?: readonly [number, number];
  /** Whether Skein ran from the packed package instead of the checkout. */
  readonly isPacked?: boolean;
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.floor(sorted.length / 2)] ?? Number.NaN;
}

/** Returns a percentile of the samples. A `share` of 0.99 gives p99. */
export const percentile = (times: readonly number[], share: number): Measured => ({
  value: times.toSorted((a, b) => a - b)[Math.floor(times.length * share)] ?? Number.NaN,
  n: times.length,
});

const CONFIDENCE = 0.9;

/** Returns the sign test's confidence interval for the median, which assumes nothing about the distribution. */
export function medianInterval(values: readonly number[]): readonly [number, number] | undefined {
  const sorted = values.toSorted((a, b) => a - b);
  const { length } = sorted;
  let interval: readonly [number, number] | undefined;
  // `chance` is that of exactly `rank` values below the median, and `tail` that of at most so many.
  let chance = 0.5 ** length;
  for (let rank = 0, tail = chance; 1 - 2 * tail >= CONFIDENCE; rank++) {
    interval = [sorted[rank] ?? Number.NaN, sorted[length - 1 - rank] ?? Number.NaN];
    chance *= (length - rank) / (rank + 1);
    tail += chance;
  }
  return interval;
}

/** Rounds to four significant digits, since more would be noise. */
export const rounded = (value: number): number => Number(value.toPrecision(4));

/** Whether higher is better for a unit. It is for throughput and density. */
export const isRate = (unit: string): boolean =>
  unit.endsWith('/s') ||
  unit.endsWith('/GiB') ||
  unit === 'share of the capacity' ||
  unit === 'tenants';

export interface Pair {
  readonly suite: string;
  readonly metric: string;
  readonly unit: string;
  readonly own: readonly Measured[];
  readonly baseline: string;
  readonly other: readonly Measured[];
}

export function lineOf({ suite, metric, unit, own, baseline, other }: Pair): Line {
  const values = own.map(({ value }) => value);
  const middle = median(values);
  const others = other.map(({ value }) => value);
  const baselineMedian = median(others);
  const [lowest, highest] = [rounded(Math.min(...others)), rounded(Math.max(...others))];
  const interval = medianInterval(
    others.slice(0, values.length).map((each, round) => (values[round] ?? 0) / each),
  );
  return {
    suite,
    metric,
    unit,
    n: median(own.map(({ n }) => n)),
    median: rounded(middle),
    min: rounded(Math.min(...values)),
    max: rounded(Math.max(...values)),
    baseline,
    baselineMedian: rounded(baselineMedian),
    ...(lowest < highest ? { baselineRange: [lowest, highest] } : {}),
    ratio: rounded(middle / baselineMedian),
    ...(interval && { ratioInterval: [rounded(interval[0]), rounded(interval[1])] }),
  };
}
