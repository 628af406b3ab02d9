/**
 * A node's share of the cluster's partitions. It claims those that are assigned to it as soon as no
 * other lease lists them, hands over those that are assigned elsewhere, and knows who holds the rest.
 *
 *     loading -> held -> leaving -> released
 */

import {
  type ClusterLogs,
  failure,
  type Log,
  limitConcurrency,
  type NodeId,
  type Ports,
  type Result,
  type SharedState,
  sleep,
  within,
} from '../../contracts/index.ts';
import { type Assignment, assignPartitions } from './assignment.ts';
import type { AuditSink } from './audit-outbox.ts';
import type { Catalog } from './catalog.ts';
import { Isolation, type Standing } from './isolation.ts';
import { NodeLeases } from './node-leases.ts';
import { Partition } from './partition.ts';
import { partitionOf } from './partition-keys.ts';
import { Preloader } from './preloader.ts';
import { type NodeLease, runLeases } from './run-lease.ts';
import { sharedImmediate } from './shared-immediate.ts';

/** The work that lives in partitions, such as runs. */
export interface PartitionWork {
  /** The partition is loaded, and its work may resume. */
  readonly acquired: (partition: number) => void;
  /** `active` work is in progress. `pinned` work depends on this node's files. */
  readonly activityIn: (partition: number) => Promise<'idle' | 'active' | 'pinned'>;
  /** Lets work in progress finish, and starts no more. */
  readonly suspend: (partition: number) => Promise<void>;
  /** The partition is no longer on this node. Work in progress must stop at once. */
  readonly released: (partition: number) => void;
  /** Writes that the cluster had acknowledged may be lost: the `recent` ones, or `any`. */
  readonly mayHaveLost: (which: 'recent' | 'any', what?: string) => void;
  /** Every node has had the chance to restore lost writes, so suspended work may resume. */
  readonly settled: () => void;
}

/** The dependencies of `Partitions`. */
export interface PartitionsParts {
  readonly node: NodeId;
  /** The number of partitions, which is the same on all nodes. */
  readonly count: number;
  readonly state: SharedState;
  readonly logs: ClusterLogs;
  readonly catalog: Catalog;
  readonly work: PartitionWork;
  readonly audit: AuditSink;
  readonly ports: Ports;
  readonly log: Log;
  readonly snapshotBytes?: number | undefined;
  /** Returns this node's part of its lease. Call `reconsider` when it changes. */
  readonly own: () => Pick<NodeLease, 'state' | 'isRestoring'>;
  readonly standingOf: (node: NodeId) => Standing;
}

interface Slot {
  readonly partition: Partition;
  phase: 'loading' | 'held' | 'leaving';
  /** False from an interruption until the log has confirmed that this node is still the owner. */
  isVerified: boolean;
  isVerifying: boolean;
  isWeighing: boolean;
  unwantedSinceMs: number | undefined;
}

/** Loading few partitions at a time makes the first ones available sooner, and bounds memory. */
const LOAD_AT_ONCE = 8;
const LOAD_RETRY_MS = 250;
/** How long rebalancing waits for a partition to become idle before it suspends its work. */
const REBALANCE_WAIT_MS = 10_000;
/**
 * How long an outage lasts before requests fail. An election of JetStream takes up to 9 s. A check
 * of the stream and a lease renewal that were sent during it may then each take 2 s to time out.
 */
const ELECTION_MS = 13_000;
const RECONNECT_MS = 2_000;
const FLUSH_MS = 2_000;

/** Acquires and releases this node's partitions, and locates the others. */
export class Partitions {
  readonly count: number;
  readonly #parts: PartitionsParts;
  /** With these, the appends of all partitions leave together. */
  readonly #writerPorts: Ports;
  readonly #leases: NodeLeases<NodeLease>;
  readonly #preloader: Preloader;
  readonly #isolation: Isolation;
  readonly #slots = new Map<number, Slot>();
  readonly #loading = limitConcurrency(LOAD_AT_ONCE);
  readonly #listeners = new Set<() => void>();
  /** One entry for each `borrow` in progress. */
  readonly #borrowed = new Set<{ readonly partition: number }>();
  #assignment: Assignment;
  /** The other nodes whose leases list each partition. */
  #holders = new Map<number, NodeId>();
  /** The leases of the other nodes, except those that are ignored. */
  #others: readonly (readonly [NodeId, NodeLease])[] = [];
  #change = Promise.withResolvers<void>();
  #isSettled = false;
  #isClosed = false;

  constructor(parts: PartitionsParts) {
    const { node, count, state, logs, catalog, ports, log, standingOf } = parts;
    this.count = count;
    this.#parts = parts;
    const timers = { after: ports.timers.after, immediate: sharedImmediate(ports.timers) };
    this.#writerPorts = { ...ports, timers };
    this.#assignment = assignPartitions([], count);
    this.#leases = new NodeLeases({
      node,
      state,
      ports,
      log,
      ...runLeases((other) => standingOf(other) === 'alive'),
      own: () => ({
        ...this.#own(),
        partitions: [...this.#slots.keys()],
        isPreloading:
          !this.#leases.isValid() || !this.#incoming().every((each) => this.#preloader.has(each)),
      }),
      onChange: () => this.reconsider(),
      onInterrupted: () => this.verifyAll(),
      onDisconnected: () => {
        this.verifyAll();
        this.#mayHaveLost('recent');
      },
    });
    this.#isolation = new Isolation({ node, standingOf, clock: ports.clock, log });
    this.#preloader = new Preloader({
      logs,
      catalog,
      ports,
      wanted: () => this.#toPreload(),
      onPreloaded: () => {
        this.#preloader.advance();
        this.#leases.announce();
      },
    });
  }

  start(): void {
    this.#leases.start();
  }

  /** Returns the partition of a key. */
  of(key: string): number {
    return partitionOf(key, this.count);
  }

  /** Returns a partition that this node has loaded and not yet released. */
  held(partition: number): Partition | undefined {
    const slot = this.#slots.get(partition);
    return slot && slot.phase !== 'loading' ? slot.partition : undefined;
  }

  /** Returns the numbers of the partitions that this node holds. */
  heldNumbers(): readonly number[] {
    return [...this.#slots.keys()].filter((partition) => this.held(partition));
  }

  /** Returns whether this node holds a partition and is not handing it over. */
  isStaying(partition: number): boolean {
    return this.#slots.get(partition)?.phase === 'held';
  }

  /** Returns the held partitions that are assigned to this node, which is where new work belongs. */
  assignedNumbers(): readonly number[] {
    return this.heldNumbers().filter((each) => this.isStaying(each) && !this.#isUnwanted(each));
  }

  /** Returns whether this node holds a partition, and no other node can have written to it. */
  isCurrent(partition: number): boolean {
    return (
      this.held(partition) !== undefined &&
      this.#slots.get(partition)?.isVerified === true &&
      this.#leases.isValid()
    );
  }

  /** Returns the node that holds or is loading a partition, as far as this node knows. */
  ownerOf(partition: number): NodeId | undefined {
    return this.#slots.has(partition) ? this.#parts.node : this.#holders.get(partition);
  }

  /** Returns whether this node holds a partition, or keeps its summaries because it may own it next. */
  isCatalogued(partition: number): boolean {
    const { owners, successors } = this.#assignment;
    const { node } = this.#parts;
    return (
      this.#slots.has(partition) || owners[partition] === node || successors[partition] === node
    );
  }

  /** Returns whether the catalog is ready for every partition that this node may own next. */
  isPreloaded(): boolean {
    return this.#standingBy().every((partition) => this.#preloader.has(partition));
  }

  /** Removes purged keys from the catalog's copies of other nodes' partitions. Rejects if the store fails. */
  async pruneCatalog(): Promise<void> {
    for (let partition = 0; partition < this.count; partition++) {
      while (this.#slots.get(partition)?.phase === 'loading') await this.changed();
      await this.#preloader.prune(partition, () => this.#slots.has(partition));
    }
  }

  /** Returns the other nodes that hold partitions. */
  otherOwners(): readonly NodeId[] {
    return [...new Set(this.#holders.values())];
  }

  /** Returns the other nodes that have a lease, or undefined while this node cannot know them. */
  runningNodes(): readonly NodeId[] | undefined {
    return this.#isSettled && this.#leases.isValid()
      ? this.#others.map(([node]) => node)
      : undefined;
  }

  /** Returns whether another node would take this node's partitions. */
  hasSuccessor(): boolean {
    return this.#others.some(([, { state }]) => state === 'ready');
  }

  /** Returns whether this node holds every partition that is assigned to it. */
  hasItsShare(): boolean {
    const { owners, hasReadyNodes } = this.#assignment;
    const isDue = (at: number) =>
      owners[at] === this.#parts.node && (hasReadyNodes || !this.#holders.has(at));
    return this.#leases.isValid() && owners.every((_, at) => !isDue(at) || this.held(at));
  }

  /**
   * False after a start or a reconnection, until every node has restored the writes that the server
   * may have lost. A key that a partition lacks may exist nevertheless, and its data may be stale.
   */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  /** Returns why the cluster's storage is unavailable, once that has lasted longer than a failover of NATS. */
  outage(): string | undefined {
    const { logs, ports } = this.#parts;
    const { outage } = this.#leases;
    const graceMs = logs.isConnected() ? ELECTION_MS : RECONNECT_MS;
    if (!outage || ports.clock.monotonicMs() - outage.sinceMs < graceMs) return undefined;
    return logs.isConnected()
      ? `JetStream has no quorum (${outage.reason})`
      : 'NATS is unreachable';
  }

  /** Whether this node takes partitions while others are ready too. */
  get isReady(): boolean {
    return !this.#isClosed && this.#own().state === 'ready';
  }

  /** Whether this node has given up its partitions, because it is evicted or cannot reach most of the others. */
  get isIsolated(): boolean {
    return this.#isolation.isIsolated && this.#slots.size === 0;
  }

  /** Returns whether writes are expected to succeed now. */
  isWritable(): boolean {
    return this.#leases.isValid() && !this.#leases.outage && this.#parts.logs.isConnected();
  }

  /** Settles at the next change of ownership or lease renewal. */
  changed(): Promise<void> {
    return this.#change.promise;
  }

  /** Calls a listener at each change of ownership and lease renewal. Returns a function that removes it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * Asks for a partition until `release` is called. `isHeld` settles once it is here, or with false
   * after `waitMs`: pinned work keeps it on its owner, and only a ready node can borrow.
   */
  borrow(partition: number, waitMs: number): { isHeld: Promise<boolean>; release: () => void } {
    const { clock } = this.#parts.ports;
    const untilMs = clock.monotonicMs() + waitMs;
    const entry = { partition };
    this.#borrowed.add(entry);
    this.reconsider();
    const wait = async (): Promise<boolean> => {
      while (!this.isStaying(partition) && this.isReady && clock.monotonicMs() < untilMs)
        await this.changed();
      return this.isStaying(partition);
    };
    const release = (): void => {
      if (this.#borrowed.delete(entry)) this.reconsider();
    };
    return { isHeld: wait(), release };
  }

  /** Settles when this node holds no partition, or no other node could take one. */
  async handedOver(): Promise<void> {
    this.reconsider();
    const isDone = () =>
      this.#slots.size === 0 || !this.hasSuccessor() || this.#own().state === 'ready';
    while (!this.#isClosed && !isDone()) await this.changed();
  }

  /** Acquires and releases partitions after leases, or this node's own state, have changed. */
  reconsider(): void {
    if (this.#isClosed) return;
    const { node, count, work } = this.#parts;
    const others = this.#isolation.judge(this.#leases.others(), this.#leases.isValid());
    this.#others = others;
    this.#holders = new Map(
      others.flatMap(([holder, { partitions }]) => partitions.map((each) => [each, holder])),
    );
    this.#assignment = assignPartitions([...others, [node, this.#own()]], count, this.#assignment);
    if (this.#leases.isValid()) {
      for (const [partition, owner] of this.#assignment.owners.entries())
        if (owner === node && this.#isFree(partition)) void this.#acquire(partition);
      for (const slot of this.#slots.values()) if (slot.phase !== 'loading') this.#tend(slot);
      this.#preloader.advance();
      if (
        !this.#isSettled &&
        others.every(([other, lease]) => this.#leases.hasRenewed(other) && !lease.isRestoring) &&
        !this.#own().isRestoring
      ) {
        this.#isSettled = true;
        work.settled();
      }
    }
    this.#leases.announce();
    this.#notify();
  }

  /** Serves no partition until its log has confirmed that this node is still the owner. */
  verifyAll(): void {
    for (const slot of this.#slots.values()) {
      slot.isVerified = false;
      slot.partition.distrust();
    }
  }

  /** Drops all partitions without a handover. Those that are still assigned here are loaded again. */
  reload(): void {
    for (const slot of [...this.#slots.values()]) this.#release(slot);
  }

  /** Waits briefly for pending writes, and then gives up all partitions and the lease. */
  async close(): Promise<void> {
    const slots = [...this.#slots.values()];
    const flushed = Promise.all(slots.map(({ partition }) => partition.settled()));
    this.#isClosed = true;
    this.#preloader.advance();
    await within(this.#parts.ports.timers, FLUSH_MS, flushed);
    this.reload();
    this.#notify();
    await this.#leases.close();
  }

  #own(): Omit<NodeLease, 'partitions'> {
    const own = {
      ...this.#parts.own(),
      borrows: [...new Set([...this.#borrowed].map(({ partition }) => partition))],
    };
    return this.#isolation.isIsolated && own.state === 'ready' ? { ...own, state: 'standby' } : own;
  }

  #notify(): void {
    const change = this.#change;
    this.#change = Promise.withResolvers();
    change.resolve();
    for (const listener of [...this.#listeners]) listener();
  }

  #mayHaveLost(which: 'recent' | 'any', what?: string): void {
    this.#isSettled = false;
    this.#parts.work.mayHaveLost(which, what);
  }

  #isUnwanted(partition: number): boolean {
    const { owners, hasReadyNodes } = this.#assignment;
    return this.#isolation.isEvicted || (hasReadyNodes && owners[partition] !== this.#parts.node);
  }

  /** Whether this node may take a partition that is assigned to it. */
  #isFree(partition: number): boolean {
    const isHeld = this.#slots.has(partition) || this.#holders.has(partition);
    return !isHeld && !this.#isolation.isEvicted;
  }

  /** Returns the partitions that are assigned to this node and are still on another. */
  #incoming(): readonly number[] {
    return this.#assignment.owners.flatMap((owner, at) =>
      owner === this.#parts.node && this.#holders.has(at) && !this.#slots.has(at) ? at : [],
    );
  }

  /** Returns the partitions that this node would get if their owners left. */
  #standingBy(): readonly number[] {
    return this.#assignment.successors.flatMap((successor, at) =>
      successor === this.#parts.node && !this.#slots.has(at) ? at : [],
    );
  }

  /** Returns the partitions to preload, most urgent first. Those that it stands by for wait while it loads its own. */
  #toPreload(): readonly number[] {
    if (this.#isClosed) return [];
    const isLoading = this.#slots.values().some(({ phase }) => phase === 'loading');
    return [...this.#incoming(), ...(isLoading ? [] : this.#standingBy())];
  }

  async #acquire(number: number): Promise<void> {
    const { node, logs, catalog, log, work, audit, snapshotBytes } = this.#parts;
    const ports = this.#writerPorts;
    const partition: Partition = new Partition(number, {
      node,
      logs,
      catalog,
      ports,
      log,
      audit,
      snapshotBytes,
      onFenced: () => {
        log.warn('partition was claimed by another node, or its log lost records', {
          partition: number,
        });
        this.#mayHaveLost('recent');
        this.#release(slot);
      },
      onDataLoss: (what) => this.#mayHaveLost('any', what),
    });
    const slot: Slot = {
      partition,
      phase: 'loading',
      isVerified: true,
      isVerifying: false,
      isWeighing: false,
      unwantedSinceMs: undefined,
    };
    this.#slots.set(number, slot);
    this.#preloader.forget(number);
    const loaded = await this.#loading(() => this.#load(partition));
    if (!loaded.ok || !partition.isOpen) {
      if (!loaded.ok) log.debug('partition not loaded', { partition: number, error: loaded.error });
      if (!this.#isUnwanted(number)) await sleep(ports.timers, LOAD_RETRY_MS);
      return this.#release(slot);
    }
    slot.phase = 'held';
    log.debug('partition acquired', { partition: number });
    work.acquired(number);
    this.reconsider();
  }

  /** The leases may have changed while the partition waited for its turn, and a claim would fence its new owner. */
  async #load(partition: Partition): Promise<Result<void>> {
    const { number } = partition;
    const isOurs = this.#leases.isValid() && !this.#isUnwanted(number) && !this.#isClosed;
    if (!isOurs || !partition.isOpen) return failure('PARTITION_MOVED', { partition: number });
    return partition.load();
  }

  #tend(slot: Slot): void {
    const { partition } = slot;
    if (!slot.isVerified || this.#holders.has(partition.number)) void this.#verify(slot);
    if (slot.phase !== 'held') return;
    if (this.#isUnwanted(partition.number)) return void this.#handOverIfDue(slot);
    slot.unwantedSinceMs = undefined;
    partition.snapshotIfDue();
  }

  async #verify(slot: Slot): Promise<void> {
    if (slot.isVerifying) return;
    slot.isVerifying = true;
    slot.isVerified = await slot.partition.verify();
    slot.isVerifying = false;
    if (slot.isVerified) this.#notify();
  }

  /** A node that is not ready hands over at once. Rebalancing waits for the next owner's catalog, and for a quiet moment. */
  async #handOverIfDue(slot: Slot): Promise<void> {
    const { work, ports, log } = this.#parts;
    const { partition } = slot;
    if (this.#own().state === 'ready') {
      const next = this.#assignment.owners[partition.number];
      if (slot.isWeighing || (next && this.#leases.of(next)?.isPreloading)) return;
      slot.unwantedSinceMs ??= ports.clock.monotonicMs();
      const isOverdue = ports.clock.monotonicMs() - slot.unwantedSinceMs >= REBALANCE_WAIT_MS;
      slot.isWeighing = true;
      const activity = await work.activityIn(partition.number);
      slot.isWeighing = false;
      if (activity === 'pinned' || (activity === 'active' && !isOverdue)) return;
      if (slot.phase !== 'held' || !partition.isOpen || !this.#isUnwanted(partition.number)) return;
    }
    slot.phase = 'leaving';
    await work.suspend(partition.number);
    await partition.settled();
    log.debug('partition handed over', { partition: partition.number });
    this.#release(slot);
  }

  #release(slot: Slot): void {
    const { partition } = slot;
    partition.close();
    if (this.#slots.get(partition.number) !== slot) return;
    this.#slots.delete(partition.number);
    if (slot.phase !== 'loading') this.#parts.work.released(partition.number);
    this.reconsider();
  }
}
