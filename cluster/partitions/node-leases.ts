/**
 * The leases of a cluster's nodes. Each node renews one entry in the shared state, which lists the
 * partitions that it holds, so the traffic depends on neither keys nor partitions. Leases decide who
 * tries to own a partition and where requests go. The partition's log decides who does.
 *
 * Clocks are never compared. A node declares another's lease expired only at a moment when it sees
 * its own renewal, and only if it has seen those without a gap. An outage or a pause of the observer
 * therefore expires nothing. The exception is a node that gossip has lost while the observer reached
 * a majority: its lease also runs out during the outage, such as the election that its death caused.
 */
import {
  DATA_FORMAT,
  type Json,
  type Log,
  type NodeId,
  type Ports,
  type SharedState,
  type StateChange,
  type TimerHandle,
} from '../../contracts/index.ts';

/** The timing of a set of leases, which must be the same on all nodes. */
export interface LeaseTiming {
  readonly renewMs: number;
  /** How long a renewal is valid for its sender. It ends before any other node can see it expire. */
  readonly validMs: number;
  /** Returns how long a node's lease must stay unchanged to expire. */
  readonly expireMs: (node: NodeId) => number;
}

export interface NodeLeasesParts<Lease> {
  /** The prefix of the leases' keys. */
  readonly prefix: string;
  readonly timing: LeaseTiming;
  /** Returns a stored lease, or undefined if it is malformed. */
  readonly parse: (value: Json) => Lease | undefined;
  readonly node: NodeId;
  readonly state: SharedState;
  readonly ports: Ports;
  readonly log: Log;
  /** Returns whether gossip considers a node alive. Without it, no outage counts towards an expiry. */
  readonly isAlive?: (node: NodeId) => boolean;
  /** Returns what this node announces now. */
  readonly own: () => Lease;
  /** Called after each renewal, and when another node's lease has changed. */
  readonly onChange: () => void;
  /** Called when this node's view was interrupted, during which it may have lost partitions. */
  readonly onInterrupted: () => void;
  /** Called when the connection to the state broke, after which the server may have lost writes. */
  readonly onDisconnected: () => void;
}

interface Seen<Lease> {
  readonly lease: Lease;
  readonly revision: number;
  readonly atMs: number;
  /** The number of renewals that this node has seen since its watch began. */
  readonly renewals: number;
}

const RETRIES_PER_RENEWAL = 4;
/** A gap of more renewals than this between sightings of this node's own restarts the count. */
const GAP_RENEWALS = 3;

export class NodeLeases<Lease extends object> {
  readonly #parts: NodeLeasesParts<Lease>;
  #others = new Map<NodeId, Seen<Lease>>();
  /** The entries of a watch that has not caught up yet. The previous ones stay in use until it has. */
  #incoming: Map<NodeId, Seen<Lease>> | undefined;
  #isWatching = false;
  #endWatch: () => void = () => undefined;
  #timer: TimerHandle | undefined;
  #renewing: Promise<void> | undefined;
  #announced = '';
  #validUntilMs = Number.NEGATIVE_INFINITY;
  #sawOwnAtMs = Number.NEGATIVE_INFINITY;
  #observingSinceMs = 0;
  /** When this node last tried to renew, and since when each try has found most lease holders alive. */
  #triedAtMs = Number.NEGATIVE_INFINITY;
  #inMajoritySinceMs = 0;
  #isClosed = false;
  /** What this node's last successful renewal announced. */
  written: Lease | undefined;
  /** Counts the renewals that came too late. Other nodes may have taken over before each. */
  lapses = 0;
  /** Set while renewals fail. */
  outage: { readonly sinceMs: number; readonly reason: string } | undefined;

  constructor(parts: NodeLeasesParts<Lease>) {
    this.#parts = parts;
  }

  start(): void {
    const watched = this.#parts.state.watch(this.#parts.prefix, (change) => this.#take(change));
    if (watched.ok) this.#endWatch = watched.value;
    this.#renew();
  }

  /** Returns whether this node's lease is valid and its view of the others is current. */
  isValid(): boolean {
    return this.#isWatching && this.remainingMs() > 0;
  }

  /** Returns how long this node's lease lasts without another renewal. */
  remainingMs(): number {
    return this.#validUntilMs - this.#parts.ports.clock.monotonicMs();
  }

  /** Returns the unexpired leases of the other nodes. */
  others(): readonly (readonly [NodeId, Lease])[] {
    return [...this.#others].map(([node, { lease }]) => [node, lease]);
  }

  /** Returns another node's lease. */
  of(node: NodeId): Lease | undefined {
    return this.#others.get(node)?.lease;
  }

  /** Returns whether a node has renewed its lease since the watch began. */
  hasRenewed(node: NodeId): boolean {
    return (this.#others.get(node)?.renewals ?? 0) > 0;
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
    await this.#parts.state.delete(this.#parts.prefix + this.#parts.node);
  }

  #renew(): void {
    if (this.#isClosed || this.#renewing) return;
    this.#timer?.cancel();
    this.#renewing = this.#put().then((isRenewed) => {
      this.#renewing = undefined;
      if (this.#isClosed) return;
      const { renewMs } = this.#parts.timing;
      const delayMs = isRenewed && !this.#isExpiryNear() ? renewMs : renewMs / RETRIES_PER_RENEWAL;
      this.#timer = this.#parts.ports.timers.after(delayMs, () => this.#renew());
      this.#parts.onChange();
      if (isRenewed) this.announce();
    });
  }

  async #put(): Promise<boolean> {
    const { state, node, ports, own, onInterrupted } = this.#parts;
    const sentAtMs = ports.clock.monotonicMs();
    this.#noteMajority(sentAtMs);
    const lease = own();
    this.#announced = JSON.stringify(lease);
    // The format lets a node that joins or migrates tell which release this node runs.
    const stored = { ...lease, format: DATA_FORMAT };
    const written = await state.put(this.#parts.prefix + node, stored as Json);
    if (!written.ok) {
      const { reason = written.error.message } = written.error.details as {
        readonly reason?: string;
      };
      this.outage = { sinceMs: this.outage?.sinceMs ?? sentAtMs, reason };
      return false;
    }
    const hadLapsed = ports.clock.monotonicMs() >= this.#validUntilMs;
    this.#validUntilMs = sentAtMs + this.#parts.timing.validMs;
    this.written = lease;
    if (hadLapsed) this.lapses++;
    this.outage = undefined;
    if (hadLapsed && !this.#isClosed) onInterrupted();
    return true;
  }

  #noteMajority(nowMs: number): void {
    const { isAlive, timing } = this.#parts;
    if (!isAlive) return;
    const reached = 1 + [...this.#others.keys()].filter(isAlive).length;
    const wasPaused = nowMs - this.#triedAtMs > GAP_RENEWALS * timing.renewMs;
    if (wasPaused || reached <= (1 + this.#others.size) / 2) this.#inMajoritySinceMs = nowMs;
    this.#triedAtMs = nowMs;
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
    const holder = change.key.slice(this.#parts.prefix.length) as NodeId;
    if (holder === node) return change.kind === 'entry' ? this.#sawOwnRenewal() : onInterrupted();
    const leases = this.#incoming ?? this.#others;
    const before = leases.get(holder);
    const lease = change.kind === 'entry' ? this.#parts.parse(change.value) : undefined;
    if (lease) {
      const renewals = this.#incoming ? 0 : (before?.renewals ?? 0) + 1;
      const { revision } = change;
      // A watch that begins again repeats the renewals that were seen before.
      const seen = this.#others.get(holder);
      const atMs = seen?.revision === revision ? seen.atMs : ports.clock.monotonicMs();
      leases.set(holder, { lease, revision, atMs, renewals });
    } else leases.delete(holder);
    if (this.#incoming) return;
    // A node that has just started waits for one renewal of each of the others.
    if (!before && lease) this.#renew();
    const isSame = JSON.stringify(before?.lease) === JSON.stringify(leases.get(holder)?.lease);
    if (!isSame || before?.renewals === 0) onChange();
  }

  #sawOwnRenewal(): void {
    const { state, ports, log, timing } = this.#parts;
    const nowMs = ports.clock.monotonicMs();
    if (nowMs - this.#sawOwnAtMs > GAP_RENEWALS * timing.renewMs) this.#observingSinceMs = nowMs;
    this.#sawOwnAtMs = nowMs;
    if (!this.#isWatching) return;
    for (const [node, { atMs, revision }] of this.#others) {
      const silentMs = nowMs - Math.max(atMs, this.#countsFromMs(node, nowMs));
      if (silentMs < timing.expireMs(node)) continue;
      // Deleting the entry makes the expiry one decision for all nodes. It fails if a renewal came first.
      void state.delete(this.#parts.prefix + node, revision).then((deleted) => {
        if (deleted.ok) log.warn('lease of a node expired; its partitions move', { member: node });
      });
    }
  }

  /** Expiry is noticed at a renewal, so those are frequent while a node that gossip has lost is overdue. */
  #isExpiryNear(): boolean {
    const { isAlive, timing, ports } = this.#parts;
    const nowMs = ports.clock.monotonicMs();
    return [...this.#others].some(
      ([node, { atMs }]) => nowMs - atMs >= timing.expireMs(node) && isAlive?.(node) === false,
    );
  }

  /** Returns the earliest time from which a node's silence counts. */
  #countsFromMs(node: NodeId, nowMs: number): number {
    const { isAlive, timing } = this.#parts;
    // A live node retries its renewal twice within this time, even if gossip is wrong about it.
    const hadChance = nowMs - this.#observingSinceMs >= (2 * timing.renewMs) / RETRIES_PER_RENEWAL;
    return hadChance && isAlive?.(node) === false
      ? Math.min(this.#observingSinceMs, this.#inMajoritySinceMs)
      : this.#observingSinceMs;
  }
}
