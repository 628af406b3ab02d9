/** The time ranges that the overview and the run list offer. */

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** A period that ends now. */
export interface TimeRange {
  /** Its value in a URL. */
  readonly id: string;
  readonly name: string;
  readonly spanMs: number;
  readonly bucketMs: number;
}

export const LAST_HOUR: TimeRange = {
  id: '1h',
  name: 'Last hour',
  spanMs: HOUR_MS,
  bucketMs: MINUTE_MS,
};

export const LAST_DAY: TimeRange = {
  id: '24h',
  name: 'Last 24 hours',
  spanMs: DAY_MS,
  bucketMs: 30 * MINUTE_MS,
};

export const TIME_RANGES: readonly TimeRange[] = [
  { id: '15m', name: 'Last 15 minutes', spanMs: 15 * MINUTE_MS, bucketMs: 15_000 },
  LAST_HOUR,
  { id: '6h', name: 'Last 6 hours', spanMs: 6 * HOUR_MS, bucketMs: 5 * MINUTE_MS },
  LAST_DAY,
  { id: '7d', name: 'Last 7 days', spanMs: 7 * DAY_MS, bucketMs: 2 * HOUR_MS },
  { id: '30d', name: 'Last 30 days', spanMs: 30 * DAY_MS, bucketMs: 12 * HOUR_MS },
];

export const rangeNamed = (id: string | null): TimeRange | undefined =>
  TIME_RANGES.find((each) => each.id === id);

/** Rounds the start down to a whole bucket, so that buckets stay the same between polls. */
export const startOf = ({ spanMs, bucketMs }: TimeRange): string =>
  new Date(Math.floor((Date.now() - spanMs) / bucketMs) * bucketMs).toISOString();
