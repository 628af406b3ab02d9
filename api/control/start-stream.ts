/**
 * The event stream with which a request has started its run. A short run ends on it, which saves a new
 * connection and a second read of the event history. A longer run is followed instead, because a draining
 * node waits for the streams of starts, unless they only await an output.
 */
import { type Json, onAbortDuring, type Result, within } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { RunEvent } from '../../runs/index.ts';
import type { RunAnswer } from './client.ts';

const WATCH_MS = 500;
/** A larger output is sent only to a caller that asks for the result. */
const OUTPUT_BYTES_MAX = 256 * 1024;
/** Shared, because `abort()` without a reason captures a stack trace each time. */
const UNWATCHED = new Error('the start has been answered');

export class StartStream {
  readonly #closed = new AbortController();
  /** Resolves to whether the run has finished without continuing as new. Undefined if no run was submitted. */
  #end: PromiseWithResolvers<boolean> | undefined;
  #answer: Promise<Result<RunAnswer>> | undefined;
  #hasSmallOutput = false;

  /** Aborts when the stream is no longer needed. */
  get signal(): AbortSignal {
    return this.#closed.signal;
  }

  /** Must be called before the first event. */
  endsWith(answer: Promise<Result<RunAnswer>>): void {
    const end = Promise.withResolvers<boolean>();
    this.#end = end;
    this.#answer = answer;
    void answer.then(() => end.resolve(false));
  }

  onEvent(event: RunEvent): void {
    if (event.type !== 'run.completed') return;
    const { outcome } = event;
    const stored = outcome.ok ? outcome.value : undefined;
    this.#hasSmallOutput = !!stored && (!('bytes' in stored) || stored.bytes <= OUTPUT_BYTES_MAX);
    this.#end?.resolve(!outcome.ok || outcome.continuedAs === undefined);
  }

  /** Returns the output if the run succeeds within `waitMs`, without continuing as new, and before the caller leaves. */
  async output(waitMs: number, left: AbortSignal): Promise<Json | undefined> {
    const end = this.#end;
    if (!end) return undefined;
    const ending = within(realPorts.timers, waitMs, end.promise);
    if ((await onAbortDuring(ending, left, () => end.resolve(false))) !== true) {
      this.#closed.abort(UNWATCHED);
      return undefined;
    }
    const answer = this.#hasSmallOutput ? await this.#answer : undefined;
    return answer?.ok && answer.value.outcome.ok ? (answer.value.outcome.value as Json) : undefined;
  }

  /** Waits briefly for the run to finish. Returns how much of `waitMs` is left to wait, which is 0 if it has. */
  async watch(waitMs: number): Promise<number> {
    if (!this.#end) return waitMs;
    const { clock, timers } = realPorts;
    const untilMs = clock.monotonicMs() + waitMs;
    const end = waitMs > 0 && (await within(timers, Math.min(waitMs, WATCH_MS), this.#end.promise));
    // The node ends the stream of a finished run, and its connection can then be reused.
    if (end === true) return 0;
    this.#closed.abort(UNWATCHED);
    return Math.max(0, untilMs - clock.monotonicMs());
  }
}
