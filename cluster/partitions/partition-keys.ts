/** Maps keys to partitions. The mapping is part of the stored format and must never change. */
import { newRunId, type Random, type RunId } from '../../contracts/index.ts';

/** Returns the partition of a key, from 0 to `count - 1`: FNV-1a with the MurmurHash3 finaliser. */
export function partitionOf(key: string, count: number): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return ((hash ^ (hash >>> 16)) >>> 0) % count;
}

/** Generates a run ID that belongs to a given partition. */
export function runIdInPartition(random: Random, partition: number, count: number): RunId {
  for (;;) {
    const stem = newRunId(random).slice(0, -2);
    for (let last = 0; last < 256; last++) {
      const id = stem + last.toString(16).padStart(2, '0');
      if (partitionOf(id, count) === partition) return id as RunId;
    }
  }
}
