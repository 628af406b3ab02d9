import { hash } from 'node:crypto';
import { partitionOf } from '../../../cluster/index.ts';
import type { RunId } from '../../../contracts/index.ts';

/** A multiple of the number of partitions. */
const PLACES = 256;

/** Derives a run ID in the partition of another from a text. */
export function runIdBeside(other: RunId, seed: string): RunId {
  const place = partitionOf(other, PLACES);
  for (let tries = 0; ; tries++) {
    const id = `run-${hash('sha256', `${seed} ${tries}`).slice(0, 16)}`;
    if (partitionOf(id, PLACES) === place) return id as RunId;
  }
}
