/**
 * Per-minute rate limits that count a call under several names at once, so that an operator cannot
 * evade its limit by creating more keys.
 */
import { type Clock, keepNewest, TokenBucket } from '../../contracts/index.ts';

/** The maximum size of each cache of data about other nodes. */
export const TRACKED_MAX = 10_000;

export class RateLimits<By extends string> {
  readonly #setting: string;
  readonly #perMinute: readonly (readonly [By, number])[];
  readonly #clock: Clock;
  readonly #buckets = new Map<string, TokenBucket>();

  /** `setting` says where the limits are configured, for the reasons that `take` returns. */
  constructor(perMinute: Partial<Record<By, number>>, clock: Clock, setting: string) {
    this.#setting = setting;
    this.#perMinute = Object.entries(perMinute) as [By, number][];
    this.#clock = clock;
  }

  /** Counts a call under all names or none. Returns the reason if the call is rejected. */
  take(names: Partial<Record<By, string>>): string | undefined {
    const nowMs = this.#clock.monotonicMs();
    const buckets: TokenBucket[] = [];
    for (const [by, burst] of this.#perMinute) {
      // A node is identified by its key, but "per key" would suggest an API key.
      const subject = by === 'key' ? 'node' : by;
      if (names[by] === undefined)
        return `calls are rate-limited per ${subject}, but the node does not report its ${subject}; set shareDevice in its --terms file`;
      const name = `${by} ${names[by]}`;
      const limit = { perSecond: burst / 60, burst };
      const bucket = this.#buckets.get(name) ?? new TokenBucket(limit, nowMs);
      keepNewest(this.#buckets, name, bucket, TRACKED_MAX);
      if (!bucket.has(nowMs))
        return `the rate limit of ${burst} ${burst === 1 ? 'call' : 'calls'} per minute per ${subject} is reached (the field \`${by}\` of ${this.#setting})`;
      buckets.push(bucket);
    }
    for (const bucket of buckets) bucket.take(nowMs);
    return undefined;
  }
}
