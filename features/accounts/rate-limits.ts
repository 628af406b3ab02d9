/** Calls a minute, counted under several names at once: who makes more keys still has one operator. */
import { type Clock, keepNewest, TokenBucket } from '../../contracts/index.ts';

/** Of each kind of thing that is remembered about other nodes. */
export const KEPT_MAX = 10_000;

export class RateLimits<By extends string> {
  readonly #perMinute: readonly (readonly [By, number])[];
  readonly #clock: Clock;
  readonly #buckets = new Map<string, TokenBucket>();

  constructor(perMinute: Partial<Record<By, number>>, clock: Clock) {
    this.#perMinute = Object.entries(perMinute) as [By, number][];
    this.#clock = clock;
  }

  /** Counts a call under all names or under none. @returns why not */
  take(names: Partial<Record<By, string>>): string | undefined {
    const nowMs = this.#clock.monotonicMs();
    const buckets: TokenBucket[] = [];
    for (const [by, burst] of this.#perMinute) {
      if (names[by] === undefined)
        return `it does not tell its ${by}: that takes shareDevice there`;
      const name = `${by} ${names[by]}`;
      const limit = { perSecond: burst / 60, burst };
      const bucket = this.#buckets.get(name) ?? new TokenBucket(limit, nowMs);
      keepNewest(this.#buckets, name, bucket, KEPT_MAX);
      if (!bucket.has(nowMs)) return `the limit for one ${by} is ${burst} calls a minute`;
      buckets.push(bucket);
    }
    for (const bucket of buckets) bucket.take(nowMs);
    return undefined;
  }
}
