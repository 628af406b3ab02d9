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
  /** Set if the erasure of its actor has closed it. Its `onDisconnect` would bring the actor back, and does not run. */
  readonly isErased?: true;
}

/** A client may be offline when the actor closes its connection, so the reason is kept for as long as a token can last. */
const CLOSE_REASON_MS = 3_600_000;

const fieldOf = (id: string): string => FIELD.connection + connectionNameOf(id);

/** Returns the connection that has the same name as an ID. */
export const connectionNamedLike = (view: RowView, id: string): StoredConnection | undefined =>
  readField(view, fieldOf(id));

/** Returns the reason with which the actor has closed the connection that has the same name as an ID, if it has. */
export const closeReasonOf = (view: RowView, id: string): string | undefined =>
  connectionNamedLike(view, id)?.closeReason ??
  readField(view, FIELD.closedConnection + connectionNameOf(id));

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
  const { id, closeReason, isErased } = connection;
  const rows: Row[] = [[key, fieldOf(id), null]];
  if (!isErased) rows.push([key, FIELD.failedMessage + id, JSON.stringify(message), nowMs]);
  if (closeReason !== undefined)
    rows.push([
      key,
      FIELD.closedConnection + connectionNameOf(id),
      JSON.stringify(closeReason),
      nowMs + CLOSE_REASON_MS,
    ]);
  return rows;
}
