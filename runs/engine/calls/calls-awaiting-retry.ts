/**
 * The calls of a run that wait for their next attempt. Each deadline follows from the event history,
 * so the run can be suspended meanwhile.
 */

import { hasSideEffects, isOnce } from '../../../actors/index.ts';
import { CODE_LABEL, type SkeinError } from '../../../contracts/index.ts';
import type { ActorContext } from '../../../kernel/index.ts';
import { CLOCK_CHECK_MS, SUSPEND_MIN_MS } from '../plans/plan-waits.ts';
import type { RunContext } from '../run/run-context.ts';
import { keepsFailing } from './call-notes.ts';
import type { LiveCall } from './live-step.ts';
import { isLong } from './workflow-call-options.ts';

/** Suspending a run adds events, so a call that keeps failing waits in memory, unless its backoff is longer than this. */
const OMITTED_BACKOFF_MS_MAX = 6 * 3_600_000;

export class Backoffs {
  readonly #run: RunContext;
  readonly #ctx: ActorContext;
  readonly #attempt: (call: LiveCall) => void;
  /** The monotonic time at which each call is due. */
  readonly #dueMs = new Map<LiveCall, number>();

  constructor(run: RunContext, ctx: ActorContext, attempt: (call: LiveCall) => void) {
    this.#run = run;
    this.#ctx = ctx;
    this.#attempt = attempt;
  }

  /** Whether a backoff needs the run to stay in memory. */
  get keepsAwake(): boolean {
    const { args, budget, record } = this.#run;
    for (const [call, dueMs] of this.#dueMs) {
      const leftMs = dueMs - this.#ctx.clock.monotonicMs();
      // The history does not say which calls the code has cancelled.
      if (leftMs < SUSPEND_MIN_MS || call.live.cancellation) return true;
      // The recorded deadline comes from a clock that was ahead, so a suspended run would wake late.
      if (this.#recordedLeftMs(call) > leftMs + CLOCK_CHECK_MS) return true;
      const wantsToStay = keepsFailing(call) && leftMs <= OMITTED_BACKOFF_MS_MAX;
      if (wantsToStay && budget.callLeftMs === Infinity && !args.lease.isScarce) return true;
      // The time budget of submitted code includes its waits, and only an actor enforces it.
      if (CODE_LABEL in record.started.labels && leftMs > budget.leftMs) return true;
    }
    return false;
  }

  /** Continues the recorded backoff of a call, or makes its next attempt if that is due. */
  resume(call: LiveCall): void {
    const { retryInMs = Infinity } = this.#run.recordOf(call.step.id, call.call) ?? {};
    const leftMs = Math.min(this.#recordedLeftMs(call), retryInMs);
    if (leftMs > 0 && !call.live.cancellation) this.start(call, leftMs);
    else this.#retry(call);
  }

  /** Makes the next attempt of a call after a delay. A cancellation ends the delay. */
  start(call: LiveCall, delayMs: number): void {
    if (this.#cancellationOf(call)) return this.#retry(call);
    const end = (): void => {
      if (!this.#dueMs.delete(call)) return;
      call.live.interruptWait = undefined;
      this.#retry(call);
    };
    this.#dueMs.set(call, this.#ctx.clock.monotonicMs() + delayMs);
    call.live.interruptWait = end;
    this.#ctx.after(`retry ${call.step.id}/${call.call}`, delayMs, 'due', end);
  }

  #recordedLeftMs({ step, call }: LiveCall): number {
    const { retryAtMs = 0 } = this.#run.recordOf(step.id, call) ?? {};
    return Math.ceil(retryAtMs - this.#run.nowMs);
  }

  #retry(call: LiveCall): void {
    const error = this.#cancellationOf(call);
    if (error) this.#run.calls.complete(call.live, call.call, { ok: false, error });
    else this.#attempt(call);
  }

  /** Returns the error that ends a cancelled call. One that was cut off is repeated instead, to learn whether it took effect. */
  #cancellationOf({ live, step, call, skill, isTool }: LiveCall): SkeinError | undefined {
    const { isCutOff, isDelayed, lost = 0 } = this.#run.recordOf(step.id, call) ?? {};
    // An outage may last long, so only a call that is repeatable and may need a clean-up waits for its end.
    const isWorthWaiting = hasSideEffects(skill) && !isOnce(skill);
    if (isLong(step) || (isDelayed && !isWorthWaiting)) return live.cancellation;
    return isCutOff || (isTool && lost > 0) ? undefined : live.cancellation;
  }
}
