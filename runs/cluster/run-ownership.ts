/** What happens to runs when their partition arrives on a node or leaves it, and their retention while it is there. */
import type { Partitions } from '../../cluster/index.ts';
import { type Clock, cleanupIntervalOf, isRunId, type RunId } from '../../contracts/index.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../kernel/index.ts';
import type { approvalActor } from '../../sandbox/index.ts';
import { type NodeApprovals, runOf } from '../engine/calls/approval-waits.ts';
import type { NodeRuns } from '../engine/node-runs.ts';
import { runStream } from '../history/run-log.ts';
import type { RetentionPeriods } from '../history/run-table.ts';
import type { StoredTraces } from '../history/stored-traces.ts';
import type { PartitionedJournal } from './partitioned-journal.ts';
import type { RunCatalog } from './run-catalog.ts';

export interface RunOwnershipParts {
  readonly system: ActorSystem;
  readonly clock: Clock;
  readonly partitions: () => Partitions;
  readonly catalog: RunCatalog;
  readonly history: PartitionedJournal;
  readonly runs: NodeRuns;
  readonly traces: StoredTraces;
  readonly approvals: NodeApprovals;
  /** The approval actor. */
  readonly approvalsRef: ActorRef;
}

const DELETED_AT_ONCE = 500;
/** The catalog keeps the rows of a released partition this long, because it may come back after a restart of another node. */
const CACHED_MS = 600_000;

export class RunOwnership {
  readonly #parts: RunOwnershipParts;
  /** When this node last needed the rows of each partition. */
  readonly #heldAtMs = new Map<number, number>();

  constructor(parts: RunOwnershipParts) {
    this.#parts = parts;
  }

  /** Resumes the partition's running runs, and makes its waiting approvals known here. Suspended runs cost nothing until they are due. */
  async acquired(partition: number): Promise<void> {
    const { catalog, history, runs, system } = this.#parts;
    const found = await catalog.toResume(partition);
    const open = found.ok ? found.value : [];
    const running = open.flatMap(({ run, state }) => (state === 'running' ? run : []));
    if (running.length > 0)
      system.log.info('resuming the runs of a partition', { partition, runs: running.length });
    runs.resume(running);
    // This node may have a tool that the previous owner lacked, and must queue the calls that wait for a replica.
    runs.resume(open.flatMap(({ run, state, code }) => (state === 'paused' || code ? run : [])));
    void runs.wakeDue();
    for (const { run, approvals } of open) if (approvals) await runs.approvals.restore(run);
    // A workspace is kept only while the node's own journal has its run. Reading the run caches it there.
    const pinned = await catalog.pinnedTo(system.node, partition);
    for (const run of pinned.ok ? pinned.value : [])
      await history.journal.read(runStream(run), { limit: 1 });
  }

  async activityIn(partition: number): Promise<'idle' | 'active' | 'pinned'> {
    const { catalog, runs, system } = this.#parts;
    const pinned = await catalog.pinnedTo(system.node, partition);
    if (pinned.ok && pinned.value.length > 0) return 'pinned';
    if (runs.longTools.hasAny(this.#isIn(partition))) return 'pinned';
    return runs.isActive(this.#isIn(partition)) ? 'active' : 'idle';
  }

  async suspend(partition: number): Promise<void> {
    await this.#parts.runs.suspend(this.#isIn(partition));
    await this.#parts.traces.settle();
  }

  released(partition: number): void {
    this.#parts.runs.abandon(this.#isIn(partition));
  }

  /** Drops the open approvals of runs that other nodes own, and catches up on what happened to the others meanwhile. */
  async reconcileApprovals(): Promise<void> {
    const { system, approvals, approvalsRef, runs } = this.#parts;
    const partitions = this.#parts.partitions();
    const known = await approvals.list();
    for (const approval of known.ok ? known.value : []) {
      const runId = runOf(approval);
      if (!isRunId(runId) || (approval.state !== 'waiting' && approval.state !== 'approved'))
        continue;
      const partition = partitions.of(runId);
      const owner = partitions.ownerOf(partition);
      if (partitions.held(partition)) await runs.approvals.restore(runId);
      else if (owner !== undefined && owner !== system.node)
        system.tell(approvalsRef as RefOf<typeof approvalActor>, 'moved', {
          correlationId: approval.correlationId,
          runId,
        });
    }
  }

  /** Deletes the expired runs of this node's partitions from the cluster. Only a snapshot frees their space, so one is taken at once if `isShortOfSpace`. */
  async deleteExpired(periods: RetentionPeriods, isShortOfSpace: boolean): Promise<void> {
    const { catalog, history, clock, system } = this.#parts;
    const partitions = this.#parts.partitions();
    const changed = new Set<number>();
    let deleted = 0;
    for (let isMore = true; isMore;) {
      const found = await catalog.expired(periods, clock.wallMs(), DELETED_AT_ONCE);
      const results = await Promise.all(
        (found.ok ? found.value : []).map(({ runId }) => history.deleteFinished(runId)),
      );
      for (const { runId } of found.ok ? found.value : []) changed.add(partitions.of(runId));
      deleted += results.filter(({ ok }) => ok).length;
      isMore = results.length > 0 && results.every(({ ok }) => ok);
    }
    if (deleted > 0) system.log.info('finished runs deleted from the cluster', { runs: deleted });
    const delayMs = cleanupIntervalOf(Math.min(periods.succeededMs, periods.failedMs));
    for (const partition of changed) partitions.held(partition)?.snapshotWithin(delayMs);
    // Each snapshot needs free space until it is committed, so they are taken one at a time.
    if (isShortOfSpace)
      for (const partition of changed) await partitions.held(partition)?.snapshot();
  }

  /** Removes from the catalog one partition that this node has not needed for a long time. */
  evictOne(): void {
    const { catalog, clock } = this.#parts;
    const partitions = this.#parts.partitions();
    const nowMs = clock.monotonicMs();
    let hasEvicted = false;
    for (let partition = 0; partition < partitions.count; partition++) {
      const heldAtMs = this.#heldAtMs.get(partition);
      if (heldAtMs === undefined || partitions.isCatalogued(partition))
        this.#heldAtMs.set(partition, nowMs);
      else if (!hasEvicted && nowMs - heldAtMs > CACHED_MS) {
        catalog.retain(partition, []);
        this.#heldAtMs.set(partition, Number.POSITIVE_INFINITY);
        hasEvicted = true;
      }
    }
  }

  #isIn(partition: number): (runId: RunId) => boolean {
    const partitions = this.#parts.partitions();
    return (runId) => partitions.of(runId) === partition;
  }
}
