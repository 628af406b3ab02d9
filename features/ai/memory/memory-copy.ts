/** A node's searchable copy of a collection, kept current by watching the shared state. */
import type {
  Result,
  SharedState,
  StateChange,
  StateWrite,
  Timers,
} from '../../../contracts/index.ts';
import { type EntryRecord, readRecord } from './entry-record.ts';
import { MemoryIndex } from './memory-index.ts';

type KeyChange = Extract<StateChange, { readonly key: string }>;

/**
 * The number of entries indexed before yielding to the event loop, which takes a few milliseconds.
 */
const BATCH_SIZE = 100;

/** No entry has this ID. Deleting it puts a marker into the stream of changes. */
const MARKER_ID = 'sync=marker';

export class MemoryCopy {
  users = 0;
  readonly #state: SharedState;
  readonly #prefix: string;
  readonly #timers: Timers;
  readonly #revisions = new Map<string, number>();
  readonly #stop: () => void;
  /** The revision of the last change that the watch has reported. */
  #watched = 0;
  /** The calls of `sync` that wait for the watch to report a revision. */
  readonly #syncing = new Set<{ readonly revision: number; readonly resolve: () => void }>();
  /**
   * The changes buffered during the initial load, in order. Undefined once the copy has caught up.
   */
  #backlog: KeyChange[] | undefined;
  #index = new MemoryIndex();
  #ready = Promise.withResolvers<void>();
  #isCurrent = false;
  isClosed = false;

  constructor(state: SharedState, prefix: string, timers: Timers) {
    this.#state = state;
    this.#prefix = prefix;
    this.#timers = timers;
    const watched = state.watch(prefix, (change) => this.#onChange(change));
    this.#stop = watched.ok ? watched.value : () => undefined;
  }

  get index(): MemoryIndex {
    return this.#index;
  }

  /** Resolves when the copy has caught up with the shared state. */
  get isReady(): Promise<void> {
    return this.#ready.promise;
  }

  /** Writes an entry: conditionally if `revision` is given, otherwise unconditionally. */
  async put(record: EntryRecord, revision?: number): Promise<Result<StateWrite>> {
    const key = this.#prefix + record.id;
    const written = await (revision === undefined
      ? this.#state.put(key, record)
      : this.#state.update(key, record, revision));
    if (written.ok) this.#onChange({ kind: 'entry', key, value: record, ...written.value });
    return written;
  }

  /** Deletes an entry: conditionally if `revision` is given, otherwise unconditionally. */
  async delete(id: string, revision?: number): Promise<Result<StateWrite>> {
    const key = this.#prefix + id;
    const deleted = await this.#state.delete(key, revision);
    if (deleted.ok) this.#onChange({ kind: 'deleted', key, ...deleted.value });
    return deleted;
  }

  /** Resolves when the copy has every write that was complete at the time of the call. */
  async sync(): Promise<Result<unknown>> {
    const key = this.#prefix + MARKER_ID;
    const index = this.#index;
    const marked = await this.#state.delete(key);
    // A full state refuses the marker, but must still let entries be deleted.
    if (!marked.ok) return this.#state.get(key);
    const { revision } = marked.value;
    const hasReloaded = this.#index !== index;
    if (this.#watched < revision && !hasReloaded && !this.isClosed)
      await new Promise<void>((resolve) => this.#syncing.add({ revision, resolve }));
    await this.isReady;
    return marked;
  }

  #endSyncs(upTo: number): void {
    for (const waiting of this.#syncing) {
      if (waiting.revision > upTo) continue;
      this.#syncing.delete(waiting);
      waiting.resolve();
    }
  }

  close(): void {
    this.isClosed = true;
    // Wakes the waiting callers, which then see that the copy is closed.
    this.#ready.resolve();
    this.#endSyncs(Infinity);
    this.#stop();
    this.#index.close();
  }

  #onChange(change: StateChange): void {
    if (this.isClosed) return;
    switch (change.kind) {
      case 'begin':
        this.#index.close();
        this.#index = new MemoryIndex();
        this.#revisions.clear();
        this.#watched = 0;
        this.#fallBehind();
        // The entries that follow are current, but need not include a marker.
        return this.#endSyncs(Infinity);
      case 'caught-up':
        return void this.#applyBacklog();
      case 'lost':
        return this.#fallBehind();
      default:
        if (this.#backlog) this.#backlog.push(change);
        else this.#apply(change);
        this.#watched = change.revision;
        this.#endSyncs(change.revision);
    }
  }

  /** Makes callers wait, including those that wait already. A new backlog ends the loading of the old one. */
  #fallBehind(): void {
    if (this.#isCurrent) this.#ready = Promise.withResolvers<void>();
    this.#isCurrent = false;
    this.#backlog = [];
  }

  async #applyBacklog(): Promise<void> {
    const backlog = this.#backlog ?? [];
    for (const [at, change] of backlog.entries()) {
      this.#apply(change);
      if (at % BATCH_SIZE < BATCH_SIZE - 1) continue;
      await new Promise<void>((resolve) => this.#timers.immediate(resolve));
      if (this.isClosed || this.#backlog !== backlog) return;
    }
    this.#backlog = undefined;
    this.#isCurrent = true;
    this.#ready.resolve();
  }

  #apply(change: KeyChange): void {
    const { key, revision } = change;
    // This node's own writes are applied before the watch reports them.
    if (revision <= (this.#revisions.get(key) ?? 0)) return;
    this.#revisions.set(key, revision);
    if (change.kind === 'deleted') return this.#index.delete(key.slice(this.#prefix.length));
    // The value is null if it was not written by a member.
    if (change.value === null) return;
    const { stored, vector } = readRecord(change.value as EntryRecord, revision);
    this.#index.put(stored, vector);
  }
}
