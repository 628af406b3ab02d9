/**
 * Wires a node's runs to the partitions of its cluster. It is created before the node's engine, which
 * uses its journal, catalog and placement, and is attached to that engine afterwards.
 */

import {
  type AuditSink,
  type NodeLease,
  Partitions,
  runIdInPartition,
  type Standing,
} from '../../cluster/index.ts';
import {
  cleanupIntervalOf,
  failure,
  type Journal,
  type MeterBatch,
  type NodeId,
  newRunId,
  type Ports,
  type Result,
  type RunId,
  reasonOf,
  type SkeinError,
  skeinError,
  sleep,
  success,
  type TimerHandle,
  valueIn,
  within,
} from '../../contracts/index.ts';
import type { ActorRef, ActorSystem } from '../../kernel/index.ts';
import type { NodeApprovals } from '../engine/calls/approval-waits.ts';
import type { RunController } from '../engine/control/run-controller.ts';
import type { NodeRuns } from '../engine/node-runs.ts';
import type { DeployedCodeParts } from '../engine/start/deployed-code.ts';
import type { PrepareParts } from '../engine/start/prepare-run.ts';
import type { RunPlacement } from '../engine/start/run-placement.ts';
import type { RunEraser } from '../erasure/run-eraser.ts';
import { type KeepSettings, periodsOf } from '../history/retention.ts';
import type { RunIndex } from '../history/run-index.ts';
import { describeUsage, type StorageUsage, storageLevelOf } from '../history/storage-usage.ts';
import type { StoredTraces } from '../history/stored-traces.ts';
import type { CallNode, ToolMethods } from '../tools/peer-messages.ts';
import type { RuleDifference } from './access-rules.ts';
import { clusterApprovals } from './cluster-approvals.ts';
import { ClusterRules, type RuleSources } from './cluster-rules.ts';
import { ClusterRuns } from './cluster-runs.ts';
import { ClusterStorage, type StorageAccess } from './cluster-storage.ts';
import { CodeOffers, fetchCode } from './code-offers.ts';
import { ForwardedRuns } from './forwarded-run.ts';
import type { RunQuery } from './merge-results.ts';
import { PackageRetention } from './package-retention.ts';
import { PartitionedJournal } from './partitioned-journal.ts';
import { PeerCalls } from './peer-calls.ts';
import { peerMethods } from './peer-methods.ts';
import { RunCatalog } from './run-catalog.ts';
import { RunOwnership } from './run-ownership.ts';
import { OwnedRuns } from './run-request-server.ts';
import { RunRestorer } from './run-restorer.ts';
import { clusterUnavailable, RunRouter } from './run-router.ts';
import { type StartRun, startNearFiles } from './start-near-files.ts';
import { StoredRuns } from './stored-runs.ts';
import { Subscriptions } from './subscriptions.ts';

export interface PartitionedRunsParts {
  readonly system: ActorSystem;
  readonly ports: Ports & { readonly snapshotBytes?: number };
  readonly storage: StorageAccess;
  /** The node's own journal, and its index. */
  readonly local: Journal;
  readonly localIndex: RunIndex;
  readonly audit: AuditSink;
  /** Returns the data format that every node of the cluster can read. */
  readonly format: () => number;
  /** Without it, the catalog is kept in memory. */
  readonly catalogFile: string | undefined;
  /** Undefined for a temporary node, which deletes nothing. */
  readonly keep: KeepSettings | undefined;
  readonly state: () => NodeLease['state'];
  /** Returns the other nodes that may be running. */
  readonly others: () => readonly NodeId[];
  readonly standingOf: (node: NodeId) => Standing;
  /** Returns whether a node belongs to the same operator. */
  readonly isOwn: (node: NodeId) => boolean;
  readonly rules: RuleSources;
  /** Called about once a second while `isIsolated` is true. */
  readonly onIsolated: () => void;
  /** Called on the leader when another node has accepted a job. */
  readonly onJobStored: () => void;
}

/** The node's own engine. */
export interface LocalEngine {
  readonly runs: NodeRuns;
  readonly control: RunController;
  readonly eraser: RunEraser;
  /** Deletes the node's copies of the runs that have been erased. */
  readonly dropErased: () => Promise<Result<unknown>>;
  readonly prepare: PrepareParts;
  readonly traces: StoredTraces;
  readonly approvals: NodeApprovals;
  readonly approvalsRef: ActorRef;
  readonly tools: ToolMethods;
  /** Answers a query from this node's own data. */
  readonly query: (query: RunQuery) => Promise<Result<unknown>>;
  /** Called within seconds after the node has acquired one or more partitions. */
  readonly onAcquired: () => void;
}

/** A node's part in the partitions of its cluster. */
export interface PartitionStatus {
  /** The number of partitions in the cluster, or 0 while the node is not connected to them. */
  readonly count: number;
  /** The partitions that the node holds and keeps. */
  readonly owned: readonly number[];
  /** The number of partitions that each node holds, as far as this node knows. */
  readonly owners: Readonly<Record<string, number>>;
  /** The partitions that no node serves, including those that this node is still loading and those of an unreachable node. */
  readonly unowned: readonly number[];
  /** Whether the node has the summaries of the partitions that it would take over, which makes that fast. */
  readonly isPreloaded: boolean;
  /** The size of the storage for runs, or null while it is unknown. */
  readonly storage: StorageUsage | null;
  /** Whether the storage is too full for new runs. */
  readonly isFull: boolean;
  /** Why the node cannot reach the storage, or null if it can. */
  readonly outage: string | null;
}

interface Attached {
  readonly engine: LocalEngine;
  readonly calls: PeerCalls;
  readonly cluster: ClusterRuns;
  readonly rules: ClusterRules;
}

const CONNECT_RETRY_MS = 1_000;
/** How long startup waits for the node's share of the partitions. After that, it takes them while it works. */
const START_MS = 3_000;
const TICK_MS = 5_000;
/** New runs stay in one partition for a while, so that their writes share log records. */
const RUNS_PER_PARTITION = 32;

/** The runs of a node that belongs to a cluster. */
export class PartitionedRuns {
  readonly catalog: RunCatalog;
  readonly history: PartitionedJournal;
  readonly placement: RunPlacement;
  readonly #parts: PartitionedRunsParts;
  /** The partitions whose approvals this node is still loading, so that its list would be incomplete. */
  readonly #acquiring = new Set<number>();
  readonly #router: RunRouter;
  #attached: Attached | undefined;
  #storage: ClusterStorage | undefined;
  #partitions: Partitions | undefined;
  #restorer: RunRestorer | undefined;
  #stored: StoredRuns | undefined;
  #connectProblem: string | undefined;
  #timer: TimerHandle | undefined;
  #newRuns = 0;
  #isClosed = false;

  constructor(parts: PartitionedRunsParts) {
    const { system, ports, local, catalogFile, state } = parts;
    const partitions = (): Partitions | undefined => this.#partitions;
    this.#parts = parts;
    this.catalog = new RunCatalog({
      file: catalogFile,
      partitionOf: (run) => partitions()?.of(run) ?? 0,
      isHeld: (partition) => partitions()?.held(partition) !== undefined,
      timers: ports.timers,
      held: () =>
        partitions()
          ?.heldNumbers()
          .map((each) => [each, partitions()?.isStaying(each) === true]) ?? [],
      onReset: (reason) => {
        system.log.warn('run catalog failed; it is rebuilt in memory', { reason });
        partitions()?.reload();
      },
    });
    this.history = new PartitionedJournal({
      local,
      ports,
      node: system.node,
      format: parts.format,
      catalog: this.catalog,
      storage: () =>
        this.#storage ? success(this.#storage) : clusterUnavailable('the node is starting'),
      partitionOf: (run) => {
        const partition = partitions()?.of(run) ?? 0;
        const held = partitions()?.held(partition);
        return held ? success(held) : failure('PARTITION_MOVED', { partition });
      },
    });
    this.#router = new RunRouter({
      node: system.node,
      clock: ports.clock,
      timers: ports.timers,
      partitions,
      outage: () => this.outage(),
      isStopping: () => state() === 'stopping',
    });
    this.placement = {
      newRunId: (beside) => this.#newRunId(beside),
      start: (run, onEvent, left) => {
        const start: StartRun = (deliver) =>
          this.#attached?.cluster.start(run, deliver, left) ??
          Promise.resolve(clusterUnavailable('the node is starting'));
        return startNearFiles(run, start, onEvent, {
          node: system.node,
          partitions: partitions(),
          isOwn: parts.isOwn,
        });
      },
      isOwned: (run) => this.#partitions?.isStaying(this.#partitions.of(run)) === true,
      isHeld: (run) => this.#partitions?.held(this.#partitions.of(run)) !== undefined,
      mayResume: () => this.#partitions?.isSettled === true,
      hasSuccessor: () => this.#partitions?.hasSuccessor() === true,
    };
  }

  /** Serves the other nodes' requests with this node's engine, and returns access to the runs and approvals of the whole cluster. */
  attach(engine: LocalEngine): { readonly runs: ClusterRuns; readonly approvals: NodeApprovals } {
    const { system, ports, others, isOwn, rules: sources } = this.#parts;
    const { catalog, history } = this;
    const { runs, control, approvals, query } = engine;
    const router = this.#router;
    const owned = new OwnedRuns({
      eraser: engine.eraser,
      partitions: () => this.#partitions,
      catalog,
      history,
      runs,
      control,
      approvals,
      query,
    });
    const forwarded = new ForwardedRuns(history, engine.prepare);
    const offers = new CodeOffers(engine.prepare);
    const subscriptions = new Subscriptions(ports);
    const list: NodeApprovals['list'] = async (...scope) => {
      const [partition] = this.#acquiring;
      if (partition !== undefined) return failure('PARTITION_MOVED', { partition });
      return approvals.list(...scope);
    };
    const calls = new PeerCalls(
      system,
      peerMethods({
        owned,
        subscriptions,
        forwarded,
        offers,
        tools: engine.tools,
        approvals: { list, vote: (vote) => approvals.vote(vote) },
        query,
        isOwn,
        onJobStored: this.#parts.onJobStored,
        rules: sources.own,
      }),
    );
    const rules = new ClusterRules({
      node: system.node,
      calls,
      timers: ports.timers,
      sources,
      others,
    });
    const cluster = new ClusterRuns({
      system,
      router,
      calls,
      owned,
      forwarded,
      offers,
      rules,
      others,
      fullStorage: () => this.fullStorage(),
    });
    this.#attached = { engine, calls, cluster, rules };
    return {
      runs: cluster,
      approvals: clusterApprovals({ node: system.node, own: approvals, router, calls, others }),
    };
  }

  /** Joins the partitions. Settles when the node has its share, or after a timeout. `damage` is set if its journal has lost its tail. */
  async open(damage: SkeinError | undefined): Promise<void> {
    const { timers } = this.#parts.ports;
    const connecting = this.#connect(damage);
    let isLate = false;
    const ready = async (): Promise<void> => {
      const partitions = await connecting;
      while (partitions && !isLate && !(partitions.hasItsShare() && partitions.isSettled))
        await partitions.changed();
    };
    await within(timers, START_MS, ready());
    isLate = true;
  }

  /** Returns why the node cannot reach the cluster's storage, if it cannot. */
  outage(): string | undefined {
    return this.#partitions ? this.#partitions.outage() : this.#connectProblem;
  }

  /** Returns the usage in this node's partitions that the ledger may lack. */
  meterBatches(): readonly MeterBatch[] {
    const partitions = this.#partitions;
    return (
      partitions?.heldNumbers().flatMap((number) => partitions.held(number)?.meterBatch() ?? []) ??
      []
    );
  }

  status(): PartitionStatus {
    const partitions = this.#partitions;
    const { system, others } = this.#parts;
    const reachable = new Set(others());
    const owners: Record<string, number> = {};
    const unowned: number[] = [];
    for (let at = 0; partitions && at < partitions.count; at++) {
      const owner = partitions.ownerOf(at);
      const isServed = owner === system.node ? partitions.held(at) : owner && reachable.has(owner);
      if (owner && isServed) owners[owner] = (owners[owner] ?? 0) + 1;
      else unowned.push(at);
    }
    return {
      owners,
      unowned,
      isPreloaded: partitions?.isPreloaded() ?? false,
      count: this.#partitions?.count ?? 0,
      owned: this.#partitions?.assignedNumbers().toSorted((a, b) => a - b) ?? [],
      storage: this.#storage?.usage ?? null,
      isFull: this.isFull,
      outage: this.outage() ?? null,
    };
  }

  readonly callNode: CallNode = async (...call) =>
    this.#attached?.calls.call(...call) ?? clusterUnavailable('the node is starting');

  /** Returns the other nodes that may be running. */
  others(): readonly NodeId[] {
    return this.#parts.others();
  }

  readonly findOnNode: DeployedCodeParts['findOnNode'] = async (node, origin) =>
    this.#attached
      ? fetchCode(this.#attached.calls, node, origin)
      : clusterUnavailable('the node is starting');

  /** Describes how a node's policy differs from this one's, unless they are known to be equal. */
  async policyMismatch(node: NodeId): Promise<string | undefined> {
    return this.#attached ? this.#attached.rules.policyMismatch(node) : 'this node is starting';
  }

  /** Returns the access rules in which the nodes that answer within `timeoutMs` differ. */
  async differences(timeoutMs: number): Promise<readonly RuleDifference[]> {
    const isReachable = this.outage() === undefined;
    return (isReachable && (await this.#attached?.rules.differences(timeoutMs))) || [];
  }

  /** Returns the error for new work if the cluster's storage is too full for it. */
  fullStorage(): SkeinError | undefined {
    const usage = this.isFull ? this.#storage?.usage : undefined;
    return usage && skeinError('CLUSTER_STORAGE_FULL', { usage: describeUsage(usage) });
  }

  /** Returns the other running nodes, or undefined while they are not known. */
  runningNodes(): readonly NodeId[] | undefined {
    return this.#partitions?.runningNodes();
  }

  /** @throws SkeinException with CLUSTER_UNAVAILABLE until the node has connected to the partitions */
  get stored(): StoredRuns {
    return this.#stored ?? valueIn<never>(clusterUnavailable('the node is starting'));
  }

  /** Whether the cluster's storage is too full for new runs. */
  get isFull(): boolean {
    return this.#storage?.isFull === true;
  }

  /** Whether the node has given up its partitions, because it cannot reach most of the others. */
  get isIsolated(): boolean {
    return this.#partitions?.isIsolated === true;
  }

  /** Reacts to a change of the node's own state. */
  reconsider(): void {
    this.#partitions?.reconsider();
  }

  /**
   * Settles when other nodes have taken this node's partitions, or none is there to take them, and
   * the runs that this node has accepted have reached their owners.
   */
  async handedOver(): Promise<void> {
    await this.#partitions?.handedOver();
    await this.#attached?.cluster.started();
  }

  /** Gives up the partitions, so that other nodes can take them at once. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#restorer?.close();
    await this.#partitions?.close();
    await this.#storage?.close();
    this.catalog.close();
  }

  #newRunId(beside: RunId | undefined): RunId {
    const { random } = this.#parts.system;
    const partitions = this.#partitions;
    const own = partitions?.assignedNumbers() ?? [];
    const partition = beside
      ? partitions?.of(beside)
      : own[Math.floor(this.#newRuns++ / RUNS_PER_PARTITION) % own.length];
    return partitions && partition !== undefined
      ? runIdInPartition(random, partition, partitions.count)
      : newRunId(random);
  }

  async #connect(damage: SkeinError | undefined): Promise<Partitions | undefined> {
    const { system, ports, storage: access } = this.#parts;
    while (!this.#isClosed && this.#attached) {
      const opened = await ClusterStorage.open(access);
      if (opened.ok && !this.#isClosed) return this.#join(opened.value, this.#attached, damage);
      if (opened.ok) await opened.value.close();
      else {
        if (this.#connectProblem === undefined)
          system.log.warn("cannot open the cluster's storage; will retry", { error: opened.error });
        this.#connectProblem = opened.error.message;
        await sleep(ports.timers, CONNECT_RETRY_MS);
      }
    }
    return undefined;
  }

  #join(
    storage: ClusterStorage,
    { engine, calls }: Attached,
    damage: SkeinError | undefined,
  ): Partitions {
    const { system, ports, local, localIndex, state, standingOf, keep } = this.#parts;
    const { catalog, history } = this;
    const { log, node } = system;
    const { runs, traces, approvals, approvalsRef } = engine;
    const { clock, timers } = ports;
    const ownership = new RunOwnership({
      system,
      clock,
      partitions: () => partitions,
      catalog,
      history,
      runs,
      traces,
      approvals,
      approvalsRef,
    });
    /** What the next periodic check must attend to. */
    const due = { hasAcquired: false, hasReleased: false, hasLoss: false };
    const partitions: Partitions = new Partitions({
      node,
      count: storage.partitions,
      state: storage.state,
      logs: storage.logs,
      catalog,
      ports,
      log,
      audit: this.#parts.audit,
      snapshotBytes: ports.snapshotBytes,
      standingOf,
      own: () => ({ state: state(), isRestoring: restorer.isRestoring }),
      work: {
        acquired: (partition) => {
          history.values.distrustCluster();
          this.#acquiring.add(partition);
          void ownership.acquired(partition).finally(() => this.#acquiring.delete(partition));
          due.hasAcquired = true;
        },
        activityIn: (partition) => ownership.activityIn(partition),
        suspend: (partition) => ownership.suspend(partition),
        released: (partition) => {
          ownership.released(partition);
          due.hasReleased = true;
        },
        mayHaveLost: (which, what) => {
          history.values.distrustCluster();
          if (which === 'any')
            log.error('NATS has lost data; the nodes restore it from their journals', {
              missing: what,
            });
          due.hasLoss ||= which === 'any';
          restorer.request('recent');
        },
        settled: () => {
          runs.resume([]);
          void runs.wakeDue();
          void ownership.reconcileApprovals();
        },
      },
    });
    let identity: string | undefined;
    const inspect = async (): Promise<Result<string>> => {
      const reported = due.hasLoss ? await storage.reportLoss() : undefined;
      if (reported?.ok) due.hasLoss = false;
      return storage.inspect();
    };
    const retentionMs = Math.min(...Object.values(periodsOf(keep)));
    const restorer = new RunRestorer({
      local,
      index: localIndex,
      history,
      partitions,
      router: this.#router,
      calls,
      clock,
      timers,
      log,
      damage,
      retentionMs,
      storageIdentity: inspect,
      dropErased: engine.dropErased,
    });
    const packages = new PackageRetention({
      collector: storage.collector,
      partitions: storage.partitions,
      router: this.#router,
      calls,
      ports,
      log,
      everyMs: cleanupIntervalOf(retentionMs),
    });
    this.#stored = new StoredRuns({ partitions, packages, router: this.#router, calls, ports });
    const check = async (): Promise<void> => {
      // Only the owners of partitions are asked before a package is deleted.
      if (partitions.heldNumbers().length === 0) history.values.distrustCluster();
      const now = await inspect();
      if (!now.ok || this.#isClosed) return;
      if (identity !== undefined && identity !== now.value) {
        history.values.distrustCluster();
        partitions.verifyAll();
        restorer.request('recent');
      }
      identity = now.value;
      const hasMoved = due.hasAcquired || due.hasReleased;
      if (due.hasAcquired) {
        due.hasAcquired = false;
        engine.onAcquired();
      }
      if (due.hasReleased) {
        due.hasReleased = false;
        restorer.request('unfinished');
      }
      // A node that returns may have requests on its disk that were decided while it was away.
      if (hasMoved) await ownership.reconcileApprovals();
      ownership.evictOne();
      if (!keep || !partitions.isSettled || !partitions.isWritable()) return;
      await ownership.deleteExpired(periodsOf(keep), storageLevelOf(storage.usage) !== 'ok');
      if (partitions.held(0)) void packages.collect();
    };
    const tick = async (): Promise<void> => {
      await check().catch((thrown: unknown) =>
        log.warn('partition maintenance failed', { reason: reasonOf(thrown) }),
      );
      if (!this.#isClosed) this.#timer = timers.after(TICK_MS, () => void tick());
    };
    [this.#storage, this.#partitions, this.#restorer] = [storage, partitions, restorer];
    this.#newRuns = Math.floor(ports.random.next() * storage.partitions) * RUNS_PER_PARTITION;
    restorer.request('recent');
    partitions.onChange(() => partitions.isIsolated && this.#parts.onIsolated());
    partitions.start();
    void tick();
    return partitions;
  }
}
