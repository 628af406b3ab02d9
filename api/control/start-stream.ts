/**
 * The event stream with which a request has started its run. A short run ends on it, which saves a new
 * connection and a second read of the event history. A longer run is followed instead, because a draining
 * node waits for the streams of starts.
 */
import { within } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { RunEvent } from '../../runs/index.ts';

const WATCH_MS = 500;
/** Shared, because `abort()` without a reason captures a stack trace each time. */
const UNWATCHED = new Error('the start has been answered');

export class StartStream {
  readonly #closed = new AbortController();
  /** Resolves to whether the run has finished without continuing as new. Undefined if no run was submitted. */
  #end: PromiseWithResolvers<boolean> | undefined;

  /** Aborts when the stream is no longer needed. */
  get signal(): AbortSignal {
    return this.#closed.signal;
  }

  /** Must be called before the first event. */
  endsWith(answer: Promise<unknown>): void {
    const end = Promise.withResolvers<boolean>();
    this.#end = end;
    void answer.then(() => end.resolve(false));
  }

  onEvent(event: RunEvent): void {
    if (event.type !== 'run.completed') return;
    this.#end?.resolve(!event.outcome.ok || event.outcome.continuedAs === undefined);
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
