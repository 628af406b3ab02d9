/** The spans below a skill call. */
import { type Attributes, type Span, SpanStatusCode, trace } from '@opentelemetry/api';
import { causedBy, type TraceContext, type TraceHeaders } from '../../contracts/index.ts';
import { parentContext, traceOf } from '../../kernel/index.ts';
import type { HostCallBegun, HostCallEvent } from '../../sandbox/index.ts';
import { HOST_CALL, OF_TURN } from '../../telemetry/index.ts';
import type { ExecutionRequest } from '../execution.ts';

type TurnAttributes = Readonly<Record<string, string>> | undefined;

/** Marks the spans of an actor's turn, which are kept only if the turn is. `turn` is the context of the call. */
export const turnAttributes = (
  { entry }: Pick<ExecutionRequest, 'entry'>,
  turn: TraceContext | undefined,
): TurnAttributes => (turn && entry?.kind === 'actor' ? { [OF_TURN]: turn.spanId } : undefined);

/** Opens a span when each host call starts, so that a call that hangs is visible in the trace. */
export function hostCallSpans(parent: TraceContext, ofTurn: TurnAttributes) {
  const open = new Map<number, Span>();
  const events = {
    onHostCallBegun: ({ seq, name, startWallMs: startTime, detail }: HostCallBegun): void => {
      const options = { startTime, attributes: { 'skein.detail': detail, ...ofTurn } };
      const tracer = trace.getTracer('skein');
      open.set(seq, tracer.startSpan(`${HOST_CALL}${name}`, options, parentContext(parent)));
    },
    onHostCall: ({ seq, endWallMs, ok, detail, attributes }: HostCallEvent): void => {
      const span = open.get(seq);
      open.delete(seq);
      span?.setAttributes({ ...(attributes as Attributes), 'skein.detail': detail });
      if (!ok) span?.setStatus({ code: SpanStatusCode.ERROR, message: detail });
      span?.end(endWallMs);
    },
  };
  /**
   * A host call that is aborted together with its sandbox reports no end, so its span is closed
   * here.
   */
  const endAll = (endWallMs: number): void => {
    for (const span of open.values()) {
      span
        .setStatus({ code: SpanStatusCode.ERROR, message: 'aborted with the skill call' })
        .end(endWallMs);
    }
    open.clear();
  };
  /** Returns undefined if tracing is off. */
  const headersOf = (seq: number, caller: TraceHeaders | undefined): TraceHeaders | undefined => {
    const span = open.get(seq);
    return span?.isRecording() ? causedBy(traceOf(span), caller) : undefined;
  };
  return { events, endAll, headersOf };
}
