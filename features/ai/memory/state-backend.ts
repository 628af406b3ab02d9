/**
 * The built-in memory backend. It stores entries and their vectors in a shared state: the cluster's,
 * a SQLite file, or the process's memory. Each node searches a local copy of the collections that it
 * is asked for, and watches for changes by other nodes.
 */
import {
  failure,
  type MemoryBackend,
  type MemoryCollection,
  type Result,
  type SharedState,
  type StateWrite,
  type Timers,
  valueIn,
  within,
} from '../../../contracts/index.ts';
import { type EntryRecord, prefixOf, recordOf } from './entry-record.ts';
import { MemoryCopy } from './memory-copy.ts';

/** The number of copies that a node keeps open. The least recently used one is closed first. */
const OPEN_MAX = 50;
/** A copy with more entries takes seconds to load, so it is closed only to keep within `ENTRIES_MAX`. */
const CLOSABLE_SIZE = 20_000;
/** The entries of all open copies. Each takes at least 1 kB of the heap. */
const ENTRIES_MAX = 750_000;
/** This is shorter than the timeout of a host call. Loading continues after it. */
const LOAD_TIMEOUT_MS = 20_000;

/** Its methods reject with a `SkeinException`. */
export class StateBackend implements MemoryBackend {
  readonly #openState: () => Promise<Result<SharedState>>;
  readonly #timers: Timers;
  readonly #copies = new Map<string, MemoryCopy>();
  #state: Promise<Result<SharedState>> | undefined;
  #isClosed = false;

  /** `openState` is called on first use, and again until it succeeds. */
  constructor(openState: () => Promise<Result<SharedState>>, timers: Timers) {
    this.#openState = openState;
    this.#timers = timers;
  }

  readonly put: MemoryBackend['put'] = (collection, entry, { vector, ifRevision }) =>
    this.#withCopy(collection, async (copy) =>
      revisionOf(await copy.put(recordOf(collection, entry, vector), ifRevision)),
    );

  readonly delete: MemoryBackend['delete'] = (collection, id, ifRevision) =>
    this.#withCopy(
      collection,
      async (copy) =>
        copy.index.get(id) !== undefined &&
        revisionOf(await copy.delete(id, ifRevision)) !== undefined,
    );

  readonly list: MemoryBackend['list'] = (collection, filter) =>
    this.#withCopy(collection, ({ index }) => index.list(filter));

  readonly count: MemoryBackend['count'] = (collection) =>
    this.#withCopy(collection, ({ index }) => index.size);

  readonly match: MemoryBackend['match'] = async (collection, text, filter) =>
    (await this.scoredMatch(collection, text, filter)).map(({ entry }) => entry);

  readonly scoredMatch: Required<MemoryBackend>['scoredMatch'] = (collection, text, filter) =>
    this.#withCopy(collection, ({ index }) => index.match(text, filter));

  readonly surrounding: Required<MemoryBackend>['surrounding'] = (collection, ids, distance) =>
    this.#withCopy(collection, ({ index }) => index.surrounding(ids, distance));

  readonly nearest: MemoryBackend['nearest'] = (collection, vector, filter) =>
    this.#withCopy(collection, ({ index }) => index.nearest(vector, filter));

  readonly sync = (collection: MemoryCollection): Promise<void> =>
    this.#withCopy(collection, async (copy) => {
      const synced = await within(this.#timers, LOAD_TIMEOUT_MS, copy.sync());
      valueIn(synced === 'late' ? LOADING : synced);
    });

  readonly collections: MemoryBackend['collections'] = async () => {
    const state = valueIn(await this.open());
    const keys = valueIn(await state.keys(''));
    const groups = Map.groupBy(keys, (key) => key.slice(0, key.indexOf('.')));
    const all: (MemoryCollection & { readonly entries: number })[] = [];
    for (const group of groups.values()) {
      const record = valueIn(await state.get(group[0] ?? ''))?.value as EntryRecord | undefined;
      if (!record) continue;
      const { tenant, agent, kind = 'facts' } = record;
      all.push({ tenant, agent, kind, entries: group.length });
    }
    return all;
  };

  /** Opens the shared state ahead of time. Otherwise the first call opens it. */
  async open(): Promise<Result<SharedState>> {
    if (this.#isClosed) return CLOSED;
    this.#state ??= this.#openState();
    const state = await this.#state;
    if (!state.ok) this.#state = undefined;
    return state;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const copy of this.#copies.values()) copy.close();
    this.#copies.clear();
    const state = await this.#state;
    if (state?.ok) await state.value.close();
  }

  /** Copies in use stay open, even beyond `OPEN_MAX`. */
  async #withCopy<T>(
    collection: MemoryCollection,
    work: (copy: MemoryCopy) => T | Promise<T>,
  ): Promise<T> {
    const state = valueIn(await this.open());
    if (this.#isClosed) return valueIn(CLOSED);
    const prefix = prefixOf(collection);
    const copy = this.#copies.get(prefix) ?? new MemoryCopy(state, prefix, this.#timers);
    // Reinserting keeps the map in least-recently-used order.
    this.#copies.delete(prefix);
    this.#copies.set(prefix, copy);
    copy.users++;
    try {
      if ((await within(this.#timers, LOAD_TIMEOUT_MS, copy.isReady)) === 'late')
        return valueIn(LOADING);
      return copy.isClosed ? valueIn(CLOSED) : await work(copy);
    } finally {
      copy.users--;
      this.#closeOldest();
    }
  }

  #closeOldest(): void {
    let entries = this.#copies.values().reduce((sum, { index }) => sum + index.size, 0);
    for (const [prefix, copy] of this.#copies) {
      const isTooLarge = entries > ENTRIES_MAX;
      if (this.#copies.size <= OPEN_MAX && !isTooLarge) return;
      if (copy.users > 0 || (copy.index.size > CLOSABLE_SIZE && !isTooLarge)) continue;
      entries -= copy.index.size;
      copy.close();
      this.#copies.delete(prefix);
    }
  }
}

/** Returns undefined if the write's condition did not hold. */
const revisionOf = (written: Result<StateWrite>): number | undefined =>
  !written.ok && written.error.code === 'JOURNAL_CONFLICT' ? undefined : valueIn(written).revision;

const memoryUnavailable = (reason: string): Result<never> =>
  failure('STATE_UNAVAILABLE', {
    operation: 'watch',
    key: 'memory',
    reason,
    mayHaveHappened: false,
  });
const CLOSED = memoryUnavailable('agent memory is closed');
const LOADING = memoryUnavailable('the memory is still loading; try again');
