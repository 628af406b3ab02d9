/**
 * Decides when a slot takes calls in batches. It does after a streak of calls that were short and only
 * computed. An interrupted batch wastes work, so each one lengthens the streak that is needed.
 */
import type { Execution } from '../execution.ts';

/** A longer call gains little from a batch. */
const QUICK_CPU_MS = 2;
const STREAK_MIN = 8;
const STREAK_MAX = 1_024;

export class QuickCalls {
  #streak = 0;
  #needed = STREAK_MIN;

  get allowBatches(): boolean {
    return this.#streak >= this.#needed;
  }

  /** Records how a call of the slot ended. A call without an execution was not answered. */
  record(execution: Execution | undefined): void {
    if (execution?.isDeclined && this.allowBatches)
      this.#needed =
        this.#streak > 2 * STREAK_MAX ? STREAK_MIN : Math.min(4 * this.#needed, STREAK_MAX);
    this.#streak = execution && isQuick(execution) ? this.#streak + 1 : 0;
  }
}

const isQuick = ({ result, usage, limitTouched }: Execution): boolean =>
  result.ok && !limitTouched && usage.hostCalls === 0 && usage.cpuMs <= QUICK_CPU_MS;
