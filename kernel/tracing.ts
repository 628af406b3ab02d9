/**
 * Spans for actor messages, using only the OpenTelemetry API. They are created only for sampled
 * messages, so other messages pay for one flag test. Without a provider nothing is recorded.
 */

import { ROOT_CONTEXT, type Span, SpanStatusCode, trace } from '@opentelemetry/api';
import type { CorrelationId, SkeinError, TraceContext } from '../contracts/index.ts';
import type { ActorRef } from './actor-ref.ts';
import { displayAddress } from './display-address.ts';
import type { Envelope } from './envelope.ts';

const tracer = () => trace.getTracer('skein');

/** Converts a trace context to the parent context for `tracer.startSpan`. */
export const parentContext = (parent: TraceContext) =>
  trace.setSpanContext(ROOT_CONTEXT, {
    traceId: parent.correlationId,
    spanId: parent.spanId,
    traceFlags: parent.sampled ? 1 : 0,
    isRemote: true,
  });

/** Returns the trace context for messages that a span causes. */
export function traceOf(span: Span): TraceContext {
  const { traceId, spanId, traceFlags } = span.spanContext();
  return { correlationId: traceId as CorrelationId, spanId, sampled: (traceFlags & 1) === 1 };
}

export function startAsk(
  parent: TraceContext,
  target: ActorRef,
  type: string,
  startMs: number,
): Span {
  return tracer().startSpan(
    `ask ${type}`,
    {
      startTime: startMs,
      attributes: { 'skein.actor': displayAddress(target), 'skein.message': type },
    },
    parentContext(parent),
  );
}

export function startTurn(
  parent: TraceContext,
  kind: string,
  envelope: Envelope,
  startMs: number,
): Span {
  return tracer().startSpan(
    `turn ${kind}.${envelope.type}`,
    {
      startTime: startMs,
      attributes: {
        'skein.actor': displayAddress(envelope.target),
        'skein.thread': envelope.target.thread,
        'skein.message': envelope.type,
      },
    },
    parentContext(parent),
  );
}

/** A span that is recorded after it has ended. Its times are wall-clock times. */
interface PastSpan {
  readonly name: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly attributes?: Readonly<Record<string, string | number>>;
}

/** Records a finished span under `parent`. */
function recordSpan(parent: TraceContext, span: PastSpan): void {
  const { name, startMs: startTime, endMs, attributes = {} } = span;
  tracer().startSpan(name, { startTime, attributes }, parentContext(parent)).end(endMs);
}

const SHORT_MS = 1;

/**
 * Records a wait in the trace. `why` completes the phrase "waited …". Waits under a millisecond are
 * skipped.
 */
export function recordPause(
  parent: TraceContext | undefined,
  why: string,
  startMs: number,
  endMs: number,
  attributes?: PastSpan['attributes'],
): void {
  if (!parent || endMs - startMs < SHORT_MS) return;
  recordSpan(parent, {
    name: 'wait',
    startMs,
    endMs,
    attributes: { 'skein.wait': why, ...attributes },
  });
}

export function recordWait(envelope: Envelope, parent: TraceContext, endMs: number): void {
  const { address, thread } = envelope.target;
  const attributes = { 'skein.actor': address, 'skein.thread': thread };
  const startMs = envelope.enqueuedAtMs ?? endMs;
  recordSpan(parent, { name: 'mailbox wait', startMs, endMs, attributes });
}

export interface Hop {
  readonly from: string;
  readonly to: string;
  readonly startMs: number;
  readonly endMs: number;
}

export function recordHop(parent: TraceContext, { from, to, ...times }: Hop): void {
  const attributes = { 'skein.thread': to };
  recordSpan(parent, { name: `thread hop ${from} > ${to}`, ...times, attributes });
}

export function endSpan(span: Span, endMs: number, error?: SkeinError): void {
  if (error) {
    span.setStatus({ code: SpanStatusCode.ERROR, message: error.message });
    span.setAttribute('skein.error', error.code);
  }
  span.end(endMs);
}
