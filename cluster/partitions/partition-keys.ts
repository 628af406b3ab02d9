/** Maps keys to partitions. The mapping is part of the stored format and must never change. */
import { newRunId, partitionOf, type Random, type RunId } from '../../contracts/index.ts';

export { partitionOf };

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
