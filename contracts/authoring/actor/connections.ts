/** The types of the connections between clients and an actor. `skein/actor` exports them. */
import type { Argument, TypeIn } from './schemas.ts';

/** A client that is connected to an actor. */
export interface Connection<Identity = unknown> {
  /** No other connection has this ID. It stays the same while the client reconnects within a few seconds. */
  readonly id: string;
  /** The identity in the client's token. */
  readonly identity: Identity;
  /** When it was opened, in milliseconds since the Unix epoch. */
  readonly connectedAtMs: number;
}

/** A connection that has ended. */
export interface EndedConnection<Identity = unknown> extends Connection<Identity> {
  /** `left` if the client has closed it, `closed` if the actor has, and `lost` if the client could no longer be reached. */
  readonly reason: 'left' | 'closed' | 'lost';
}

/**
 * The connections of an actor. What it sends to them leaves when the turn has succeeded. Such a transient event is not
 * stored, so a read-only method can send one, and a client that is slow or offline misses it.
 */
export interface Connections<Transient = Record<never, never>, Identity = unknown> {
  /** Returns the open connections, oldest first. In `onConnect` they include the new one. */
  readonly list: () => Promise<Connection<Identity>[]>;
  /**
   * Sends one of the declared `transientEvents` to every connection.
   * @example
   * ctx.connections.broadcast('cursor', { x: 1, y: 2 }, { except: ctx.connectionId });
   */
  readonly broadcast: <Type extends keyof Transient & string>(
    type: Type,
    ...rest: [
      ...Argument<TypeIn<Transient[Type], 'input'>>,
      options?: { readonly except?: string | undefined },
    ]
  ) => void;
  /** Sends one of the declared `transientEvents` to one connection, if that is open. */
  readonly send: <Type extends keyof Transient & string>(
    connectionId: string,
    type: Type,
    ...payload: Argument<TypeIn<Transient[Type], 'input'>>
  ) => void;
  /** Closes a connection, if it is open. Its client gets CONNECTION_CLOSED with the reason, and does not reconnect. */
  readonly close: (connectionId: string, reason?: string) => void;
}
