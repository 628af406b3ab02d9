/**
 * The rate limit on a skill's host calls: a token bucket that starts full, holds one second of
 * calls and refills by the run's virtual clock. That clock advances with recorded answers, so a
 * replay hits the same refusals. The bucket lives in the guest (`guest/context.ts`), where a
 * refusal costs the node nothing. The node does not trust hosts and also counts calls itself.
 */
import { TokenBucket } from '../../contracts/index.ts';

/** Creates the same bucket for code that runs a skill without an isolate. */
export const callRate = (perSecond: number, startMs: number): TokenBucket =>
  new TokenBucket({ perSecond, burst: perSecond }, startMs);

/**
 * Returns the most calls that the bucket can admit in `elapsedMs`. The initial fill counts twice: a
 * run's clock may start in the past, when its task was scheduled, so the first answer can refill
 * the bucket. One extra call covers rounding.
 */
export const callsWithin = (perSecond: number, elapsedMs: number): number =>
  2 * perSecond + (perSecond * elapsedMs) / 1_000 + 1;
