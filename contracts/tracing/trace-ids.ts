/**
 * Relates correlation IDs to trace IDs. Work that has no caller's trace starts a trace of its own, and the two IDs
 * are equal. One trace can cause many runs and calls, of any tenant, and each needs an ID by which it is stored,
 * found and erased. The correlation ID of such work therefore starts with the second half of the trace ID, which is
 * its random part, so the indexes of correlation IDs also find everything in a trace.
 */
import type { CorrelationId } from '../ids.ts';
import type { TraceHeaders } from './trace-context.ts';
import { traceparentFields } from './trace-headers.ts';

const HALF = 16;

/** Returns the start of the correlation IDs in a trace. */
export const traceKeyOf = (traceId: string): string => traceId.slice(HALF);

/** Returns whether a correlation ID belongs to a trace. */
export const isInTrace = (correlationId: string, traceId: string): boolean =>
  correlationId === traceId || correlationId.startsWith(traceKeyOf(traceId));

/** Moves a new random correlation ID into the caller's trace, if there is one. */
export const inTraceOfCaller = (
  id: CorrelationId,
  caller: TraceHeaders | undefined,
): CorrelationId =>
  caller
    ? ((traceKeyOf(traceparentFields(caller.traceparent).traceId) +
        id.slice(HALF)) as CorrelationId)
    : id;

/** A run or a turn, with the trace that it continues. */
export interface TracedWork {
  readonly correlationId: CorrelationId;
  readonly callerTrace?: Pick<TraceHeaders, 'traceparent'> | undefined;
}

/** Returns the ID under which a tracing backend has the work. */
export const traceIdOf = ({ correlationId, callerTrace }: TracedWork): string =>
  callerTrace ? traceparentFields(callerTrace.traceparent).traceId : correlationId;

/** Returns the IDs for a log line. `traceId` is left out if it equals the correlation ID. */
export function logIdsOf(work: TracedWork): {
  readonly correlationId: CorrelationId;
  readonly traceId?: string;
} {
  const [{ correlationId }, traceId] = [work, traceIdOf(work)];
  return traceId === correlationId ? { correlationId } : { correlationId, traceId };
}
