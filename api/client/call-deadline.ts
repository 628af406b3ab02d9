/** The deadline of an actor call. Overload postpones it for as long as other calls are answered. */
import { SkeinHttpError } from './http-error.ts';
import type { Permit, RequestQueue } from './request-queue.ts';
import { backoffMs } from './waiting.ts';

export interface CallDeadlineParts {
  readonly startMs: number;
  readonly timeoutMs: number;
  /** The deadline is never later than this long after `startMs`. */
  readonly longestMs: number;
  /** A call that was refused as overloaded or unreachable is not sent again this close to its deadline. */
  readonly replyMs: number;
  readonly queue: Pick<RequestQueue, 'answeredMs' | 'busyMs' | 'retries'>;
  readonly lane: Permit['lane'];
}

const TOO_MANY_REQUESTS = 429;
/** After these errors the outcome is certain, which a last attempt without time for a reply would spoil. */
const NOT_PROCESSED: ReadonlySet<string | undefined> = new Set([
  'OVERLOADED',
  'VIRTUAL_UNREACHABLE',
]);

export class CallDeadline {
  readonly #parts: CallDeadlineParts;
  #atMs: number;

  constructor(parts: CallDeadlineParts) {
    this.#parts = parts;
    this.#atMs = parts.startMs + parts.timeoutMs;
  }

  get leftMs(): number {
    return Math.ceil(this.#atMs - performance.now());
  }

  /** Waits for the backoff and the retry budget. Resolves to false if no time is left for a retry. */
  async awaitRetry(failure: Error, failures: number, attemptMs: number): Promise<boolean> {
    const { queue, replyMs } = this.#parts;
    const error = failure instanceof SkeinHttpError ? failure : undefined;
    // A deadlock is certain too, but a node needs some time to find it again.
    const deadlockMs = error?.code === 'DEADLOCK' ? 2 * attemptMs : 0;
    const marginMs = NOT_PROCESSED.has(error?.code) ? replyMs : deadlockMs;
    this.#postpone(error);
    for (;;) {
      const delayMs = backoffMs(failures) + Math.min(error?.retryAfterMs ?? 0, this.leftMs / 2);
      const mayRetry = await queue.retries.wait(delayMs, this.#atMs - marginMs);
      const isPostponed = this.#postpone(error);
      if (mayRetry || !isPostponed) return mayRetry;
    }
  }

  #postpone(error: SkeinHttpError | undefined): boolean {
    const { startMs, timeoutMs, longestMs } = this.#parts;
    const atMs = Math.min(this.#progressMs(error) + timeoutMs, startMs + longestMs);
    if (atMs <= this.#atMs) return false;
    this.#atMs = atMs;
    return true;
  }

  /**
   * Returns the time of the latest sign that a failed call is only waiting for its turn. OVERLOADED concerns something
   * that actors share, so any answer is such a sign. After another refusal, only an answer of the same actor is.
   */
  #progressMs(error: SkeinHttpError | undefined): number {
    const { queue, lane } = this.#parts;
    if (error?.code === 'OVERLOADED') return queue.answeredMs;
    // The overloaded actor may be one that many others call.
    if (error?.code === 'ACTOR_OVERLOADED') return Math.max(lane.outage.answeredMs, queue.busyMs);
    if (error?.status === TOO_MANY_REQUESTS) return lane.outage.answeredMs;
    // An overloaded node can be too slow even to refuse a call in time.
    return queue.busyMs;
  }
}
