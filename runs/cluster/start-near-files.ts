/**
 * Starts a run that reads this node's files. Only the owner of its partition may execute it, and an
 * owner in another group cannot read them, so the partition comes here first. The run then pins it.
 */
import type { Partitions } from '../../cluster/index.ts';
import type { NodeId, Result, StructuredOutcome } from '../../contracts/index.ts';
import { readsNodeFiles } from '../engine/start/prepare-run.ts';
import type { NewRun } from '../engine/start/run-placement.ts';
import type { RunEvent } from '../history/events.ts';
import { clusterUnavailable } from './run-router.ts';

type OnEvent = (event: RunEvent) => void;
export type StartRun = (onEvent: OnEvent) => Promise<Result<StructuredOutcome>>;

export interface NearFilesParts {
  readonly node: NodeId;
  readonly partitions: Partitions | undefined;
  /** Returns whether a node belongs to this node's group. */
  readonly isOwn: (node: NodeId) => boolean;
}

/** Longer than an owner waits for a busy partition to become idle. */
const BORROW_MS = 15_000;

/** Calls `start`, at once for any other run. Fails with CLUSTER_UNAVAILABLE if the partition does not come. */
export function startNearFiles(
  { definition }: NewRun,
  start: StartRun,
  onEvent: OnEvent,
  { node, partitions, isOwn }: NearFilesParts,
): Promise<Result<StructuredOutcome>> {
  if (!partitions || !readsNodeFiles(definition) || !partitions.isReady) return start(onEvent);
  const partition = partitions.of(definition.runId);
  const owner = partitions.ownerOf(partition);
  const isNear =
    owner === node
      ? partitions.assignedNumbers().includes(partition)
      : owner !== undefined && isOwn(owner);
  return isNear ? start(onEvent) : startHere(partitions, partition, start, onEvent);
}

async function startHere(
  partitions: Partitions,
  partition: number,
  start: StartRun,
  onEvent: OnEvent,
): Promise<Result<StructuredOutcome>> {
  const { isHeld, release } = partitions.borrow(partition, BORROW_MS);
  try {
    if (!(await isHeld))
      return clusterUnavailable(
        `the run reads this node's files, and partition ${partition} did not move here in time`,
      );
    return await start((event) => {
      release();
      onEvent(event);
    });
  } finally {
    release();
  }
}
