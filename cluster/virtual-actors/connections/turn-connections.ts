/** What one turn does with the connections of its actor. */
import {
  ACTOR_ERASED,
  type ConnectionFacts,
  type ConnectionSocket,
  type OpenedConnection,
  type TransientMessage,
} from '../../../contracts/index.ts';
import type { Row } from '../../../store/index.ts';
import { lastEventIn } from '../event-feed.ts';
import type { RowView } from '../storage/row-view.ts';
import {
  closeReasonOf,
  connectionNamedLike,
  connectionRow,
  connectionsIn,
  openConnectionsIn,
  type StoredConnection,
} from './connection-rows.ts';

/** The connections in the context of a turn. Changes take effect with its commit. */
export type VirtualConnections = Pick<
  TurnConnections,
  'namedLike' | 'closeReasonOf' | 'list' | 'open' | 'send'
>;

export class TurnConnections {
  readonly messages: TransientMessage[] = [];
  readonly #view: RowView;
  readonly #position: () => number;
  #opened: { readonly connection: StoredConnection; readonly isNew: boolean } | undefined;

  /** `position` returns that of the actor's latest transient event. */
  constructor(view: RowView, position: () => number) {
    this.#view = view;
    this.#position = position;
  }

  namedLike(id: string): StoredConnection | undefined {
    return connectionNamedLike(this.#view, id);
  }

  closeReasonOf(id: string): string | undefined {
    return closeReasonOf(this.#view, id);
  }

  list(afterId: string | undefined): Iterable<ConnectionFacts> {
    return openConnectionsIn(this.#view, afterId);
  }

  /** Adds a connection, or moves the one that has its name to another socket. */
  open(
    facts: ConnectionFacts & Pick<OpenedConnection, 'clientEvents'>,
    { gateway, socket }: ConnectionSocket,
  ): OpenedConnection {
    const known = this.namedLike(facts.id);
    const start = known ?? { ...facts, after: lastEventIn(this.#view), since: this.#position() };
    this.#opened = { connection: { ...start, gateway, socket }, isNew: !known };
    return {
      id: start.id,
      after: start.after,
      since: start.since,
      clientEvents: start.clientEvents,
    };
  }

  send(message: TransientMessage): void {
    this.messages.push(message);
  }

  /** Closes every connection of an actor that is being erased. */
  closeAll(): void {
    const opened = this.#opened?.isNew ? [this.#opened.connection] : [];
    for (const { id } of [...connectionsIn(this.#view), ...opened])
      this.send({ to: id, closeReason: ACTOR_ERASED });
  }

  /** A connection can end during a turn, so these rows must be committed at once, or they would bring it back. */
  rows(key: string, nowMs: number, isErased: boolean): readonly Row[] {
    if (!this.#opened && this.messages.length === 0) return [];
    const changed = new Map<string, StoredConnection>();
    const stored = (id: string): StoredConnection | undefined => {
      const found = this.namedLike(id);
      return found?.id === id ? found : undefined;
    };
    const { connection, isNew } = this.#opened ?? {};
    if (connection && (isNew || stored(connection.id))) changed.set(connection.id, connection);
    for (const message of this.messages) {
      if (!('closeReason' in message)) continue;
      const closed = changed.get(message.to) ?? stored(message.to);
      if (closed)
        changed.set(closed.id, {
          closeReason: message.closeReason,
          ...closed,
          ...(isErased && { isErased }),
        });
    }
    return Array.from(changed.values(), (each) => connectionRow(key, each, nowMs));
  }
}
