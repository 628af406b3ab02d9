/**
 * Joins a run's spans to the trace of the client that started it. This happens only on export: one
 * client trace can start many runs, of any tenant, so its ID cannot serve as a correlation ID.
 */
import { TraceFlags } from '@opentelemetry/api';
import { traceparentFields } from '../contracts/index.ts';
import type { SpanRecord } from './span-record.ts';

/** The attribute of a run's span that holds the `traceparent` which started the run. */
export const CALLER_TRACE = 'skein.traceparent';

function callerOf(spans: readonly SpanRecord[]) {
  const run = spans.find(({ attributes }) => CALLER_TRACE in attributes);
  return run && traceparentFields(String(run.attributes[CALLER_TRACE]));
}

/** Returns the sampled flag of the caller's trace, or undefined if the spans have no caller. */
export function isSampledByCaller(spans: readonly SpanRecord[]): boolean | undefined {
  const caller = callerOf(spans);
  return caller && (Number.parseInt(caller.flags, 16) & TraceFlags.SAMPLED) !== 0;
}

/** Returns the spans of one correlation ID as they are exported. */
export function inCallerTrace(spans: readonly SpanRecord[]): readonly SpanRecord[] {
  const caller = callerOf(spans);
  if (!caller) return spans;
  const { traceId, spanId } = caller;
  return spans.map((span) => ({
    ...span,
    traceId,
    parentSpanId: span.parentSpanId ?? spanId,
    attributes: { ...span.attributes, 'skein.correlation_id': span.traceId },
  }));
}
