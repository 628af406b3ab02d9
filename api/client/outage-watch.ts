/** Tells a queue that is long from one that has stopped, so that only the calls in the second kind give up. */
import type { SkeinHttpError } from './http-error.ts';

export class OutageWatch {
  #answeredMs = Number.NEGATIVE_INFINITY;
  #error: SkeinHttpError | undefined;

  /** The time of the latest answer. */
  get answeredMs(): number {
    return this.#answeredMs;
  }

  answered(): void {
    this.#answeredMs = performance.now();
    this.#error = undefined;
  }

  failed(error: SkeinHttpError): void {
    this.#error = error;
  }

  /** Returns the latest error, if a call made at `calledMs` has seen nothing but errors for `durationMs`. */
  errorThroughout(calledMs: number, durationMs: number): SkeinHttpError | undefined {
    const silentMs = performance.now() - Math.max(calledMs, this.#answeredMs);
    return silentMs >= durationMs ? this.#error : undefined;
  }
}
