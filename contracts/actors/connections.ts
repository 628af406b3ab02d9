/**
 * The connections of clients to an actor. A gateway holds the socket of a connection, and the actor's partition stores a
 * row for it. See docs/internals/connections.md.
 */
import { failure } from '../errors/errors.ts';
import type { Failure, Json } from '../errors/outcome.ts';
import type { ActorEventPage } from './actor-data.ts';

/** A connection as the actor's code sees it. */
export interface ConnectionFacts {
  /** Its name, a dot, and a part that no other connection has. A client resumes a connection by its name. */
  readonly id: string;
  readonly identity?: Json | undefined;
  readonly connectedAtMs: number;
}

/** The socket that carries a connection. A gateway numbers its sockets from 1. */
export interface ConnectionSocket {
  readonly gateway: string;
  readonly socket: number;
}

/** Asks an actor for a new connection with this ID, or for the open one that has the same name. */
export interface ConnectionOpening extends ConnectionSocket {
  readonly id: string;
}

/** The reply to an opening: the connection's ID, and the positions after which its events start. */
export interface OpenedConnection {
  readonly id: string;
  /** The sequence of a durable event. */
  readonly after: number;
  /** The position of a transient event. */
  readonly since: number;
  /** The transient events that its client may send, as the actor has declared them when it accepted the connection. */
  readonly clientEvents?: readonly string[] | undefined;
}

/** The client has closed the connection, it could not be reached any more, or the actor has closed it. */
export type DisconnectReason = 'left' | 'lost' | 'closed';

/** What a turn or a client sends to connections. Without `to`, it is for all of them but `except` or `from`. */
export type TransientMessage =
  | {
      readonly type: string;
      readonly payload: Json;
      readonly to?: string | undefined;
      readonly except?: string | undefined;
    }
  | { readonly to: string; readonly closeReason: string }
  | (ClientEvent & { readonly from: string; readonly to?: undefined });

/** A transient event that a client sends to the other connections. No code has checked its payload, so that stays a text. */
export interface ClientEvent {
  readonly type: string;
  readonly json: string;
}

/** The events of one connection. */
export interface ClientEventBatch {
  readonly from: string;
  readonly events: readonly ClientEvent[];
}

/** A transient message on its way to the gateways. */
export type TransientEvent = TransientMessage & {
  /** Increases with each message of an actor, also through a failover. */
  readonly position: number;
  /** The sequence of the last durable event before it. */
  readonly after: number;
  readonly atMs: number;
};

/** A page of events. The poll of a connection also gets the transient ones, and the position to continue from. */
export interface PolledPage extends ActorEventPage {
  readonly transient?: readonly TransientEvent[];
  readonly since?: number;
}

/** The sockets that a gateway holds for one actor. */
export interface ActorSockets {
  readonly key: string;
  readonly open: readonly number[];
  /** The sockets that their clients have closed on purpose. Any other socket that is not open was lost. */
  readonly left: readonly number[];
}

/** A gateway's report, which renews the lease of its connections and ends those that it no longer holds. */
export interface ConnectionReport<Actor extends ActorSockets = ActorSockets> {
  readonly gateway: string;
  /** The report says nothing about a socket with a higher number, which the gateway has opened since. */
  readonly lastSocket: number;
  readonly actors: readonly Actor[];
}

/** A reported socket that carries no open connection. It has a `closeReason` if the actor has closed that. */
export interface EndedSocket {
  readonly socket: number;
  readonly closeReason?: string | undefined;
}

/** The reason with which an erasure closes the connections of its actor. */
export const ACTOR_ERASED = 'the actor was erased';

/** How often a gateway reports its connections. */
export const CONNECTION_REPORT_MS = 5_000;

/** Returns the failure of a connection that its actor has closed. Without a reason it was lost, and its client should reconnect. */
export function connectionEnded(actor: string, closeReason: string | undefined): Failure {
  const { error } = failure('CONNECTION_CLOSED', { actor, reason: closeReason ?? 'it was lost' });
  return { ok: false, error: { ...error, retryable: closeReason === undefined } };
}

/** Returns the part of a connection's ID that stays when its client opens it again. */
export const connectionNameOf = (id: string): string => id.split('.', 1)[0] ?? '';
