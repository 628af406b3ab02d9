/**
 * Limits the length of a trace, because a loop has no end and tracing backends refuse very large traces. The count is
 * Skein's member of `tracestate`, so it passes through stored messages, earlier releases and the application's tools.
 */
import { handlesFailure, markedAsHandler } from './failure-mark.ts';
import type { TraceHeaders } from './trace-context.ts';
import { withStateMember } from './trace-state.ts';

/** The length of a chain of runs, turns and tool calls that stays in one trace. */
export const TRACE_HOPS_MAX = 100;

const KEY = 'skein';
const COUNT = /(?:^|,)skein=(\d+)(?:,|$)/;

const hopsOf = (context: TraceHeaders | undefined): number =>
  Number(context?.tracestate && COUNT.exec(context.tracestate)?.[1]) || 0;

/** Returns a context with one more hop than `before`. */
export const afterHop = (traceparent: string, before: TraceHeaders | undefined): TraceHeaders => ({
  traceparent,
  tracestate: withStateMember(before?.tracestate, KEY, String(hopsOf(before) + 1)),
});

/** Returns the context for another party, to which the count means nothing. */
export function withoutHops({ traceparent, tracestate: before }: TraceHeaders): TraceHeaders {
  const tracestate = withStateMember(before, KEY, undefined);
  return { traceparent, ...(tracestate !== '' && { tracestate }) };
}

/** Returns whether work with this context starts a new trace. */
export const endsTrace = (context: TraceHeaders | undefined): context is TraceHeaders =>
  hopsOf(context) > TRACE_HOPS_MAX;

/**
 * Returns the context with which work leaves a trace that has ended. Only a failure handler's work has one, which
 * carries its mark. The ID of the new trace ends with that of the last span, so a repeat gets the same one.
 */
export function afterTrace(ended: TraceHeaders | undefined): TraceHeaders | undefined {
  if (!ended || !handlesFailure(ended)) return undefined;
  const [, traceId = '', spanId = '', flags = ''] = ended.traceparent.split('-');
  const next = traceId.slice(spanId.length) + spanId;
  return markedAsHandler({ traceparent: `00-${next}-${spanId}-${flags}` });
}

/** Returns the caller of a new run, or a link to it if the run starts a new trace. */
export function callerOrLink(callerTrace: TraceHeaders | undefined): {
  readonly callerTrace: TraceHeaders | undefined;
  readonly traceLink?: string;
} {
  return endsTrace(callerTrace)
    ? { callerTrace: afterTrace(callerTrace), traceLink: callerTrace.traceparent }
    : { callerTrace };
}
