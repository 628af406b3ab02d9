/** A finished span as plain data, which can be stored, sent between threads and printed. */
import { type HrTime, SpanStatusCode } from '@opentelemetry/api';
import type { ReadableSpan } from '@opentelemetry/sdk-trace';

/** A span as it is stored and displayed. */
export interface SpanRecord {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId: string | null;
  readonly name: string;
  /** Fractional milliseconds since the Unix epoch. */
  readonly startMs: number;
  readonly endMs: number;
  readonly thread: string;
  readonly attributes: Readonly<Record<string, string | number | boolean>>;
  /** The error message if the span failed. */
  readonly error: string | null;
}

const toMs = ([seconds, nanoseconds]: HrTime): number => seconds * 1_000 + nanoseconds / 1e6;

export function recordOf(span: ReadableSpan, thread: string): SpanRecord {
  const { traceId, spanId } = span.spanContext();
  const attributes: Record<string, string | number | boolean> = {};
  for (const [key, value] of Object.entries(span.attributes)) {
    if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean')
      attributes[key] = value;
  }
  const failed = span.status.code === SpanStatusCode.ERROR;
  return {
    traceId,
    spanId,
    parentSpanId: span.parentSpanContext?.spanId ?? null,
    name: span.name,
    startMs: toMs(span.startTime),
    endMs: toMs(span.endTime),
    thread,
    attributes,
    error: failed ? (span.status.message ?? 'failed') : null,
  };
}
