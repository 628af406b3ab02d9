/** Exponential backoff with jitter, shared by restarts, retries and reconnects. */
import { invariant, type Random } from '../contracts/index.ts';

/** The bounds of an exponential backoff. */
export interface Backoff {
  readonly minMs: number;
  readonly maxMs: number;
  /** The largest fraction of the delay that is added at random, from 0 to 1. */
  readonly jitterRatio: number;
}

/**
 * Returns the delay in milliseconds before attempt number `attempt`, counted from 1. The delay
 * doubles from `minMs` up to `maxMs`. Jitter is then added, so that clients that failed together do
 * not retry together. Without jitter, 100..1000 gives 100, 200, 400, 800, 1000, 1000.
 */
export function backoffDelayMs(
  backoff: Backoff,
  attempt: number,
  random: Pick<Random, 'next'>,
): number {
  invariant(
    attempt >= 1 && backoff.minMs <= backoff.maxMs,
    'the attempt is at least 1 and minMs does not exceed maxMs',
  );
  const baseMs = Math.min(backoff.maxMs, backoff.minMs * 2 ** Math.min(attempt - 1, 52));
  return baseMs * (1 + random.next() * backoff.jitterRatio);
}
