/** The deadline of an actor call. Overload postpones it for as long as other calls are answered. */
import { SkeinHttpError } from './http-error.ts';
import type { Permit, RequestQueue } from './request-queue.ts';
import { backoffMs } from './waiting.ts';

export interface CallDeadlineParts {
  readonly startMs: number;
  readonly timeoutMs: number;
  /** The deadline is never later than this long after `startMs`. */
  readonly longestMs: number;
  /** A call that was refused as overloaded is not sent again this close to its deadline. */
  readonly replyMs: number;
  readonly queue: Pick<RequestQueue, 'answeredMs' | 'retries'>;
  readonly lane: Permit['lane'];
}

const TOO_MANY_REQUESTS = 429;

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
  async awaitRetry(lastError: Error | undefined, failures: number): Promise<boolean> {
    const { queue, replyMs } = this.#parts;
    const error = lastError instanceof SkeinHttpError ? lastError : undefined;
    const marginMs = error?.code === 'OVERLOADED' ? replyMs : 0;
    this.#postpone(error);
    for (;;) {
      const delayMs = backoffMs(failures) + Math.min(error?.retryAfterMs ?? 0, this.leftMs / 2);
      const mayRetry = await queue.retries.wait(delayMs, this.#atMs - marginMs);
      const isPostponed = this.#postpone(error);
      if (mayRetry || !isPostponed) return mayRetry;
    }
  }

  /**
   * While other calls are answered, a refused one is only waiting for its turn. OVERLOADED concerns
   * something that actors share, so any answer counts. Otherwise only those of the same actor do.
   */
  #postpone(error: SkeinHttpError | undefined): boolean {
    if (error?.status !== TOO_MANY_REQUESTS) return false;
    const { startMs, timeoutMs, longestMs, queue, lane } = this.#parts;
    const { answeredMs } = error.code === 'OVERLOADED' ? queue : lane.outage;
    const atMs = Math.min(answeredMs + timeoutMs, startMs + longestMs);
    if (atMs <= this.#atMs) return false;
    this.#atMs = atMs;
    return true;
  }
}
