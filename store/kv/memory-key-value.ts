/** The in-memory key-value store, for tests, the simulator and nodes without a data directory. */
import {
  type Clock,
  failure,
  type KeyValue,
  type KeyValueSpaces,
  type Result,
  success,
} from '../../contracts/index.ts';
import {
  acceptKey,
  acceptList,
  acceptPut,
  afterPurge,
  decideDelete,
  decidePut,
  isExpired,
  isFull,
  type KeyWrite,
  mustPurge,
  NEW_SPACE,
  type SpaceCounters,
  type StoredEntry,
  tenantOfSpace,
  textAt,
} from './key-value-rules.ts';

interface Space {
  counters: SpaceCounters;
  readonly entries: Map<string, StoredEntry>;
}

/** Creates a key-value store that is lost when the process exits. */
export function memoryKeyValue({ wallMs }: Pick<Clock, 'wallMs'>): KeyValue {
  const spaces = new Map<string, Space>();
  let closed = false;
  const unavailable = (): Result<never> =>
    failure('JOURNAL_UNAVAILABLE', { reason: 'the key-value store is closed' });

  const store = (name: string, key: string, { entry, counters }: KeyWrite): void => {
    const space = spaces.getOrInsertComputed(name, () => ({
      counters,
      entries: new Map<string, StoredEntry>(),
    }));
    space.entries.set(key, entry);
    space.counters = mustPurge(counters)
      ? afterPurge(counters, purgeTombstones(space.entries))
      : counters;
  };

  /** Evicts the expired keys of a full space. */
  const evictExpired = (name: string): void => {
    const space = spaces.get(name);
    if (!space || !isFull(space.counters)) return;
    for (const [key, entry] of space.entries) {
      const write = isExpired(wallMs(), entry) && decideDelete(entry, space.counters);
      if (write) store(name, key, write);
    }
  };

  return {
    get: async (space, key) => {
      if (closed) return unavailable();
      const accepted = acceptKey({ space, key });
      if (!accepted.ok) return accepted;
      const entry = spaces.get(space)?.entries.get(key);
      const text = textAt(wallMs(), entry);
      const revision = entry?.revision ?? 0;
      return success(text === undefined ? undefined : { value: JSON.parse(text), revision });
    },
    put: async (space, key, value, options) => {
      if (closed) return unavailable();
      const text = acceptPut({ space, key }, value, options);
      if (!text.ok) return text;
      evictExpired(space);
      const existing = spaces.get(space);
      const counters = existing?.counters ?? NEW_SPACE;
      const state = { entry: existing?.entries.get(key), counters, nowMs: wallMs() };
      const write = decidePut({ space, key }, text.value, state, options);
      if (!write.ok) return write;
      store(space, key, write.value);
      return success({ revision: write.value.entry.revision });
    },
    delete: async (space, key) => {
      if (closed) return unavailable();
      const accepted = acceptKey({ space, key });
      if (!accepted.ok) return accepted;
      const existing = spaces.get(space);
      const entry = existing?.entries.get(key);
      const existed = textAt(wallMs(), entry) !== undefined;
      const write = existing && decideDelete(entry, existing.counters);
      if (write) store(space, key, write);
      return success(existed);
    },
    list: async (space, options) => {
      if (closed) return unavailable();
      const accepted = acceptList(space, options);
      if (!accepted.ok) return accepted;
      const { prefix, limit } = accepted.value;
      const nowMs = wallMs();
      const entries = [...(spaces.get(space)?.entries ?? [])]
        .filter(([key, entry]) => textAt(nowMs, entry) !== undefined && key.startsWith(prefix))
        .sort(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
        .slice(0, limit);
      return success(entries.map(([key, { text = 'null' }]) => ({ key, value: JSON.parse(text) })));
    },
    spaces: spacesIn(spaces, wallMs),
    close: async () => {
      closed = true;
    },
  };
}

/** Removes the tombstones and returns their highest revision. */
function purgeTombstones(entries: Map<string, StoredEntry>): number {
  let revisionMax = 0;
  for (const [key, { text, revision }] of entries) {
    if (text !== undefined) continue;
    revisionMax = Math.max(revisionMax, revision);
    entries.delete(key);
  }
  return revisionMax;
}

const spacesIn = (spaces: Map<string, Space>, wallMs: () => number): KeyValueSpaces => ({
  ofTenant: async (tenant) =>
    success([...spaces.keys()].filter((space) => tenantOfSpace(space) === tenant)),
  bytesOf: async (space) => {
    let bytes = 0;
    for (const [key, entry] of spaces.get(space)?.entries ?? [])
      if (textAt(wallMs(), entry) !== undefined) bytes += Buffer.byteLength(key + entry.text);
    return success(bytes);
  },
  erase: async (space) => {
    const keys = spaces.get(space)?.counters.live ?? 0;
    spaces.delete(space);
    return success(keys);
  },
});
