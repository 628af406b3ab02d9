/**
 * Serves requests about the runs in this node's partitions, whichever node they come from. A request
 * for a partition that is not here, or not known to be current, fails with PARTITION_MOVED.
 */

import type { Partitions } from '../../cluster/index.ts';
import {
  failure,
  type JournalEvent,
  type Result,
  type RunId,
  SkeinException,
  type StructuredOutcome,
  skeinError,
  success,
  withDetails,
} from '../../contracts/index.ts';
import type { ApprovalView, Vote } from '../../sandbox/index.ts';
import type { NodeApprovals } from '../engine/calls/approval-waits.ts';
import type { RetryRun, RunControl } from '../engine/control/run-control.ts';
import type { RevokedAnswer, RunController } from '../engine/control/run-controller.ts';
import type { NodeRuns } from '../engine/node-runs.ts';
import type { NewRun } from '../engine/start/run-placement.ts';
import type { ErasureStep, RunEraser } from '../erasure/run-eraser.ts';
import { isTransient, type RunEvent } from '../history/events.ts';
import type { Delivered, Delivery } from '../requests/delivery.ts';
import { accessOf, type RunMethod } from '../requests/run-operations.ts';
import type { StreamPage, StreamPoll } from '../streams/stream-page.ts';
import { isHistoryOf, packageKeyOf } from './catalog-row.ts';
import type { RunQuery } from './merge-results.ts';
import type { PartitionedJournal } from './partitioned-journal.ts';
import type { RunCatalog } from './run-catalog.ts';
import { clusterUnavailable, type PartialAnswer } from './run-router.ts';

/** A control operation on one run. Its first argument is the run ID. Only nodes send `invite`. */
export type ControlOperation = RunMethod | 'invite';

/** Returns whether an operation moves a run to the deployed code. */
export const takesNewCode = (operation: ControlOperation, [how]: readonly unknown[]): boolean =>
  operation === 'upgrade' ||
  (operation === 'retry' && (how as RetryRun | undefined)?.skills === true);

/** How far a node's copy of a run reaches: its number of events, or for a finished run its last change. */
export type CopyExtent = {
  readonly run: RunId;
  readonly length?: number;
  readonly changedAtMs?: number;
  /** Set if retention may have deleted the run. It is then not restored if the partition has none of it. */
  readonly mayBeDeleted?: boolean;
};

/** A node's copy of a run, with the JSON texts of its values by hash. */
export interface RunCopy {
  readonly run: RunId;
  readonly events: readonly JournalEvent[];
  readonly values: Readonly<Record<string, string>>;
  readonly spans: readonly JournalEvent[];
}

export interface OwnedRunsParts {
  readonly partitions: () => Partitions | undefined;
  readonly catalog: RunCatalog;
  readonly history: PartitionedJournal;
  readonly runs: NodeRuns;
  readonly eraser: RunEraser;
  readonly control: RunControl & Pick<RunController, 'revoke' | 'invite' | 'deliver'>;
  readonly approvals: NodeApprovals;
  /** Answers a query from this node's own data. */
  readonly query: (query: RunQuery) => Promise<Result<unknown>>;
}

/**
 * A `read` may be stale during an outage. A `write` of a run that is certainly new, or of a restored
 * one, need not wait until all nodes have restored lost writes. Every other `change` does.
 */
type Access = 'read' | 'write' | 'change';
type OnEvent = (event: RunEvent) => void;

/** The failure of a request on which this node has certainly not acted. */
const notServed = (partition: number): Result<never> =>
  withDetails(skeinError('PARTITION_MOVED', { partition }), { mayHaveHappened: false });

/** How many histories of a partition are read to find out which packages they use. */
const HISTORIES_MAX = 200;
export const EARLIER_RUNS = 'too many runs of an earlier release are still retained';

export class OwnedRuns {
  readonly #parts: OwnedRunsParts;

  constructor(parts: OwnedRunsParts) {
    this.#parts = parts;
  }

  /** Starts a run. `isRepeat` is set if an earlier try of the same request may have started it. */
  start(
    run: NewRun,
    isRepeat: boolean,
    onEvent: OnEvent,
    left: AbortSignal,
  ): Promise<Result<StructuredOutcome>> {
    const { runs, catalog, control } = this.#parts;
    const { runId, correlationId } = run.definition;
    return this.#guard(
      runId,
      run.hasChosenId || isRepeat ? 'change' : 'write',
      async (partitions) => {
        const existing = catalog.row(runId);
        if (isRepeat && existing?.correlation === correlationId)
          return control.follow(runId, onEvent, left);
        // An earlier try may still be writing its first event. The caller retries until the catalog can tell.
        if (isRepeat && !existing && runs.handles.get(runId))
          return failure('PARTITION_MOVED', { partition: partitions.of(runId) });
        if (existing || runs.handles.get(runId))
          return failure('RUN_CONFLICT', { runId, state: 'begun', wish: 'begin' });
        if (runs.hasFault) return notServed(partitions.of(runId));
        if (partitions.isStaying(partitions.of(runId))) return runs.start(run, onEvent, left);
        // The partition's next owner executes the run.
        const recorded = await runs.record(run);
        return recorded.ok ? control.follow(runId, onEvent, left) : recorded;
      },
    );
  }

  /** Follows a run, leaving out the first `delivered` events of its history. */
  follow(
    run: RunId,
    delivered: number,
    onEvent: OnEvent,
    left: AbortSignal,
  ): Promise<Result<StructuredOutcome>> {
    let at = 0;
    const deliver = (event: RunEvent): void => {
      if (isTransient(event) || ++at > delivered) onEvent(event);
    };
    return this.#guard(run, 'read', () => this.#parts.control.follow(run, deliver, left));
  }

  readStream(poll: StreamPoll & { readonly run: RunId }): Promise<Result<StreamPage>> {
    return this.#guard(poll.run, 'read', () => this.#parts.runs.streams.read(poll));
  }

  steer(
    operation: ControlOperation,
    run: RunId,
    args: readonly unknown[],
  ): Promise<Result<unknown>> {
    const steer = this.#parts.control[operation] as (
      ...args: readonly unknown[]
    ) => Promise<Result<unknown>>;
    return this.#guard(run, accessOf(operation) === 'read' ? 'read' : 'change', () =>
      steer(run, ...args),
    );
  }

  deliver(delivery: Delivery): Promise<Result<Delivered>> {
    return this.#guard(delivery.run, 'change', () => this.#parts.control.deliver(delivery));
  }

  /** Fails a run that used a wrong result. */
  revoke(run: RunId, answer: RevokedAnswer): Promise<Result<void>> {
    return this.#guard(run, 'change', () => this.#parts.control.revoke(answer));
  }

  /** Votes on an approval of a run, and waits until the run's history has the vote. */
  vote(run: RunId, vote: Vote): Promise<Result<ApprovalView>> {
    const { approvals, runs } = this.#parts;
    return this.#guard(run, 'change', async () => {
      await runs.approvals.restore(run);
      const voted = await approvals.vote(vote);
      const recorded = voted.ok ? await runs.approvals.recorded(vote.approval) : voted;
      return recorded.ok ? voted : recorded;
    });
  }

  /** Answers a query about one run. */
  query(run: RunId, query: RunQuery): Promise<Result<unknown>> {
    return this.#guard(run, 'read', () => this.#parts.query(query));
  }

  /** Answers a query about all runs of this node's partitions. */
  async queryAll(query: RunQuery): Promise<Result<PartialAnswer<unknown>>> {
    const held = (): readonly number[] => this.#parts.partitions()?.heldNumbers() ?? [];
    const before = held();
    const answer = await this.#covering(() => this.#parts.query(query));
    if (!answer.ok) return answer;
    // A long query yields to other work, so a partition may leave before all of it has been read.
    const after = held();
    const covered = answer.value.partitions.filter((each) => after.includes(each));
    // Totals cannot be deduplicated, so they must not include a partition that another node answers for.
    const extra = [...before, ...after].find((each) => !covered.includes(each));
    if (query.kind === 'run-statistics' && extra !== undefined)
      return failure('PARTITION_MOVED', { partition: extra });
    return success({ ...answer.value, partitions: covered });
  }

  /** Finds a run by its correlation ID. */
  locate(correlationId: string): Promise<Result<PartialAnswer<RunId | null>>> {
    return this.#covering(async () => {
      const found = await this.#parts.catalog.find(correlationId);
      return found.ok ? success(found.value?.runId ?? null) : found;
    });
  }

  /** Returns the keys of the packages that the partition of `key` uses, or that this node may be about to use. */
  packages(key: RunId): Promise<Result<readonly string[]>> {
    const { catalog, history } = this.#parts;
    return this.#guard(key, 'change', async (partitions) => {
      const hashes = [...history.values.takeRecentPackages()];
      const found = await catalog.packagesOf(partitions.of(key), HISTORIES_MAX + 1);
      if (!found.ok) return found;
      const { keys, unknown } = found.value;
      if (unknown.length > HISTORIES_MAX) return clusterUnavailable(EARLIER_RUNS);
      for (const run of unknown) {
        const used = await history.packagesOf(run);
        if (!used.ok) return used;
        hashes.push(...used.value);
      }
      return success([...new Set([...keys, ...hashes.map(packageKeyOf)])]);
    });
  }

  erase(step: ErasureStep): Promise<Result<boolean>> {
    return this.#guard(step.run.runId, 'change', () => this.#parts.eraser.erase(step));
  }

  /** Removes the deleted runs of the partition of `key` from the cluster's storage. */
  purge(key: RunId): Promise<Result<void>> {
    return this.#guard(key, 'change', async (partitions) => {
      const isPurged = await partitions.held(partitions.of(key))?.purge();
      return isPurged ? success(undefined) : clusterUnavailable('a snapshot has failed');
    });
  }

  /** Returns the size of a tenant's runs in the partition of `key`. */
  storedBytes(key: RunId, tenant: string): Promise<Result<number>> {
    return this.#guard(key, 'read', (partitions) =>
      this.#parts.catalog.bytesOf(partitions.of(key), tenant),
    );
  }

  /** Returns the runs of which another node's copy has more than the partition. They must all be in one partition. */
  async lacking(copies: readonly CopyExtent[]): Promise<Result<readonly RunId[]>> {
    const [first] = copies;
    if (!first) return success([]);
    const isAhead = ({ run, length = 0, changedAtMs = 0, mayBeDeleted }: CopyExtent): boolean => {
      const row = this.#parts.catalog.row(run);
      if (!row) return !mayBeDeleted;
      return (
        length > row.length ||
        changedAtMs > row.changed ||
        (length === 0 && row.elapsed === null && changedAtMs === row.changed)
      );
    };
    return this.#guard(first.run, 'write', async () => {
      const runs: RunId[] = [];
      for (const copy of copies) {
        const lacks = isAhead(copy) ? success(true) : await this.#parts.history.hasGap(copy.run);
        if (!lacks.ok) return lacks;
        if (lacks.value) runs.push(copy.run);
      }
      return success(runs);
    });
  }

  /** Adds to the partition what a node's copy of a run has beyond it, and returns whether there was anything. */
  async restore({ run, events, values, spans }: RunCopy): Promise<Result<boolean>> {
    const { history, catalog, runs } = this.#parts;
    if (!isHistoryOf(run, events))
      return failure('ARGUMENT_INVALID', {
        argument: 'copy of a run',
        found: 'malformed events',
        expected: `the event history of ${run}`,
      });
    return this.#guard(run, 'write', async (partitions) => {
      const isNew = catalog.row(run) === undefined;
      const restored = await history.restore(run, events, async (hash) => success(values[hash]));
      if (!restored.ok || !restored.value) return restored;
      if (isNew && spans.length > 0) await history.addSpans(run, spans);
      const { state, wake = null, approvals } = catalog.row(run) ?? {};
      if (approvals && state !== 'succeeded' && state !== 'failed')
        await runs.approvals.restore(run);
      // Attached callers have missed the restored events, which may include the outcome. This error makes them follow the run again.
      const waiting = runs.handles.get(run);
      const moved = skeinError('PARTITION_MOVED', { partition: partitions.of(run) });
      if (waiting && !waiting.ref) runs.handles.reject(waiting, new SkeinException(moved));
      if (state === 'running' || state === 'paused') runs.resume([run]);
      runs.wakeBy(wake);
      return restored;
    });
  }

  async #covering<T>(answer: () => Promise<Result<T>>): Promise<Result<PartialAnswer<T>>> {
    const partitions = this.#parts.partitions();
    const isStaleAllowed = partitions?.outage() !== undefined;
    const covered = partitions
      ?.heldNumbers()
      .filter((each) => isStaleAllowed || (partitions.isCurrent(each) && partitions.isSettled));
    const found = await answer();
    return found.ok ? success({ partitions: covered ?? [], value: found.value }) : found;
  }

  async #guard<T>(
    run: RunId,
    access: Access,
    act: (partitions: Partitions) => Promise<Result<T>>,
  ): Promise<Result<T>> {
    const partitions = this.#parts.partitions();
    const partition = partitions?.of(run) ?? 0;
    const moved = (): Result<never> => failure('PARTITION_MOVED', { partition });
    const held = partitions?.held(partition);
    if (!partitions || !held) return notServed(partition);
    const isCurrent = partitions.isCurrent(partition);
    const { isSettled } = partitions;
    const isAllowed =
      access === 'read'
        ? isCurrent || partitions.outage() !== undefined
        : isCurrent && partitions.isWritable() && (access === 'write' || isSettled);
    if (!isAllowed) return notServed(partition);
    const result = await act(partitions);
    if (result.ok) return result;
    const { code } = result.error;
    // Only an owner that is sure of its partition may say that a run does not exist.
    if (code === 'RUN_NOT_FOUND' && !(held.isOpen && isCurrent && isSettled)) return moved();
    const isLeaving = !held.isOpen || !partitions.isStaying(partition);
    // A node whose disk has failed is about to hand its partitions over.
    if (code === 'JOURNAL_UNAVAILABLE' && access === 'read' && partitions.hasSuccessor())
      return moved();
    return code === 'RUN_INTERRUPTED' && isLeaving ? moved() : result;
  }
}
