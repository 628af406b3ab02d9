/**
 * A partition of virtual actors while this node owns it. The turns that end in one event loop
 * iteration, or during a write, are committed together, and later turns read their changes meanwhile.
 * A failed write closes the partition, so nothing ever has to be rolled back.
 */
import {
  type Failure,
  type Result,
  type SkeinError,
  success,
  type Timers,
} from '../../../contracts/index.ts';
import type { PartitionRows, Row } from '../../../store/index.ts';
import type { Positions } from './positions.ts';
import { type Changes, overlaid, type RowView } from './row-view.ts';

/** Where a partition's changes become durable. */
export interface PartitionStorage {
  readonly rows: PartitionRows;
  /** Settles once what `rows` has now is durable. Without it, that always holds. */
  readonly synced?: () => Promise<Result<void>>;
  readonly positions: Positions;
  /** Names the sender of this partition's durable messages, whose numbers only increase. */
  readonly channel: string;
  /** Stores rows atomically, and applies them to `rows`. After a failure they may be stored. */
  readonly commit: (rows: readonly Row[]) => Promise<Result<void>>;
  /** Deletes the earlier snapshots and their log. With `rewrites`, the next snapshot has no trace of deleted rows. */
  readonly purge?: (rewrites: boolean) => Promise<Result<void>>;
  /** Returns whether no other node can own the partition at this moment. */
  readonly isHeld: () => boolean;
}

interface Batch {
  readonly changes: Map<string, Changes>;
  readonly done: PromiseWithResolvers<Result<void>>;
  length: number;
}

/** A batch is serialised as one string, so it takes no more turns beyond this length. */
const BATCH_LENGTH = 16 * 1024 * 1024;
const DURABLE = Promise.resolve(success(undefined));

export class ActorPartition {
  readonly number: number;
  /** The written rows. Nothing that was read from them may leave the node before `synced` has succeeded. */
  readonly rows: PartitionRows;
  readonly channel: string;
  /** Called with the rows of each commit once they are durable. */
  onCommitted: (rows: readonly Row[]) => void = () => undefined;
  /** Returns rows that many turns change, and that each batch therefore takes only once, when it is complete. */
  lastRows: () => Iterable<Row> = () => [];
  readonly #storage: PartitionStorage;
  readonly #timers: Pick<Timers, 'immediate'>;
  readonly #closed = Promise.withResolvers<SkeinError>();
  #failure: Failure | undefined;
  /** The batches that are not durable yet, oldest first. */
  readonly #pending: Batch[] = [];
  /** The batch that still takes changes. */
  #open: Batch | undefined;

  constructor(number: number, storage: PartitionStorage, timers: Pick<Timers, 'immediate'>) {
    this.number = number;
    this.rows = storage.rows;
    this.channel = storage.channel;
    this.#storage = storage;
    this.#timers = timers;
  }

  /** Whether this node may act for the partition's actors. */
  get isHeld(): boolean {
    return this.#failure === undefined && this.#storage.isHeld();
  }

  /** Why the partition has closed, if it has. */
  get failure(): Failure | undefined {
    return this.#failure;
  }

  /** Resolves with the reason when the partition closes. */
  get closed(): Promise<SkeinError> {
    return this.#closed.promise;
  }

  /** Returns a number that is higher than any that this partition has had, on any node. */
  nextNumber(): number {
    if (this.#storage.positions.isRunningOut) void this.commit([]);
    return this.#storage.positions.next();
  }

  /** Returns an actor's rows, including the changes that are not durable yet. */
  view(key: string): RowView {
    const current = (): RowView => {
      let view: RowView = {
        get: (field) => this.rows.get(key, field),
        range: (range) => this.rows.range(key, range),
      };
      for (const batch of this.#pending) {
        const changes = batch.changes.get(key);
        if (changes) view = overlaid(view, changes);
      }
      return view;
    };
    return { get: (field) => current().get(field), range: (range) => current().range(range) };
  }

  /** Settles once what has been read from `rows` is durable. */
  synced(): Promise<Result<void>> {
    return this.#storage.synced?.() ?? DURABLE;
  }

  /** Settles when an actor's changes so far are durable, or cannot be confirmed any more. */
  durable(key: string): Promise<Result<void>> {
    if (this.#failure) return Promise.resolve(this.#failure);
    return this.#pending.findLast(({ changes }) => changes.has(key))?.done.promise ?? DURABLE;
  }

  /** Settles when all changes so far are durable, or cannot be confirmed any more. */
  settled(): Promise<Result<void>> {
    return this.#pending.at(-1)?.done.promise ?? DURABLE;
  }

  /** Stores rows atomically, after all earlier ones. After a failure they may be stored nevertheless. */
  commit(rows: Iterable<Row>): Promise<Result<void>> {
    if (this.#failure) return Promise.resolve(this.#failure);
    if (this.#pending.length === 0) this.#timers.immediate(() => void this.#flush());
    if (this.#open && this.#open.length >= BATCH_LENGTH) this.#complete(this.#open);
    if (!this.#open) {
      this.#open = { changes: new Map(), done: Promise.withResolvers(), length: 0 };
      this.#pending.push(this.#open);
    }
    addRows(this.#open, rows);
    return this.#open.done.promise;
  }

  /** See `PartitionStorage.purge`. */
  purge(rewrites: boolean): Promise<Result<void>> {
    return this.#storage.purge?.(rewrites) ?? DURABLE;
  }

  /** Stops using the partition. Pending and later commits fail with `error`. */
  close(error: SkeinError): void {
    if (this.#failure) return;
    this.#failure = { ok: false, error };
    for (const { done } of this.#pending) done.resolve(this.#failure);
    this.#closed.resolve(error);
  }

  #complete(batch: Batch): void {
    addRows(batch, this.lastRows());
    this.#open = undefined;
  }

  async #flush(): Promise<void> {
    const [batch] = this.#pending;
    if (!batch || this.#failure) return;
    if (batch === this.#open) this.#complete(batch);
    const rows = [...batch.changes.values()].flatMap((changes) => [...changes.values()]);
    const written = await this.#storage.commit(rows);
    if (!written.ok) return this.close(written.error);
    this.#pending.shift();
    batch.done.resolve(written);
    if (this.#failure) return;
    if (this.#pending.length > 0) this.#timers.immediate(() => void this.#flush());
    this.onCommitted(rows);
  }
}

function addRows(batch: Batch, rows: Iterable<Row>): void {
  for (const row of rows) {
    const [key, field, value] = row;
    const ofKey = batch.changes.get(key) ?? new Map();
    batch.changes.set(key, ofKey.set(field, row));
    batch.length += key.length + field.length + (value?.length ?? 0);
  }
}
