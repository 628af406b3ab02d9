/** Caches what the ranking derives from an entry's text, because most searches see the same entries again. */
import type { MemoryEntry } from '../../../contracts/index.ts';

/** A cache starts afresh at this size, which bounds its memory. */
const ENTRIES_MAX = 5_000;

/** `derive` must depend on nothing but the entry. A deleted entry leaves nothing in the cache. */
export function perEntry<T>(derive: (entry: MemoryEntry) => T): (entry: MemoryEntry) => T {
  let cache = new WeakMap<MemoryEntry, T>();
  let size = 0;
  return (entry) => {
    const known = cache.get(entry);
    if (known !== undefined || cache.has(entry)) return known as T;
    if (++size > ENTRIES_MAX) [cache, size] = [new WeakMap(), 1];
    const derived = derive(entry);
    cache.set(entry, derived);
    return derived;
  };
}
