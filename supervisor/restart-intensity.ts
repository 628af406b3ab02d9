/**
 * The restart intensity of an Erlang/OTP supervisor: at most `maxRestarts` restarts within any
 * `windowMs`.
 */
export interface RestartIntensity {
  readonly maxRestarts: number;
  readonly windowMs: number;
}

export type RestartVerdict =
  /** `recent` holds the restart times to pass to the next call, including this restart. */
  { readonly kind: 'restart'; readonly recent: readonly number[] } | { readonly kind: 'exhausted' };

/**
 * Decides whether another restart is within the limit. A restart exactly `windowMs` ago no longer
 * counts.
 */
export function judgeRestart(
  restartsAtMs: readonly number[],
  nowMs: number,
  limit: RestartIntensity,
): RestartVerdict {
  const recent = restartsAtMs.filter((atMs) => nowMs - atMs < limit.windowMs);
  return recent.length < limit.maxRestarts
    ? { kind: 'restart', recent: [...recent, nowMs] }
    : { kind: 'exhausted' };
}
