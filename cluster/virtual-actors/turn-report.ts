/** What a node learns about each turn of its actors. Traces, failure records, metrics and alerts all derive from it. */
import type { CorrelationId, SkeinError, TraceHeaders } from '../../contracts/index.ts';

/** What only the handler of a turn can know, because it unwraps an envelope or chooses the code. */
export interface TurnFacts {
  /** Null for a type without tenants. */
  readonly tenant: string | null;
  /** The kind and the key as the actor's code and its callers know them. */
  readonly kind: string;
  readonly key: string;
  /** The method, the message type or the name of the reminder. */
  readonly method: string;
  /** The `NAME@VERSION` of the deployment or package. Undefined for code of the embedding program. */
  readonly version: string | undefined;
  /** Undefined if the turn succeeded and its changes are durable. */
  readonly error: SkeinError | undefined;
  /** What code of the embedding program has thrown. The error of sandboxed code has its own stack. */
  readonly thrown?: unknown;
}

/** A finished turn. */
export interface TurnReport extends TurnFacts {
  /** The actor's stored address. */
  readonly address: string;
  /** A call has a caller that waits. A durable message and a reminder are retried until they succeed. */
  readonly cause: 'call' | 'message' | 'reminder';
  /** Counts from 1. Only durable messages and reminders have further attempts. */
  readonly attempt: number;
  /** The delay before the next attempt, if the turn has failed and is retried. */
  readonly retryInMs?: number | undefined;
  /** The turn has erased its actor. */
  readonly hasErased?: boolean;
  readonly startedAtMs: number;
  /** The time until the turn's changes were durable. */
  readonly elapsedMs: number;
  readonly correlationId: CorrelationId;
  readonly spanId: string;
  /** Whether the actor type is part of Skein. */
  readonly isInternal?: boolean;
  /** Whether a step of a run has made the call. */
  readonly isStep?: boolean | undefined;
  /** The span that has caused the turn. `logIdsOf` and `traceIdOf` take the trace ID from it. */
  readonly callerTrace?: TraceHeaders | undefined;
  /** The `traceparent` of the turn that has set the reminder, or has sent the message from another trace. */
  readonly link?: string | undefined;
}

/** Receives every turn of a node. It is called on the hot path, so it must be fast and must not throw. */
export type TurnListener = (report: TurnReport) => void;
