/** Reads and writes the headers of W3C Trace Context (https://www.w3.org/TR/trace-context/). */
import type { TraceContext, TraceHeaders } from './trace-context.ts';
import { afterHop } from './trace-hops.ts';
import { validState } from './trace-state.ts';

/** Versions after 00 may append fields. A comma means that the header was sent twice. */
const TRACEPARENT =
  /^(?!ff)([0-9a-f]{2})-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})(-[^,]*)?$/;
/** The sampled and the random flag. Unknown flags must not be propagated. */
const KNOWN_FLAGS = 0b11;
const SAMPLED = 0b1;
/**
 * The flags of a trace that began in Skein, which records every call and samples only on export. Incoming headers
 * cannot have them, and outgoing ones get the sampled flag instead.
 */
const UNDECIDED = '81';

/** Returns undefined if `traceparent` is missing or invalid. An invalid `tracestate` is dropped. */
export function readTraceHeaders(
  headers: Readonly<Record<string, unknown>> | undefined,
): TraceHeaders | undefined {
  const { traceparent: parent, tracestate: state } = headers ?? {};
  const match = typeof parent === 'string' ? TRACEPARENT.exec(parent.trim()) : null;
  if (!match) return undefined;
  const [, version, traceId, spanId, flags = '', more] = match;
  if (version === '00' && more !== undefined) return undefined;
  const traceparent = `00-${traceId}-${spanId}-0${Number.parseInt(flags, 16) & KNOWN_FLAGS}`;
  const tracestate = typeof state === 'string' ? validState(state) : '';
  return { traceparent, ...(tracestate === '' ? {} : { tracestate }) };
}

/** Returns whether a value is a context that a node has passed on, whose flags need not be standard. */
export function isTraceHeaders(given: unknown): given is TraceHeaders {
  if (typeof given !== 'object' || given === null) return false;
  const { traceparent, tracestate = '' } = given as Readonly<Record<string, unknown>>;
  return (
    typeof traceparent === 'string' &&
    TRACEPARENT.exec(traceparent)?.[1] === '00' &&
    typeof tracestate === 'string' &&
    (tracestate === '' || validState(tracestate) !== '')
  );
}

/** Returns the fields of a valid `traceparent`. */
export function traceparentFields(traceparent: string) {
  const [, traceId = '', spanId = '', flags = ''] = traceparent.split('-');
  return { traceId, spanId, flags };
}

/**
 * Returns the context for work in Skein that `span` causes, in the caller's trace if there is one. Without one,
 * nobody has decided yet whether the trace is exported.
 */
export function causedBy(
  span: Pick<TraceContext, 'correlationId' | 'spanId'>,
  caller: TraceHeaders | undefined,
): TraceHeaders {
  const { traceId, flags } = caller
    ? traceparentFields(caller.traceparent)
    : { traceId: span.correlationId, flags: UNDECIDED };
  return afterHop(`00-${traceId}-${span.spanId}-${flags}`, caller);
}

/** Returns the headers for a request that leaves Skein. */
export const outgoingHeaders = (context: TraceHeaders): TraceHeaders =>
  context.traceparent.endsWith(UNDECIDED)
    ? { ...context, traceparent: `${context.traceparent.slice(0, -UNDECIDED.length)}01` }
    : context;

/** Returns the caller's sampling decision, or undefined if the trace began in Skein. */
export function isSampledByCaller(traceparent: string): boolean | undefined {
  const { flags } = traceparentFields(traceparent);
  return flags === UNDECIDED ? undefined : (Number.parseInt(flags, 16) & SAMPLED) !== 0;
}
