/**
 * Pure decisions about when a node takes an unowned key and when it hands over one that it owns.
 */
import type { LeaseStatus } from './lease-watch.ts';

export interface ClaimDelays {
  /**
   * How long the second-ranked node waits for the first to take a key. The third waits twice as
   * long. Defaults to 2,000.
   */
  readonly patienceMs: number;
  /**
   * How long another node must remain preferred before the key is handed over to it. Defaults to
   * 5,000.
   */
  readonly handOverAfterMs: number;
}

export const DEFAULT_CLAIM_DELAYS: ClaimDelays = { patienceMs: 2_000, handOverAfterMs: 5_000 };

export type ClaimDecision =
  | { readonly kind: 'wait'; readonly untilMs: number }
  | { readonly kind: 'take'; readonly over: number | undefined };

/**
 * `rank` is the node's position in the preference order: 0 for the first, -1 if it is not a
 * candidate.
 */
export function decideClaim(
  standing: LeaseStatus,
  { rank, nowMs, patienceMs }: { rank: number; nowMs: number; patienceMs: number },
): ClaimDecision {
  if (rank < 0 || standing.kind === 'unknown') return { kind: 'wait', untilMs: Infinity };
  const fromMs = standing.fromMs + rank * patienceMs;
  if (nowMs < fromMs) return { kind: 'wait', untilMs: fromMs };
  return { kind: 'take', over: standing.kind === 'held' ? standing.revision : undefined };
}

const DOUBLINGS_MAX = 6;

/**
 * Returns when to hand over a key. Each handover that the target does not take up doubles the
 * delay, up to 64 times.
 */
export function handOverAtMs(
  preferredSinceMs: number,
  {
    handOverAfterMs,
    failedHandovers,
  }: { readonly handOverAfterMs: number; readonly failedHandovers: number },
): number {
  return preferredSinceMs + handOverAfterMs * 2 ** Math.min(failedHandovers, DOUBLINGS_MAX);
}

/** Returns only the delays that are set, so that the result can be spread over the defaults. */
export const claimDelaysOf = ({
  patienceMs,
  handOverAfterMs,
}: Partial<ClaimDelays>): Partial<ClaimDelays> => ({
  ...(patienceMs === undefined ? {} : { patienceMs }),
  ...(handOverAfterMs === undefined ? {} : { handOverAfterMs }),
});
