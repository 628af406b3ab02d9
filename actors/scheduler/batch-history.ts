/**
 * Decides when skill calls or actor turns go to a host in batches. They do after a streak that was short
 * and only computed. An interrupted batch wastes work, so each one lengthens the streak that is needed.
 */
import type { Execution } from '../execution.ts';

/** A longer call gains little from a batch, and would delay the others in it. */
const CPU_MS_MAX = 4;
const STREAK_MIN = 8;
const STREAK_MAX = 1_024;
/** The weight of an execution in the average CPU time. One garbage collection must not end batching. */
const SMOOTHING = 1 / 8;

export class BatchHistory {
  #streak = 0;
  #needed = STREAK_MIN;
  /** The moving average of the CPU time, as a share of the most that a batched call may take. */
  #cpuShare = 0;

  get allowBatches(): boolean {
    return this.#streak >= this.#needed && this.#cpuShare <= 1;
  }

  /**
   * Records the execution of `calls` calls, each of which may take `cpuMsMax` in a batch. Without an
   * execution, they were not answered or do not suit a batch.
   */
  record(execution: Execution | undefined, calls = 1, cpuMsMax = CPU_MS_MAX): void {
    const hasOnlyComputed =
      execution?.result.ok === true && !execution.limitTouched && execution.usage.hostCalls === 0;
    const wasInterrupted = execution?.isDeclined === true || (calls > 1 && !hasOnlyComputed);
    if (wasInterrupted && this.#streak >= this.#needed)
      this.#needed =
        this.#streak > 2 * STREAK_MAX ? STREAK_MIN : Math.min(4 * this.#needed, STREAK_MAX);
    this.#streak = hasOnlyComputed ? this.#streak + calls : 0;
    if (!hasOnlyComputed) return;
    const cpuShare = execution.usage.cpuMs / calls / Math.min(CPU_MS_MAX, cpuMsMax);
    this.#cpuShare += SMOOTHING * (cpuShare - this.#cpuShare);
  }
}
