/**
 * Per-minute rate limits that count a call under several names at once, so that an operator cannot
 * evade its limit by creating more keys.
 */
import { type Clock, keepNewest, TokenBucket } from '../../contracts/index.ts';

/** The maximum size of each cache of data about other nodes. */
export const TRACKED_MAX = 10_000;

export class RateLimits<By extends string> {
  readonly #perMinute: readonly (readonly [By, number])[];
  readonly #clock: Clock;
  readonly #buckets = new Map<string, TokenBucket>();

  constructor(perMinute: Partial<Record<By, number>>, clock: Clock) {
    this.#perMinute = Object.entries(perMinute) as [By, number][];
    this.#clock = clock;
  }

  /** Counts a call under all names or none. Returns the reason if the call is rejected. */
  take(names: Partial<Record<By, string>>): string | undefined {
    const nowMs = this.#clock.monotonicMs();
    const buckets: TokenBucket[] = [];
    for (const [by, burst] of this.#perMinute) {
      if (names[by] === undefined)
        return `the node does not report its ${by}; set shareDevice in its terms`;
      const name = `${by} ${names[by]}`;
      const limit = { perSecond: burst / 60, burst };
      const bucket = this.#buckets.get(name) ?? new TokenBucket(limit, nowMs);
      keepNewest(this.#buckets, name, bucket, TRACKED_MAX);
      if (!bucket.has(nowMs)) return `the limit is ${burst} calls per minute per ${by}`;
      buckets.push(bucket);
    }
    for (const bucket of buckets) bucket.take(nowMs);
    return undefined;
  }
}
