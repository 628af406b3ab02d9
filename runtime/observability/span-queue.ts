/** The spans of turns and requests that wait for export. Unlike those of runs they are in memory, and so are bounded. */
import type { SpanRecord } from '../../telemetry/index.ts';

const SPANS_MAX = 50_000;

export class SpanQueue {
  #waiting: (readonly SpanRecord[])[] = [];
  #size = 0;
  #dropped = 0;

  /** Adds a turn or a request with the spans below it, unless the queue is full. */
  add(spans: readonly SpanRecord[]): void {
    if (this.#size + spans.length > SPANS_MAX) this.#dropped += spans.length;
    else {
      this.#waiting.push(spans);
      this.#size += spans.length;
    }
  }

  /** Removes up to `max` turns and requests, oldest first. */
  take(max: number): readonly (readonly SpanRecord[])[] {
    const taken = this.#waiting.splice(0, max);
    for (const { length } of taken) this.#size -= length;
    return taken;
  }

  /** Returns the number of spans that were dropped since the last call. */
  takeDropped(): number {
    const dropped = this.#dropped;
    this.#dropped = 0;
    return dropped;
  }
}
