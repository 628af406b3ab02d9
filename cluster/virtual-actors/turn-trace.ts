/**
 * Places a turn in a trace. A message continues the trace of its sender. A reminder starts one that links back, and so
 * does a message at the end of a long chain.
 */
import {
  afterTrace,
  type CorrelationId,
  causedBy,
  endsTrace,
  type IdSource,
  inTraceOfCaller,
  isCorrelationId,
  isTraceHeaders,
  markedAsHandler,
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
}

export interface TurnTrace {
  /** The turn's own span. */
  readonly context: TraceContext;
  readonly callerTrace: TraceHeaders | undefined;
  /** The `traceparent` of the sender, if the turn has left its trace. */
  readonly link?: string | undefined;
}

export function beginTurnTrace(origin: MessageOrigin | undefined, ids: IdSource): TurnTrace {
  const callerTrace = origin?.callerTrace;
  // A step's turn is stored with its run. Whatever the turn sends starts the new trace.
  if (!origin?.isStep && endsTrace(callerTrace))
    return {
      ...beginTurnTrace({ callerTrace: afterTrace(callerTrace) }, ids),
      link: callerTrace.traceparent,
    };
  const correlationId =
    origin?.correlationId ?? inTraceOfCaller(ids.generateTraceId() as CorrelationId, callerTrace);
  return {
    context: { correlationId, spanId: ids.generateSpanId(), sampled: false },
    callerTrace,
  };
}

/** Returns the origin of a reminder that a failure handler has caused: a new trace that has the handler's mark. */
export function handlerOrigin(ids: IdSource): MessageOrigin {
  const correlationId = ids.generateTraceId() as CorrelationId;
  const root = causedBy({ correlationId, spanId: ids.generateSpanId() }, undefined);
  return { correlationId, callerTrace: markedAsHandler(root) };
}

/** Returns the origin of a message that the span `trace` sends. */
export const originOf = (trace: TraceContext, caller?: TraceHeaders): MessageOrigin => ({
  correlationId: trace.correlationId,
  callerTrace: causedBy(trace, caller),
});

/** Checks an origin that another node has sent. An invalid one must not cost the message. */
export function readOrigin(given: unknown): MessageOrigin | undefined {
  if (typeof given !== 'object' || given === null) return undefined;
  const { correlationId: id, callerTrace, isStep } = given as Readonly<Record<string, unknown>>;
  return {
    correlationId: typeof id === 'string' && isCorrelationId(id) ? id : undefined,
    callerTrace: isTraceHeaders(callerTrace) ? callerTrace : undefined,
    isStep: isStep === true,
  };
}
