/**
 * The part of W3C Trace Context (https://www.w3.org/TR/trace-context/) that every envelope carries.
 * The trace ID is Skein's correlation ID.
 */
import type { CorrelationId } from '../ids.ts';

/** Links a message to the span that caused it. */
export interface TraceContext {
  readonly correlationId: CorrelationId;
  /** The ID of the span that caused the message: 16 hex characters. */
  readonly spanId: string;
  /** Whether individual actor messages get spans too. Calls and waits always do. */
  readonly sampled: boolean;
}

/** Valid W3C Trace Context headers, in version 00. */
export type TraceHeaders = { readonly traceparent: string; readonly tracestate?: string };
