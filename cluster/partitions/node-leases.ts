/**
 * The leases of a cluster's nodes. Each node renews one entry in the shared state, which lists the
 * partitions that it holds, so the traffic depends on neither keys nor partitions. Leases decide who
 * tries to own a partition and where requests go. The partition's log decides who does.
 *
 * Clocks are never compared. A node declares another's lease expired only at a moment when it sees
 * its own renewal, and only if it has seen those without a gap. An outage or a pause of the observer
 * therefore expires nothing.
 */
import Type, { type Static } from 'typebox';
import {
  checker,
  type Log,
  type NodeId,
  type Ports,
  type SharedState,
  type StateChange,
  type TimerHandle,
} from '../../contracts/index.ts';

const NodeLeaseSchema = Type.Object({
  /** A `standby` node owns partitions only while no node is `ready`. A `stopping` node takes none. */
  state: Type.Union([Type.Literal('ready'), Type.Literal('standby'), Type.Literal('stopping')]),
  partitions: Type.Array(Type.Integer({ minimum: 0 })),
  /** Partitions that the node needs for a moment, wherever they are assigned. */
  borrows: Type.Optional(Type.Array(Type.Integer({ minimum: 0 }))),
  /** The node may have data that the partitions lack, and is handing it to their owners. */
  isRestoring: Type.Boolean(),
  /** The node is filling its catalog for the partitions that are assigned to it, so rebalancing waits. */
  isPreloading: Type.Optional(Type.Boolean()),
});
/** What a node announces in its lease. */
export type NodeLease = Static<typeof NodeLeaseSchema>;
const checkLease = checker(NodeLeaseSchema);

export interface NodeLeasesParts {
  readonly node: NodeId;
  readonly state: SharedState;
  readonly ports: Ports;
  readonly log: Log;
  /** Returns what this node announces now. */
  readonly own: () => NodeLease;
  /** Returns whether gossip considers a node alive. */
  readonly isAlive: (node: NodeId) => boolean;
  /** Called after each renewal, and when another node's lease has changed. */
  readonly onChange: () => void;
  /** Called when this node's view was interrupted, during which it may have lost partitions. */
  readonly onInterrupted: () => void;
  /** Called when the connection to the state broke, after which the server may have lost writes. */
  readonly onDisconnected: () => void;
}

interface Seen {
  readonly lease: NodeLease;
  readonly revision: number;
  readonly atMs: number;
  /** The number of renewals that this node has seen since its watch began. */
  readonly renewals: number;
}

const PREFIX = 'lease.';
const RENEW_MS = 1_000;
const RETRY_MS = 250;
/** How long a renewal is valid for its sender. It ends before any other node can see it expire. */
const VALID_MS = 3_500;
/** How long a lease must stay unchanged to expire, if gossip has lost the node and if it has not. */
const EXPIRE_MS = 4_000;
const EXPIRE_ALIVE_MS = 8_000;
/** A longer gap between sightings of this node's own renewals restarts the count. */
const GAP_MS = 3_000;

export class NodeLeases {
  readonly #parts: NodeLeasesParts;
  #others = new Map<NodeId, Seen>();
  /** The entries of a watch that has not caught up yet. The previous ones stay in use until it has. */
  #incoming: Map<NodeId, Seen> | undefined;
  #isWatching = false;
  #endWatch: () => void = () => undefined;
  #timer: TimerHandle | undefined;
  #renewing: Promise<void> | undefined;
  #announced = '';
  #validUntilMs = Number.NEGATIVE_INFINITY;
  #sawOwnAtMs = Number.NEGATIVE_INFINITY;
  #observingSinceMs = 0;
  #isClosed = false;
  /** Set while renewals fail. */
  outage: { readonly sinceMs: number; readonly reason: string } | undefined;

  constructor(parts: NodeLeasesParts) {
    this.#parts = parts;
  }

  start(): void {
    const watched = this.#parts.state.watch(PREFIX, (change) => this.#take(change));
    if (watched.ok) this.#endWatch = watched.value;
    this.#renew();
  }

  /** Returns whether this node's lease is valid and its view of the others is current. */
  isValid(): boolean {
    return this.#isWatching && this.#parts.ports.clock.monotonicMs() < this.#validUntilMs;
  }

  /** Returns the unexpired leases of the other nodes. */
  others(): readonly (readonly [NodeId, NodeLease])[] {
    return [...this.#others].map(([node, { lease }]) => [node, lease]);
  }

  /** Returns another node's lease. */
  of(node: NodeId): NodeLease | undefined {
    return this.#others.get(node)?.lease;
  }

  /** Returns whether each of some nodes has renewed its lease since the watch began, and is not restoring data. */
  areSettled(nodes: readonly NodeId[]): boolean {
    return nodes
      .flatMap((node) => this.#others.get(node) ?? [])
      .every(({ lease, renewals }) => renewals > 0 && !lease.isRestoring);
  }

  /** Renews the lease now, if what this node announces has changed. */
  announce(): void {
    if (JSON.stringify(this.#parts.own()) !== this.#announced) this.#renew();
  }

  /** Deletes the lease, so that others need not wait for it to expire. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#endWatch();
    await this.#renewing;
    await this.#parts.state.delete(PREFIX + this.#parts.node);
  }

  #renew(): void {
    if (this.#isClosed || this.#renewing) return;
    this.#timer?.cancel();
    this.#renewing = this.#put().then((isRenewed) => {
      this.#renewing = undefined;
      if (this.#isClosed) return;
      this.#timer = this.#parts.ports.timers.after(isRenewed ? RENEW_MS : RETRY_MS, () =>
        this.#renew(),
      );
      this.#parts.onChange();
      if (isRenewed) this.announce();
    });
  }

  async #put(): Promise<boolean> {
    const { state, node, ports, own, onInterrupted } = this.#parts;
    const sentAtMs = ports.clock.monotonicMs();
    const lease = own();
    this.#announced = JSON.stringify(lease);
    const written = await state.put(PREFIX + node, lease);
    if (!written.ok) {
      const { reason = written.error.message } = written.error.details as {
        readonly reason?: string;
      };
      this.outage = { sinceMs: this.outage?.sinceMs ?? sentAtMs, reason };
      return false;
    }
    const hadLapsed = ports.clock.monotonicMs() >= this.#validUntilMs;
    this.#validUntilMs = sentAtMs + VALID_MS;
    this.outage = undefined;
    if (hadLapsed && !this.#isClosed) onInterrupted();
    return true;
  }

  #take(change: StateChange): void {
    const { node, ports, onChange, onInterrupted, onDisconnected } = this.#parts;
    if (change.kind === 'begin' || change.kind === 'lost') {
      if (this.#isWatching) onDisconnected();
      this.#isWatching = false;
      this.#incoming = new Map();
      return;
    }
    if (change.kind === 'caught-up') {
      this.#others = this.#incoming ?? this.#others;
      this.#incoming = undefined;
      this.#isWatching = true;
      this.#observingSinceMs = ports.clock.monotonicMs();
      onInterrupted();
      return onChange();
    }
    const holder = change.key.slice(PREFIX.length) as NodeId;
    if (holder === node) return change.kind === 'entry' ? this.#sawOwnRenewal() : onInterrupted();
    const leases = this.#incoming ?? this.#others;
    const before = leases.get(holder);
    const checked = change.kind === 'entry' ? checkLease(change.value) : undefined;
    if (checked?.ok) {
      const renewals = this.#incoming ? 0 : (before?.renewals ?? 0) + 1;
      leases.set(holder, {
        lease: checked.value,
        revision: change.revision,
        atMs: ports.clock.monotonicMs(),
        renewals,
      });
    } else leases.delete(holder);
    if (this.#incoming) return;
    // A node that has just started waits for one renewal of each of the others.
    if (!before && checked?.ok) this.#renew();
    const isSame = JSON.stringify(before?.lease) === JSON.stringify(leases.get(holder)?.lease);
    if (!isSame || before?.renewals === 0) onChange();
  }

  #sawOwnRenewal(): void {
    const { state, ports, log, isAlive } = this.#parts;
    const nowMs = ports.clock.monotonicMs();
    if (nowMs - this.#sawOwnAtMs > GAP_MS) this.#observingSinceMs = nowMs;
    this.#sawOwnAtMs = nowMs;
    if (!this.#isWatching) return;
    for (const [node, { atMs, revision }] of this.#others) {
      const silentMs = nowMs - Math.max(atMs, this.#observingSinceMs);
      if (silentMs < (isAlive(node) ? EXPIRE_ALIVE_MS : EXPIRE_MS)) continue;
      // Deleting the entry makes the expiry one decision for all nodes. It fails if a renewal came first.
      void state.delete(PREFIX + node, revision).then((deleted) => {
        if (deleted.ok) log.warn('lease of a node expired; its partitions move', { member: node });
      });
    }
  }
}
