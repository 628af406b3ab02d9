/** Counts good and bad events over sliding windows of up to 30 days, in constant memory. */
import type { Outcomes } from '../../contracts/index.ts';

/** The totals just before the first event at or after `atMs`. */
interface Checkpoint extends Outcomes {
  readonly atMs: number;
}

const FINEST_MS = 5_000;
/** Up to each age, one checkpoint is kept for each step. A window can be short by one step. */
const RESOLUTIONS = [
  { ageMs: 300_000, stepMs: FINEST_MS },
  { ageMs: 3_600_000, stepMs: 60_000 },
  { ageMs: 86_400_000, stepMs: 1_800_000 },
  { ageMs: 30 * 86_400_000, stepMs: 43_200_000 },
] as const;

export const NO_OUTCOMES: Outcomes = { succeeded: 0, failed: 0 };

/** Adds up the counts of disjoint sets of events. */
export const addOutcomes = (a: Outcomes, b: Outcomes): Outcomes => ({
  succeeded: a.succeeded + b.succeeded,
  failed: a.failed + b.failed,
});

/** All times are on the monotonic clock. */
export class RecentOutcomes {
  succeeded = 0;
  failed = 0;
  #checkpoints: Checkpoint[] = [];
  #nextMs = Number.NEGATIVE_INFINITY;

  count(nowMs: number, isGood: boolean): void {
    if (nowMs >= this.#nextMs) this.#checkpoint(nowMs);
    if (isGood) this.succeeded++;
    else this.failed++;
  }

  /** Follows totals that are counted elsewhere. */
  advanceTo(nowMs: number, { succeeded, failed }: Outcomes): void {
    if (nowMs >= this.#nextMs) this.#checkpoint(nowMs);
    this.succeeded = Math.max(this.succeeded, succeeded);
    this.failed = Math.max(this.failed, failed);
  }

  since(sinceMs: number): Outcomes {
    const first = this.#checkpoints.find(({ atMs }) => atMs >= sinceMs);
    if (!first) return NO_OUTCOMES;
    return { succeeded: this.succeeded - first.succeeded, failed: this.failed - first.failed };
  }

  #checkpoint(nowMs: number): void {
    this.#nextMs = (Math.floor(nowMs / FINEST_MS) + 1) * FINEST_MS;
    this.#checkpoints = this.#checkpoints.filter(({ atMs }, at, all) => {
      const stepMs = RESOLUTIONS.find(({ ageMs }) => nowMs - atMs <= ageMs)?.stepMs;
      const beforeMs = all[at - 1]?.atMs ?? Number.NEGATIVE_INFINITY;
      return stepMs !== undefined && Math.floor(beforeMs / stepMs) < Math.floor(atMs / stepMs);
    });
    this.#checkpoints.push({ atMs: nowMs, succeeded: this.succeeded, failed: this.failed });
  }
}
