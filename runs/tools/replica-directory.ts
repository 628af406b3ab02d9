/**
 * Knows through which node each replica of the cluster is connected. A node announces its replicas when
 * they change, and once a second. A cluster without replicas exchanges nothing.
 */
import {
  limitsIn,
  type NodeId,
  type TimerHandle,
  TOOL_PROTOCOL,
  within,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { CallNode, ReplicaOffer, ReplicaStatus } from './peer-messages.ts';

export interface DirectoryParts {
  readonly system: Pick<ActorSystem, 'node' | 'timers'>;
  readonly own: () => readonly ReplicaStatus[];
  readonly others: () => readonly NodeId[];
  readonly call: CallNode;
  /** Called after each announcement, with the offers of the connections that are new or have ended. */
  readonly onChange: (added: readonly ReplicaOffer[], ended: readonly ReplicaOffer[]) => void;
  /** Called once a second while the cluster has replicas. */
  readonly onTick: () => void;
}

export interface ListedReplica extends ReplicaStatus {
  readonly node: NodeId;
  /** The ID of the replica that this is a shard of, which is `id` for its first. */
  readonly process: string;
}

interface Announcement {
  readonly replicas: ReadonlyMap<string, ListedReplica>;
  /** Ticks are counted instead of time, so that a stall of this node expires nothing. */
  ticks: number;
}

const TICK_MS = 1_000;
const EXPIRY_TICKS = 8;
const ANNOUNCE_MS = 3_000;

const SHARD_SUFFIX = new RegExp(`${RegExp.escape(TOOL_PROTOCOL.shardSuffix)}\\d+(?=@)`);

/** Returns the ID of the replica that a shard belongs to. It keeps the API key, so no other key can join a replica. */
export const processOf = (id: string): string => id.replace(SHARD_SUFFIX, '');

/** A node of a release without limits refuses them. Its calls of those tools then wait until it is upgraded. */
const withoutLimitedTools = (offer: ReplicaOffer): ReplicaOffer => ({
  ...offer,
  tools: Object.fromEntries(Object.entries(offer.tools).filter(([, tool]) => !limitsIn(tool))),
});

export class ReplicaDirectory {
  readonly #parts: DirectoryParts;
  readonly #byNode = new Map<NodeId, Announcement>();
  #replicas = new Map<string, ListedReplica>();
  #all: readonly ListedReplica[] = [];
  /** The latest announcement to each node. They are sent one at a time, so they arrive in order. */
  readonly #outgoing = new Map<NodeId, { readonly sent: Promise<void>; hasStarted: boolean }>();
  readonly #watchers = new Set<() => void>();
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(parts: DirectoryParts) {
    this.#parts = parts;
  }

  /** Returns the newest known connection of a replica. */
  find(id: string): ListedReplica | undefined {
    return this.#replicas.get(id);
  }

  all(): readonly ListedReplica[] {
    return this.#all;
  }

  /** Calls `onChange` after each announcement. Returns the function that stops this. */
  watch(onChange: () => void): () => void {
    this.#watchers.add(onChange);
    return () => this.#watchers.delete(onChange);
  }

  /** Takes the replicas of a node. Returns those whose offers are missing. */
  receive(node: NodeId, statuses: readonly ReplicaStatus[]): readonly string[] {
    const before = this.#byNode.get(node)?.replicas;
    const replicas = new Map<string, ListedReplica>();
    const added: ReplicaOffer[] = [];
    const missing: string[] = [];
    for (const status of statuses) {
      const { id, connection, state } = status;
      const previous = before?.get(id);
      const known = previous?.connection === connection ? previous.offer : undefined;
      const offer = state === 'closed' ? undefined : (known ?? status.offer);
      if (offer && !known) added.push(offer);
      if (!offer && state !== 'closed') missing.push(id);
      replicas.set(id, { ...status, ...(offer && { offer }), node, process: processOf(id) });
    }
    if (replicas.size > 0) this.#byNode.set(node, { replicas, ticks: 0 });
    else this.#byNode.delete(node);
    this.#rebuild(added);
    return missing;
  }

  /** Publishes this node's replicas. Settles when the other nodes have them, or after a moment. */
  announce(): Promise<unknown> {
    const { system, own, others } = this.#parts;
    this.receive(system.node, own());
    return within(system.timers, TICK_MS, Promise.all(others().map((node) => this.#enqueue(node))));
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #enqueue(node: NodeId): Promise<void> {
    const previous = this.#outgoing.get(node);
    if (previous && !previous.hasStarted) return previous.sent;
    const send = async (): Promise<void> => {
      await previous?.sent;
      next.hasStarted = true;
      const missing = await this.#send(node, []);
      if (missing.length > 0) await this.#send(node, missing);
      if (this.#outgoing.get(node) === next) this.#outgoing.delete(node);
    };
    const next = { sent: send(), hasStarted: false };
    this.#outgoing.set(node, next);
    return next.sent;
  }

  async #send(node: NodeId, withOffers: readonly unknown[]): Promise<readonly unknown[]> {
    const { own, call } = this.#parts;
    const send = (shown: (offer: ReplicaOffer) => ReplicaOffer) => {
      const statuses = own().map(({ offer, ...status }) =>
        offer && withOffers.includes(status.id) ? { ...status, offer: shown(offer) } : status,
      );
      return call(node, 'replicas', statuses, ANNOUNCE_MS);
    };
    const first = await send((offer) => offer);
    const isRefused = !first.ok && first.error.code === 'ARGUMENT_INVALID' && withOffers.length > 0;
    const reply = isRefused ? await send(withoutLimitedTools) : first;
    return reply.ok && Array.isArray(reply.value) ? reply.value : [];
  }

  #rebuild(added: readonly ReplicaOffer[]): void {
    const newest = new Map<string, ListedReplica>();
    for (const { replicas } of this.#byNode.values())
      for (const [id, replica] of replicas)
        if (replica.connection > (newest.get(id)?.connection ?? 0)) newest.set(id, replica);
    const ended = this.all().flatMap(({ id, offer }) =>
      offer && !newest.get(id)?.offer ? offer : [],
    );
    this.#replicas = newest;
    this.#all = [...newest.values()];
    if (newest.size > 0 && !this.#isClosed)
      this.#timer ??= this.#parts.system.timers.after(TICK_MS, () => this.#tick());
    this.#parts.onChange(added, ended);
    for (const onChange of this.#watchers) onChange();
  }

  #tick(): void {
    this.#timer = undefined;
    this.#parts.onTick();
    for (const [node, announcement] of this.#byNode)
      if (++announcement.ticks > EXPIRY_TICKS) this.#byNode.delete(node);
    if (this.#byNode.has(this.#parts.system.node)) void this.announce();
    else this.#rebuild([]);
  }
}
