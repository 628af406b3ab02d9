/**
 * Places a turn in a trace. A message continues the trace of its sender. A reminder starts one that links back, and so
 * does a message at the end of a long chain.
 */
import {
  type CorrelationId,
  causedBy,
  type IdSource,
  inTraceOfCaller,
  isCorrelationId,
  isTraceHeaders,
  TRACE_HOPS_MAX,
  type TraceContext,
  type TraceHeaders,
} from '../../contracts/index.ts';

/** The work that has sent a message. */
export interface MessageOrigin {
  /** The correlation ID that the turn shares with its sender. Default: a new one. */
  readonly correlationId?: CorrelationId | undefined;
  /** The span that has sent the message. Without it, the turn starts a trace. */
  readonly callerTrace?: TraceHeaders | undefined;
  /** Whether a step of a run waits for the turn. */
  readonly isStep?: boolean;
  /** The length of the chain of durable messages that ends with this one, within its trace. Default: 0. */
  readonly hops?: number;
}

export interface TurnTrace {
  /** The turn's own span. */
  readonly context: TraceContext;
  readonly callerTrace: TraceHeaders | undefined;
  readonly hops: number;
  /** The `traceparent` of the sender, if the turn has left its trace. */
  readonly link?: string | undefined;
}

export function beginTurnTrace(origin: MessageOrigin | undefined, ids: IdSource): TurnTrace {
  const { callerTrace, hops = 0 } = origin ?? {};
  if (hops > TRACE_HOPS_MAX)
    return { ...beginTurnTrace(undefined, ids), link: callerTrace?.traceparent };
  const correlationId =
    origin?.correlationId ?? inTraceOfCaller(ids.generateTraceId() as CorrelationId, callerTrace);
  return {
    context: { correlationId, spanId: ids.generateSpanId(), sampled: false },
    callerTrace,
    hops,
  };
}

/** Returns the origin of a message that the span `trace` sends. */
export const originOf = (trace: TraceContext, caller?: TraceHeaders): MessageOrigin => ({
  correlationId: trace.correlationId,
  callerTrace: causedBy(trace, caller),
});

/** Checks an origin that another node has sent. An invalid one must not cost the message. */
export function readOrigin(given: unknown): MessageOrigin | undefined {
  if (typeof given !== 'object' || given === null) return undefined;
  const {
    correlationId: id,
    callerTrace,
    isStep,
    hops,
  } = given as Readonly<Record<string, unknown>>;
  return {
    correlationId: typeof id === 'string' && isCorrelationId(id) ? id : undefined,
    callerTrace: isTraceHeaders(callerTrace) ? callerTrace : undefined,
    isStep: isStep === true,
    ...(typeof hops === 'number' && { hops }),
  };
}
