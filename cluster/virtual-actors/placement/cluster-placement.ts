/**
 * The placement of virtual actors in a cluster. Each actor type has its own partitions, because only
 * some nodes may have its code or its labels. One lease per node covers the partitions of all types,
 * so idle traffic and failover time do not depend on the number of actors.
 */

import {
  limitConcurrency,
  type NodeId,
  type TimerHandle,
  valueIn,
} from '../../../contracts/index.ts';
import { NodeLeases } from '../../partitions/node-leases.ts';
import { sharedImmediate } from '../../partitions/shared-immediate.ts';
import { takeOverMs } from '../../placement/lease-terms.ts';
import { place } from '../../placement/rendezvous.ts';
import { parseLogName } from '../storage/log-records.ts';
import { mayHaveTenant } from '../storage/tenant-rows.ts';
import type { TypeAccess } from '../type-access.ts';
import {
  ACTOR_LEASE_PREFIX,
  type ActorLease,
  parseActorLease,
  type TypeLease,
  timingOf,
  typeIn,
} from './actor-lease.ts';
import type { ClusterNode, ClusterPlacementParts, TypeView } from './cluster-node.ts';
import type { PartitionHost, Placement, TypePlacement } from './placement.ts';
import { TypePartitions } from './type-partitions.ts';

/** The logs of all types together are about this long for each partition number. */
const SNAPSHOT_BYTES = 512 * 1024;
const SNAPSHOT_BYTES_MIN = 32 * 1024;
const LOAD_AT_ONCE = 16;

export class ClusterPlacement implements Placement, ClusterNode {
  readonly count: number;
  readonly parts: ClusterPlacementParts;
  readonly leases: NodeLeases<ActorLease>;
  /** Bounds the memory that loading takes, and makes the first partitions available sooner. */
  readonly loading = limitConcurrency(LOAD_AT_ONCE);
  readonly preloading = limitConcurrency(1);
  readonly commits: ClusterNode['commits'];
  /** Counts acquisitions, so that others can tell a delayed renewal from a release. */
  serial = 0;
  readonly #types = new Map<string, TypePartitions>();
  readonly #views = new Map<string, TypeView>();
  /** The types whose view is up to date. */
  readonly #viewed = new Set<string>();
  readonly #hostedElsewhere = new Set<string>();
  readonly #listeners = new Set<() => void>();
  #lapse: TimerHandle | undefined;
  #watchingSinceMs: number | undefined;
  #isKnown = false;
  #isScheduled = false;
  #isClosed = false;

  constructor(parts: ClusterPlacementParts) {
    const { node, epoch, state, ports, log, terms, candidates } = parts;
    const isAlive = (other: NodeId): boolean => candidates().some((each) => each.node === other);
    this.count = parts.count;
    this.parts = parts;
    this.commits = { immediate: sharedImmediate(ports.timers) };
    this.leases = new NodeLeases({
      node,
      state,
      ports,
      log,
      prefix: ACTOR_LEASE_PREFIX,
      timing: timingOf(terms),
      parse: parseActorLease,
      // An outage may hide a renewal that the state has lost, so it counts only if none can be lost.
      ...(!terms.isStateForgetful && { isAlive }),
      own: () => ({
        epoch,
        serial: this.serial,
        moving: [...parts.moving()],
        types: Object.fromEntries([...this.#types].map(([kind, type]) => [kind, type.announced()])),
      }),
      onChange: () => this.reconsiderNow(),
      onInterrupted: () => this.#distrust(),
      onDisconnected: () => {
        this.#watchingSinceMs = undefined;
        this.#distrust();
      },
    });
    this.leases.start();
  }

  host(kind: string, host: PartitionHost): TypePlacement {
    const type = new TypePartitions(kind, host, this, () => {
      if (this.#types.get(kind) === type) this.#types.delete(kind);
      this.reconsider();
    });
    this.#types.set(kind, type);
    this.reconsider();
    return type;
  }

  ownerOf(kind: string, partition: number): string | undefined {
    const { node, candidates } = this.parts;
    const own = this.#types.get(kind);
    if (own?.has(partition)) return node;
    const { holders, ranking } = this.viewOf(kind);
    const owner = holders.get(partition) ?? ranking[partition]?.[0] ?? (own && node);
    // A message to a dead node would end with an unknown outcome, though it was never processed.
    return owner === node || candidates().some((each) => each.node === owner) ? owner : undefined;
  }

  hosts(): ReadonlyMap<string, readonly string[]> {
    const hosts = new Map([...this.#types.keys()].map((kind) => [kind, [this.parts.node]]));
    for (const [node, { types }] of this.leases.others())
      for (const kind of Object.keys(types)) hosts.set(kind, [...(hosts.get(kind) ?? []), node]);
    return hosts;
  }

  accessOf(kind: string): readonly TypeAccess[] {
    const own = this.#types.get(kind);
    const { access } = this.viewOf(kind);
    return own ? [own.access, ...access] : access;
  }

  wasHostedElsewhere(kind: string): boolean {
    return this.#hostedElsewhere.has(kind);
  }

  isComplete(kind: string): boolean {
    const moving = [this.parts.moving(), ...this.leases.others().map(([, lease]) => lease.moving)];
    return !moving.some((kinds) => kinds.includes(kind));
  }

  async storedKinds(): Promise<readonly string[]> {
    const { partitions } = this.parts.logs;
    const logs = partitions.list ? valueIn(await partitions.list('actors.')) : [];
    return [...new Set(logs.map((log) => parseLogName(log).kind))];
  }

  async dropCopies(tenant: string, onlyKind?: string): Promise<void> {
    for (const rows of this.parts.table.partitions()) {
      const { kind, partition } = parseLogName(rows.name);
      if (kind !== (onlyKind ?? kind)) continue;
      await new Promise<void>((resolve) => this.parts.ports.timers.immediate(resolve));
      while (this.#types.get(kind)?.isLoading(partition) && !this.#isClosed) await this.changed();
      const type = this.#types.get(kind);
      if (type?.has(partition)) continue;
      type?.restartPreload(partition);
      if (mayHaveTenant(rows, 'rows', tenant) || mayHaveTenant(rows, 'tombstones', tenant))
        valueIn(rows.clear());
    }
  }

  hasLease(node: string): boolean {
    return this.leases.of(node as NodeId) !== undefined;
  }

  isKnown(): boolean {
    return this.#isKnown;
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Settles at the next renewal or change of a lease. */
  changed(): Promise<void> {
    return new Promise((resolve) => {
      const remove = this.onChange(() => {
        remove();
        resolve();
      });
    });
  }

  reconsider(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.parts.ports.timers.immediate(() => {
      this.#isScheduled = false;
      this.reconsiderNow();
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#lapse?.cancel();
    this.#notify();
    await this.leases.close();
    this.parts.table.close();
  }

  /** Ranks the nodes by rendezvous hashing over the weights in their leases, on which all nodes agree. */
  viewOf(kind: string): TypeView {
    const known = this.#views.get(kind);
    if (known && this.#viewed.has(kind)) return known;
    const others = this.leases.others().flatMap(([node, lease]): [string, TypeLease][] => {
      const type = typeIn(lease, kind);
      return type ? [[node, type]] : [];
    });
    const holders = new Map(
      others.flatMap(([node, { partitions }]) => partitions.map((each) => [each, node] as const)),
    );
    const nodes = [
      ...others.map(([node, { weight }]) => ({ node, weight, labels: {} })),
      { node: this.parts.node, weight: this.#types.get(kind)?.weight ?? 0, labels: {} },
    ];
    const basis = JSON.stringify(nodes);
    const rank = (_: unknown, at: number) => place(`${kind}/${at}`, nodes).map(({ node }) => node);
    const ranking =
      known?.basis === basis ? known.ranking : Array.from({ length: this.count }, rank);
    const access = others.flatMap(([, type]) => type.access ?? []);
    const view = { holders, ranking, basis, access };
    // A caller may name any type, so only those that exist are remembered.
    if (others.length > 0 || this.#types.has(kind)) this.#views.set(kind, view);
    else this.#views.delete(kind);
    if (this.#views.has(kind)) this.#viewed.add(kind);
    return view;
  }

  /**
   * Returns whether this node may claim partitions. A store that has lost writes may have lost a
   * valid lease, so after a start or a reconnection every known node must first renew its own, or
   * one lease period must pass.
   */
  mayClaim(): boolean {
    const { node, terms, ports, candidates } = this.parts;
    if (!this.leases.isValid() || this.#watchingSinceMs === undefined) return false;
    const watchedMs = ports.clock.monotonicMs() - this.#watchingSinceMs;
    if (!terms.isStateForgetful || watchedMs >= takeOverMs(terms.ttlMs, terms)) return true;
    return [...candidates().map((each) => each.node), ...this.leases.others().map(([each]) => each)]
      .filter((each) => each !== node)
      .every((each) => this.leases.hasRenewed(each as NodeId));
  }

  /** Returns the length at which a partition's log is folded into a snapshot. */
  snapshotBytes(): number {
    const share = Math.max(SNAPSHOT_BYTES_MIN, SNAPSHOT_BYTES / this.#types.size);
    return this.parts.snapshotBytes ?? share;
  }

  reconsiderNow(): void {
    if (this.#isClosed) return;
    const { clock, timers } = this.parts.ports;
    if (this.leases.isValid()) {
      this.#watchingSinceMs ??= clock.monotonicMs();
      this.#isKnown = true;
    }
    for (const type of this.#types.values()) type.weigh();
    for (const [, { types }] of this.leases.others())
      for (const kind of Object.keys(types)) this.#hostedElsewhere.add(kind);
    this.#viewed.clear();
    for (const type of this.#types.values()) type.reconsider();
    this.#lapse?.cancel();
    const remainingMs = this.leases.remainingMs();
    if (remainingMs > 0) this.#lapse = timers.after(remainingMs + 1, () => this.reconsiderNow());
    this.leases.announce();
    this.#notify();
  }

  #notify(): void {
    for (const listener of [...this.#listeners]) listener();
  }

  #distrust(): void {
    for (const type of this.#types.values()) type.distrust();
  }
}
