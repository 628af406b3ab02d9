/**
 * Joins a run's spans to the trace of the client that started it. This happens only on export: one
 * client trace can start many runs, of any tenant, so its ID cannot serve as a correlation ID.
 */
import { traceparentFields } from '../contracts/index.ts';
import type { SpanRecord } from './span-record.ts';

/** The attribute of a run's span that holds the `traceparent` which started the run. */
export const CALLER_TRACE = 'skein.traceparent';

/** Returns the spans of one correlation ID as they are exported. */
export function inCallerTrace(spans: readonly SpanRecord[]): readonly SpanRecord[] {
  const run = spans.find(({ attributes }) => CALLER_TRACE in attributes);
  if (!run) return spans;
  const { traceId, spanId } = traceparentFields(String(run.attributes[CALLER_TRACE]));
  return spans.map((span) => ({
    ...span,
    traceId,
    parentSpanId: span.parentSpanId ?? spanId,
    attributes: { ...span.attributes, 'skein.correlation_id': span.traceId },
  }));
}
