/**
 * Holds the connections of the workers that are connected to this node. Every member sends its
 * calls through the hub, which therefore knows which slots are free.
 */
import { type ByteStream, type NodeId, type TimerHandle, within } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { nodeIdOf } from '../../transport/index.ts';
import { StatementTimer } from './earnings.ts';
import type { Admission, ConnectedWorker, Hello, Origin, Statement } from './protocol.ts';
import { type Delivery, type OrderLimits, WorkerLink } from './worker-link.ts';

/** The workers of one hub. `version` changes whenever they do. */
export interface Roster {
  readonly version: string;
  readonly workers: readonly ConnectedWorker[];
}

/** What a member can ask of a hub, its own or another node's. No method rejects. */
export interface HubAccess {
  /** Returns the roster once its version is not `after`. Returns undefined if the hub is unreachable. */
  roster(after: string): Promise<Roster | undefined>;
  /** Returns the ticket of a slot, or undefined if the worker stays busy or is gone. */
  reserve(worker: NodeId): Promise<string | undefined>;
  order(ticket: string, text: string, limits: OrderLimits): Promise<Delivery>;
  release(ticket: string): void;
}

/** Returns why a worker may not connect, if it may not. `own` are the workers that the hub has. */
export type Admit = (
  worker: ConnectedWorker,
  own: readonly ConnectedWorker[],
) => Admission['refusal'];

export interface HubParts {
  readonly system: ActorSystem;
  readonly refusalOf: Admit;
  /** Returns a statement for each worker, in the same order. Never rejects. */
  readonly statementsOf: (workers: readonly NodeId[]) => Promise<readonly Statement[]>;
}

interface Connection {
  readonly worker: ConnectedWorker;
  readonly link: WorkerLink;
  /** A worker of an earlier release would close the connection on a statement. */
  readonly wantsStatements: boolean;
}

interface Reservation {
  readonly link: WorkerLink;
  /** Frees the slot if its holder has died. It does not run during an order. */
  expiry: TimerHandle;
}

/** How long a request for a changed roster is held. */
export const ROSTER_WAIT_MS = 20_000;
/** How long a call waits for one worker before it looks for another. */
export const SLOT_WAIT_MS = 1_000;
/** Changes are collected for this long, so that a thousand connections do not send a thousand rosters. */
const ROSTER_DELAY_MS = 100;
/** Allows for a replicated hold and the transfer of a large input. */
const RESERVED_MS = 15_000;
const WORKERS_MAX = 10_000;

export class Hub implements HubAccess {
  readonly #system: ActorSystem;
  readonly #refusalOf: Admit;
  /** All connections, including those that are still in the handshake. */
  readonly #links = new Set<WorkerLink>();
  readonly #workers = new Map<NodeId, Connection>();
  readonly #statements: StatementTimer;
  readonly #reservations = new Map<string, Reservation>();
  #version: string;
  #changed = Promise.withResolvers<void>();
  #announcement: TimerHandle | undefined;

  constructor({ system, refusalOf, statementsOf }: HubParts) {
    this.#system = system;
    this.#refusalOf = refusalOf;
    this.#version = this.#newName();
    this.#statements = new StatementTimer(system.timers, () => this.#sendStatements(statementsOf));
  }

  get size(): number {
    return this.#workers.size;
  }

  accept(stream: ByteStream, origin: Origin): void {
    let id: NodeId | undefined;
    const link: WorkerLink = new WorkerLink(stream, this.#system, {
      onHello: (hello) => {
        id = this.#admit(link, hello, origin);
      },
      onClose: (reason) => {
        this.#links.delete(link);
        if (id === undefined) return;
        this.#workers.delete(id);
        this.#announce();
        this.#system.log.info('worker disconnected', { worker: id, ...origin, reason });
      },
    });
    this.#links.add(link);
  }

  #admit(link: WorkerLink, hello: Hello | string, origin: Origin): NodeId | undefined {
    const { node: hub, clock, log } = this.#system;
    const refuse = (reason: string, isFinal: boolean): undefined =>
      void link.refuse({ hub, refusal: { reason, isFinal } });
    if (typeof hello === 'string') return refuse(hello, true);
    const { key, slots, labels, version, wantsStatements = false } = hello;
    const node = nodeIdOf(Buffer.from(key, 'base64url'));
    // The earlier connection may be dead without this node having noticed yet.
    this.disconnect(node, 'the worker has connected again');
    if (this.size >= WORKERS_MAX) return refuse(`the node has ${WORKERS_MAX} workers`, false);
    const connectedAtMs = clock.wallMs();
    const worker = { node, key, hub, ...origin, slots, labels, version, connectedAtMs };
    const refusal = this.#refusalOf(worker, this.#list());
    if (refusal) return refuse(refusal.reason, refusal.isFinal);
    this.#workers.set(node, { worker, link, wantsStatements });
    link.admit(hub, slots);
    this.#statements.soon();
    this.#announce();
    log.info('worker connected', { worker: node, ...origin });
    return node;
  }

  /** Returns false if no worker wants one. */
  async #sendStatements(statementsOf: HubParts['statementsOf']): Promise<boolean> {
    const readers = [...this.#workers.values()].filter(({ wantsStatements }) => wantsStatements);
    const statements = await statementsOf(readers.map(({ worker }) => worker.node));
    for (const [at, statement] of statements.entries()) readers[at]?.link.sendStatement(statement);
    return readers.length > 0;
  }

  #announce(): void {
    this.#announcement ??= this.#system.timers.after(ROSTER_DELAY_MS, () => {
      this.#announcement = undefined;
      this.#version = this.#newName();
      this.#changed.resolve();
      this.#changed = Promise.withResolvers();
    });
  }

  async roster(after: string): Promise<Roster> {
    if (after === this.#version)
      await within(this.#system.timers, ROSTER_WAIT_MS, this.#changed.promise);
    return { version: this.#version, workers: this.#list() };
  }

  #list(): readonly ConnectedWorker[] {
    return [...this.#workers.values()].map(({ worker }) => worker);
  }

  /** Does nothing if the worker is not connected to this hub. */
  disconnect(worker: NodeId, reason: string): void {
    this.#workers.get(worker)?.link.close(reason);
  }

  async reserve(worker: NodeId): Promise<string | undefined> {
    const link = this.#workers.get(worker)?.link;
    if (!link || !(await link.takeSlot(SLOT_WAIT_MS))) return undefined;
    const ticket = this.#newName();
    this.#reservations.set(ticket, { link, expiry: this.#expire(ticket) });
    return ticket;
  }

  async order(ticket: string, text: string, limits: OrderLimits): Promise<Delivery> {
    const reservation = this.#reservations.get(ticket);
    if (!reservation) return { lost: 'the reservation of its slot has expired' };
    reservation.expiry.cancel();
    const delivery = await reservation.link.order(text, limits);
    reservation.expiry = this.#expire(ticket);
    this.#statements.soon();
    return delivery;
  }

  release(ticket: string): void {
    const reservation = this.#reservations.get(ticket);
    this.#reservations.delete(ticket);
    reservation?.expiry.cancel();
    reservation?.link.freeSlot();
  }

  close(): void {
    for (const link of this.#links) link.close('the node is stopping');
    this.#announcement?.cancel();
    this.#statements.close();
    this.#changed.resolve();
  }

  #expire(ticket: string): TimerHandle {
    return this.#system.timers.after(RESERVED_MS, () => this.release(ticket));
  }

  /** Names are random, so that none of an earlier incarnation matches. */
  #newName(): string {
    return Buffer.from(this.#system.random.bytes(9)).toString('base64url');
  }
}
