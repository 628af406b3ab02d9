/** The attributes that relate spans to each other. A stored span has no other fields for this, because earlier releases refuse them. */
import { type CorrelationId, traceIdOf } from '../contracts/index.ts';
import type { SpanRecord } from './span-record.ts';

/** On the span of a run, a turn or a request: the `traceparent` of the span that has caused it. */
export const CALLER_TRACE = 'skein.traceparent';
/** The `traceparent` of a span to which this one links. */
export const LINK = 'skein.link';
/** On every span of an actor's turn: the ID of the turn's own span. */
export const OF_TURN = 'skein.turn';
/** Only the span of an HTTP request to the gateway has it. */
export const HTTP_ROUTE = 'http.route';

/** What starts a part of a trace. */
export type PartKind = 'run' | 'turn' | 'request';

/** Returns undefined for a span below a run or a turn. */
export function partKindOf({ name, spanId, attributes }: SpanRecord): PartKind | undefined {
  if (name === 'run') return 'run';
  if (attributes[OF_TURN] === spanId) return 'turn';
  return HTTP_ROUTE in attributes ? 'request' : undefined;
}

/** Returns the `traceparent` of the span that has caused a run, a turn or a request. */
export function callerOf({ attributes }: SpanRecord): string | undefined {
  const traceparent = attributes[CALLER_TRACE];
  return typeof traceparent === 'string' ? traceparent : undefined;
}

/** Returns the trace ID of a run, a turn or a request. The `traceId` of a stored span is its correlation ID. */
export function exportedTraceIdOf(root: SpanRecord): string {
  const traceparent = callerOf(root);
  return traceIdOf({
    correlationId: root.traceId as CorrelationId,
    callerTrace: traceparent === undefined ? undefined : { traceparent },
  });
}
