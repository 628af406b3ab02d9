/** Measures and erases all memories and indexes of a tenant, in any backend. */
import {
  CALLER_EMBEDDER,
  type MemoryBackend,
  RequestCoalescer,
  type StoredMemoryEntry,
  type Timers,
} from '../../../contracts/index.ts';
import type { NodeHooks } from '../../../runtime/index.ts';
import { deleteEntries } from './deletion.ts';

const sizeOf = ({ entry, embedder, dimensions = 0 }: StoredMemoryEntry): number =>
  Buffer.byteLength(JSON.stringify(entry)) +
  dimensions * (embedder === CALLER_EMBEDDER ? Float32Array.BYTES_PER_ELEMENT : 1);

export function tenantMemories(
  backends: () => Promise<readonly MemoryBackend[]>,
  timers: Timers,
): NodeHooks['tenantMemories'] {
  const listings = new RequestCoalescer(timers);
  const collectionsOf = async (wanted: string) => {
    const all = await listings.ask('all', async () => {
      const lists = (await backends()).map(async (backend) =>
        (await backend.collections()).map(({ tenant, agent, kind }) => ({
          backend,
          collection: { tenant, agent, kind },
        })),
      );
      return (await Promise.all(lists)).flat();
    });
    return all.filter(({ collection }) => collection.tenant === wanted);
  };
  return {
    bytesOf: async (tenant) => {
      let bytes = 0;
      for (const { backend, collection } of await collectionsOf(tenant))
        for (const stored of await backend.list(collection, {})) bytes += sizeOf(stored);
      return bytes;
    },
    async *erase(tenant) {
      for (const { backend, collection } of await collectionsOf(tenant)) {
        await backend.sync?.(collection);
        const entries = await backend.list(collection, {});
        await deleteEntries(backend, collection, entries);
        yield entries.length;
      }
    },
  };
}
