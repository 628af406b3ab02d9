/** The stored connections of an actor. They survive a failover, so that each one ends with exactly one `onDisconnect`. */
import {
  type ConnectionFacts,
  type ConnectionSocket,
  connectionNameOf,
  type DisconnectReason,
  type OpenedConnection,
} from '../../../contracts/index.ts';
import type { Row } from '../../../store/index.ts';
import { FIELD, withPrefix } from '../storage/fields.ts';
import { type RowView, readField } from '../storage/row-view.ts';

/** The value of a `connection` field. */
export interface StoredConnection extends ConnectionFacts, ConnectionSocket, OpenedConnection {
  /** Set from the turn in which the actor closes it, until its gateway has closed the socket. */
  readonly closeReason?: string;
}

const fieldOf = (id: string): string => FIELD.connection + connectionNameOf(id);

/** Returns the connection that has the same name as an ID. */
export const connectionNamedLike = (view: RowView, id: string): StoredConnection | undefined =>
  readField(view, fieldOf(id));

/** Yields the connections by name, after that of an ID. The caller must finish before it writes. */
export function* connectionsIn(view: RowView, afterId?: string): Generator<StoredConnection> {
  const all = withPrefix(FIELD.connection);
  const from = afterId === undefined ? all.from : `${fieldOf(afterId)}\0`;
  for (const [, text] of view.range({ ...all, from })) yield JSON.parse(text);
}

/** Yields the connections that the actor has not closed, as its code sees them. */
export const openConnectionsIn = (
  view: RowView,
  afterId?: string,
): IteratorObject<ConnectionFacts> =>
  connectionsIn(view, afterId)
    .filter(({ closeReason }) => closeReason === undefined)
    .map(factsOf);

const factsOf = ({ id, identity, connectedAtMs }: ConnectionFacts): ConnectionFacts => ({
  id,
  ...(identity !== undefined && { identity }),
  connectedAtMs,
});

/** The row is always due, so that the next owner of its partition finds it with the overdue reminders. */
export const connectionRow = (key: string, connection: StoredConnection, nowMs: number): Row => [
  key,
  fieldOf(connection.id),
  JSON.stringify(connection),
  nowMs,
];

/**
 * Returns the rows that replace a connection with a message for `onDisconnect`. That is stored like a durable message
 * which waits for its retry (`FailedMessage`), so it is retried, shown and repaired like one.
 */
export function disconnectionRows(
  key: string,
  connection: StoredConnection,
  why: DisconnectReason,
  nowMs: number,
): readonly Row[] {
  const reason = connection.closeReason === undefined ? why : 'closed';
  const disconnected = { connection: factsOf(connection), reason };
  const message = {
    type: 'message',
    payload: { type: 'onDisconnect', disconnected },
    failures: 0,
    retryAtMs: nowMs,
    reason: 'it waits for its first attempt',
  };
  return [
    [key, fieldOf(connection.id), null],
    [key, FIELD.failedMessage + connection.id, JSON.stringify(message), nowMs],
  ];
}
