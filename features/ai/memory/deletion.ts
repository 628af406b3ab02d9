/** Deletes many entries of a collection. */
import type {
  MemoryBackend,
  MemoryCollection,
  StoredMemoryEntry,
} from '../../../contracts/index.ts';

/** Concurrent writes share a commit. */
const BATCH_SIZE = 500;

export async function deleteEntries(
  backend: MemoryBackend,
  collection: MemoryCollection,
  all: readonly StoredMemoryEntry[],
): Promise<void> {
  for (let at = 0; at < all.length; at += BATCH_SIZE)
    await Promise.all(
      all.slice(at, at + BATCH_SIZE).map(({ entry }) => backend.delete(collection, entry.id)),
    );
}
