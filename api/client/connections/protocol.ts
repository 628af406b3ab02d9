/** The messages that a connection adds to those of a subscription. See docs/reference/http.md#connections. */
import type { ProblemFields, SubscriptionMessage } from '../protocol.ts';

/** The largest message of a client. A call by HTTP has the same limit. */
export const CALL_FRAME_BYTES = 4 * 1024 * 1024;

/** The largest payload of a transient event that a client sends. */
export const CLIENT_EVENT_BYTES = 16 * 1024;

/** The status with which a client closes a socket whose connection it will resume. */
export const RESUMING = 4_000;

/** A call. Its answer has the same `id`. */
export interface CallFrame {
  readonly id: number;
  readonly type: string;
  readonly payload?: unknown;
  readonly idempotencyKey?: string;
  readonly timeoutMs?: number;
}

/** A transient event for the other connections. It has no answer. */
export interface BroadcastFrame {
  readonly broadcast: string;
  readonly payload?: unknown;
}

export type CallAnswer =
  | { readonly id: number; readonly reply: unknown }
  | {
      readonly id: number;
      readonly problem: ProblemFields & { readonly correlationId?: string | undefined };
    };

/** The first message, which takes the place of a subscription's first heartbeat. */
export interface ConnectionOpened {
  readonly connection: string;
  readonly after: number;
  readonly since: number;
  /** The transient events that the client may send. */
  readonly clientEvents: readonly string[];
  /** The time until the token expires, which ends this socket. */
  readonly expiresInMs?: number | undefined;
}

export interface TransientFrame {
  readonly position: number;
  readonly type: string;
  readonly payload: unknown;
  readonly atMs: number;
  /** The connection whose client has sent it, unless the actor has. */
  readonly from?: string;
}

export type ConnectionFrame = SubscriptionMessage | ConnectionOpened | TransientFrame | CallAnswer;
