/** A node's searchable copy of an agent's facts, kept current by watching the shared state. */
import {
  failure,
  type Result,
  type SharedState,
  type StateChange,
  type StateWrite,
  type Timers,
} from '../../../contracts/index.ts';
import type { Fact } from '../../../runtime/index.ts';
import { MemoryIndex } from './memory-index.ts';

export type FactRecord = Fact & {
  readonly tenant: string;
  readonly agent: string;
  /** The embedding in base64, one byte per component. `by` names the embedder that computed it. */
  readonly vector: string;
  readonly by: string;
};

type KeyChange = Extract<StateChange, { readonly key: string }>;

/**
 * The number of facts indexed before yielding to the event loop, which takes a few milliseconds.
 */
const BATCH_SIZE = 100;

interface CopyParts {
  readonly embedder: { readonly name: string };
  readonly timers: Pick<Timers, 'immediate'>;
}

/** The local copy of one agent's memory. */
export class MemoryCopy {
  users = 0;
  /** The facts that lack a vector from the current embedder. */
  readonly lackVectors = new Map<
    string,
    { readonly record: FactRecord; readonly revision: number }
  >();
  readonly #state: SharedState;
  readonly #prefix: string;
  readonly #parts: CopyParts;
  readonly #revisions = new Map<string, number>();
  readonly #stop: () => void;
  /**
   * The changes buffered during the initial load, in order. Undefined once the copy has caught up.
   */
  #backlog: KeyChange[] | undefined;
  #index = new MemoryIndex();
  #ready = Promise.withResolvers<void>();
  isClosed = false;

  constructor(state: SharedState, prefix: string, parts: CopyParts) {
    this.#state = state;
    this.#prefix = prefix;
    this.#parts = parts;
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

  /** Writes a fact: conditionally if `revision` is given, otherwise unconditionally. */
  async put(record: FactRecord, revision?: number): Promise<Result<StateWrite>> {
    const key = this.#prefix + record.id;
    const written = await (revision === undefined
      ? this.#state.put(key, record)
      : this.#state.update(key, record, revision));
    if (written.ok) this.#onChange({ kind: 'entry', key, value: record, ...written.value });
    return written;
  }

  /**
   * Deletes a fact. With `before`, fails with JOURNAL_CONFLICT if the fact was written after that
   * revision.
   */
  async delete(id: string, before?: number): Promise<Result<StateWrite>> {
    const key = this.#prefix + id;
    const known = this.#revisions.get(key) ?? 0;
    if (before !== undefined && known > before)
      return failure('JOURNAL_CONFLICT', { stream: key, expected: before, current: known });
    const deleted = await this.#state.delete(key, before === undefined ? undefined : known);
    if (deleted.ok) this.#onChange({ kind: 'deleted', key, ...deleted.value });
    return deleted;
  }

  close(): void {
    this.isClosed = true;
    // Wakes the waiting callers, which then see that the copy is closed.
    this.#ready.resolve();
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
        this.lackVectors.clear();
        this.#backlog = [];
        return;
      case 'caught-up':
        return void this.#applyBacklog();
      case 'lost':
        this.#ready.resolve();
        this.#ready = Promise.withResolvers<void>();
        return;
      default:
        if (this.#backlog) this.#backlog.push(change);
        else this.#apply(change);
    }
  }

  async #applyBacklog(): Promise<void> {
    const backlog = this.#backlog ?? [];
    for (const [at, change] of backlog.entries()) {
      this.#apply(change);
      if (at % BATCH_SIZE < BATCH_SIZE - 1) continue;
      await new Promise<void>((resolve) => this.#parts.timers.immediate(resolve));
      if (this.isClosed || this.#backlog !== backlog) return;
    }
    this.#backlog = undefined;
    this.#ready.resolve();
  }

  #apply(change: KeyChange): void {
    const { key, revision } = change;
    // This node's own writes are applied before the watch reports them.
    if (revision <= (this.#revisions.get(key) ?? 0)) return;
    this.#revisions.set(key, revision);
    this.lackVectors.delete(key.slice(this.#prefix.length));
    if (change.kind === 'deleted') return this.#index.delete(key.slice(this.#prefix.length));
    // The value is null if it was not written by a member.
    const record = change.value as unknown as FactRecord | null;
    if (!record) return;
    const { id, text, about, atMs, tokens, vector, by } = record;
    const isCurrent = by === this.#parts.embedder.name;
    if (!isCurrent) this.lackVectors.set(id, { record, revision });
    const fact = { id, text, atMs, tokens, ...(about === undefined ? {} : { about }) };
    this.#index.put(fact, isCurrent ? new Int8Array(Buffer.from(vector, 'base64')) : undefined);
  }
}
