/**
 * A node's participation in its cluster. It joins once its threads run and leaves before they stop.
 */
import { type MemberReport, Presence, type Standing } from '../../cluster/index.ts';
import { type NodeId, type Result, success } from '../../contracts/index.ts';
import { loadOf } from '../../runs/index.ts';
import type { ReplicaMonitor } from '../../store/index.ts';
import type { Joined, ThreadGroup } from '../../supervisor/index.ts';
import type { DatagramRequests, RequestServer } from '../../transport/index.ts';
import { type DelegationParts, type NodeDelegation, startDelegation } from './node-delegation.ts';
import { type NodeMembers, type NodeMembersOptions, startMembers } from './node-members.ts';
import { type Cluster, type ClusterStatus, clusterStatusOf } from './open-cluster.ts';

export interface NodeClusterParts
  extends Pick<NodeMembersOptions, 'labels' | 'logging' | 'onChange' | 'threads' | 'timers'>,
    Omit<DelegationParts, 'members' | 'recordedLabels' | 'takesWork'> {
  readonly group: ThreadGroup;
  readonly activeRuns: () => number;
}

/** A member that has been stopped for longer than this is probably not being restarted. */
const RESTART_MS = 60_000;

/** Combines a node's connections, gossip membership and delegation actors. */
export class NodeCluster {
  readonly #cluster: Cluster;
  readonly #parts: NodeClusterParts;
  #joined: Joined | undefined;
  #members: NodeMembers | undefined;
  #presence: Presence | undefined;
  #replicas: ReplicaMonitor | undefined;
  /**
   * False until the node has read the halt orders. Other nodes may still address its previous
   * incarnation.
   */
  #takesWork = false;
  /** When each member left that has not returned. */
  readonly #leftMs = new Map<NodeId, number>();
  readonly delegation: NodeDelegation;

  constructor(cluster: Cluster, parts: NodeClusterParts) {
    this.#cluster = cluster;
    this.#parts = parts;
    const members = () => this.members();
    this.delegation = startDelegation({
      kv: parts.kv,
      policy: parts.policy,
      key: parts.key,
      system: parts.system,
      pool: parts.pool,
      registry: parts.registry,
      capacity: parts.capacity,
      tasksMax: parts.tasksMax,
      guards: parts.guards,
      workers: parts.workers,
      executor: parts.executor,
      whyNotAllowed: parts.whyNotAllowed,
      operatorOf: parts.operatorOf,
      members,
      recordedLabels: async () =>
        this.#presence?.labels((node) => parts.operatorOf(node) !== undefined) ??
        success(new Map()),
      takesWork: () => this.#takesWork,
    });
  }

  /** Whether the node has read the halt orders, and advertises that it is ready. */
  get takesWork(): boolean {
    return this.#takesWork;
  }

  get name(): string {
    return this.#cluster.options.name;
  }

  /**
   * Returns the members that are not dead and have not left, including this node. Empty before
   * `enter`.
   */
  members(): readonly MemberReport[] {
    return this.#members?.list() ?? [];
  }

  /**
   * Returns the members that stopped without leaving, until they return or are removed. That includes
   * those that died before this node started.
   */
  dead(): readonly NodeId[] {
    const missing = this.#presence?.missing().filter((node) => this.#parts.operatorOf(node)) ?? [];
    return [...this.declaredDead(), ...missing].sort();
  }

  /** Returns how long this node took to find the members that were running when it started. */
  discoveryMs(): number | undefined {
    return this.#presence?.discoveryMs();
  }

  /** Returns the members that this node's gossip has declared dead and that are still on the member list. */
  declaredDead(): readonly NodeId[] {
    return this.#members?.dead().filter((node) => this.#parts.operatorOf(node)) ?? [];
  }

  /** A node that gossip has never seen is not `evicted`, because this node's member list may be behind. */
  standingOf(node: NodeId): Standing {
    const status = this.members().find((member) => member.node === node)?.status;
    if (status === 'alive' || status === 'suspect') return status;
    const isEvicted = this.#members?.dead().includes(node) && !this.#parts.operatorOf(node);
    return isEvicted ? 'evicted' : 'unreachable';
  }

  isConnected(): boolean {
    return this.#joined?.isConnected() ?? false;
  }

  isRefused(): boolean {
    return this.#joined?.isRefused() ?? false;
  }

  /** Connects to the other nodes. Fails with NATS_FAILED or PORT_UNAVAILABLE. */
  async join(): Promise<Result<void>> {
    const joined = await this.#cluster.join(this.#parts.system);
    if (!joined.ok) return joined;
    this.#joined = joined.value;
    return success(undefined);
  }

  /** Returns undefined before `join`, and in a simulation. */
  openFaultChannel(server: RequestServer): DatagramRequests | undefined {
    return this.#joined?.openFaultChannel?.(server);
  }

  /** Joins the gossip membership. From now on other nodes may delegate work to this one. */
  enter(): void {
    const { system, labels, logging, registry, activeRuns, onChange, threads, timers } =
      this.#parts;
    const { options } = this.#cluster;
    const { delegation } = this;
    this.#replicas = this.#cluster.monitorReplicas?.();
    // A simulated cluster has no ID, and keeps no such records.
    if (this.#cluster.id !== undefined)
      this.#presence = new Presence({
        labels,
        self: system.node,
        life: options.life,
        openState: () => this.#cluster.openState('runs', system.log),
        clock: system.clock,
        timers,
      });
    this.#members = startMembers({
      system,
      cluster: options,
      labels,
      logging,
      threads,
      timers,
      load: () => loadOf(activeRuns() + delegation.active()),
      skills: () => registry.digest(),
      state: this.#takesWork ? 'ready' : 'draining',
      onGone: delegation.memberGone,
      onChange: (member) => {
        this.#presence?.observe(member);
        if (member.status === 'left') this.#leftMs.set(member.node, system.clock.monotonicMs());
        else this.#leftMs.delete(member.node);
        onChange?.(member);
      },
    });
  }

  /** Sets the state that this node advertises to the others. */
  describe(state: 'ready' | 'draining'): void {
    this.#takesWork = state === 'ready';
    this.#members?.describe(state);
  }

  async status(): Promise<ClusterStatus> {
    const status = await clusterStatusOf(
      this.#cluster,
      this.#joined,
      this.#parts.group,
      this.#members,
    );
    const replication = (await this.#replicas?.report()) ?? null;
    return {
      ...status,
      replication,
      unreachable: this.dead(),
      justLeft: this.#justLeft(),
      delegation: await this.delegation.status(),
    };
  }

  #justLeft(): readonly NodeId[] {
    const sinceMs = this.#parts.system.clock.monotonicMs() - RESTART_MS;
    for (const [node, atMs] of this.#leftMs) if (atMs < sinceMs) this.#leftMs.delete(node);
    return [...this.#leftMs.keys()].filter((node) => this.#parts.operatorOf(node));
  }

  /** Announces that the node leaves, and closes the main thread's connections. */
  async leave(): Promise<void> {
    await Promise.all([this.#members?.close(), this.#presence?.leave()]);
    await this.#replicas?.close();
    await this.#joined?.close();
  }
}
