/** The connections of an actor under test, and what the actor has sent to them. */
import {
  ACTOR_ERASED,
  type ActorEvent,
  type ConnectionFacts,
  type Json,
  type TurnOutput,
  unpackValue,
} from '../../contracts/index.ts';

/** An event that a connection under test has received. A transient one has no sequence. */
export interface ReceivedEvent {
  readonly sequence?: number;
  readonly type: string;
  readonly payload: unknown;
  readonly from?: string;
}

export interface MemoryConnection {
  readonly facts: ConnectionFacts;
  readonly clientEvents: readonly string[];
  readonly received: ReceivedEvent[];
  /** Set once the actor has closed it. */
  closeReason?: string;
}

export class MemoryConnections {
  readonly #all = new Set<MemoryConnection>();
  #count = 0;

  /** Returns the facts of a connection that the actor has yet to accept. */
  next(identity: Json | undefined, connectedAtMs: number): ConnectionFacts {
    const id = `connection.${++this.#count}`;
    return { id, connectedAtMs, ...(identity !== undefined && { identity }) };
  }

  add(facts: ConnectionFacts, clientEvents: readonly string[] = []): void {
    this.#all.add({ facts, clientEvents, received: [] });
  }

  get(id: string): MemoryConnection | undefined {
    return this.#all.values().find(({ facts }) => facts.id === id);
  }

  /** Returns whether it was still there. */
  delete(connection: MemoryConnection): boolean {
    return this.#all.delete(connection);
  }

  /** Returns the open connections in the order in which they were opened, after the one with an ID. */
  list(afterId?: string): readonly ConnectionFacts[] {
    const open = this.#open().map(({ facts }) => facts);
    return open.slice(open.findIndex(({ id }) => id === afterId) + 1);
  }

  /** Returns a connection that the actor has closed, and whose `onDisconnect` is due. */
  closed(): MemoryConnection | undefined {
    return this.#all.values().find(({ closeReason }) => closeReason !== undefined);
  }

  /** An erasure closes every connection, without `onDisconnect`. */
  erase(): void {
    for (const each of this.#all) each.closeReason ??= ACTOR_ERASED;
    this.#all.clear();
  }

  /** Delivers the events of a successful turn, and then closes the connections that it has closed. */
  deliver(events: readonly ActorEvent[], { transient = [], closes = [] }: TurnOutput): void {
    for (const connection of this.#open()) {
      const { facts, received } = connection;
      for (const { sequence, type, payload } of events) received.push({ sequence, type, payload });
      for (const { type, payload, to = facts.id, except } of transient)
        if (to === facts.id && except !== facts.id)
          received.push({ type, payload: unpackValue(payload) });
      const close = closes.find(({ to }) => to === facts.id);
      if (close) connection.closeReason = close.closeReason;
    }
  }

  /** Delivers the event of an open connection's client to the others. */
  relay(sender: MemoryConnection, type: string, payload: unknown): void {
    const open = this.#open();
    for (const each of open.includes(sender) ? open : [])
      if (each !== sender)
        each.received.push({
          type,
          payload: structuredClone(payload ?? null),
          from: sender.facts.id,
        });
  }

  #open(): readonly MemoryConnection[] {
    return [...this.#all].filter(({ closeReason }) => closeReason === undefined);
  }
}
