/** A bounded buffer of this node's spans, by trace, until they are written to the journal. */
import { LIMITS } from '../contracts/index.ts';
import type { SpanRecord } from './span-record.ts';

/** Holds the spans of the most recent traces. */
export class SpanStore {
  /**
   * Spans by trace ID and span ID. A span that was reported while still open is replaced when it
   * ends.
   */
  readonly #traces = new Map<string, Map<string, SpanRecord>>();
  #dropped = 0;

  /**
   * Spans beyond LIMITS.spansPerTrace are counted and dropped. When the store is full, a new trace
   * evicts the oldest.
   */
  add(spans: readonly SpanRecord[]): void {
    for (const span of spans) {
      const trace = this.#traces.get(span.traceId) ?? this.#open(span.traceId);
      if (trace.size < LIMITS.spansPerTrace || trace.has(span.spanId)) trace.set(span.spanId, span);
      else this.#dropped++;
    }
  }

  /** Returns the spans of a trace in start order, or none if the trace is unknown. */
  trace(traceId: string): readonly SpanRecord[] {
    return [...(this.#traces.get(traceId)?.values() ?? [])].sort((a, b) => a.startMs - b.startMs);
  }

  /** Returns the spans of a trace and removes them from the store. */
  take(traceId: string): readonly SpanRecord[] {
    const spans = this.trace(traceId);
    this.#traces.delete(traceId);
    return spans;
  }

  /** Returns the trace IDs, newest first. */
  list(): readonly string[] {
    return [...this.#traces.keys()].reverse();
  }

  get dropped(): number {
    return this.#dropped;
  }

  #open(traceId: string): Map<string, SpanRecord> {
    const [oldest] = this.#traces.keys();
    if (oldest !== undefined && this.#traces.size >= LIMITS.traces) this.#traces.delete(oldest);
    const spans = new Map<string, SpanRecord>();
    this.#traces.set(traceId, spans);
    return spans;
  }
}
