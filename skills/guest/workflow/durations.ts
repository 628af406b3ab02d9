/** Reads the durations and deadlines that workflow code passes to `ctx`. Those of settings are in `contracts/config/settings.ts`. */
import type { Duration } from '../../../contracts/authoring/workflow/index.ts';

const UNITS_MS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;

/** @throws RangeError if the value is not a duration */
export function millisecondsOf(duration: Duration): number {
  const [, count, unit] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(String(duration)) ?? [];
  const ms =
    typeof duration === 'number'
      ? duration
      : Number(count) * UNITS_MS[unit as keyof typeof UNITS_MS];
  if (Number.isFinite(ms)) return Math.max(0, Math.ceil(ms));
  throw new RangeError(
    `${String(duration)} is not a duration: use milliseconds, or a text such as 30s, 5m, 1h or 3d`,
  );
}

export function deadlineOf(until: Duration | Date): number {
  const atMs = until instanceof Date ? until.getTime() : Date.now() + millisecondsOf(until);
  if (Number.isNaN(new Date(atMs).getTime())) throw new RangeError(`${until} is not a valid time`);
  return atMs;
}
