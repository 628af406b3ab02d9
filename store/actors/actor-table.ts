/** A node's table of actor rows, which all of its partitions share. */
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { type Result, reasonOf, success } from '../../contracts/index.ts';
import type { Transactions } from '../journal/event-store.ts';
import { unavailable } from '../sqlite/errors.ts';
import { sqliteTransactions } from '../sqlite/transactions.ts';
import type { WriteAheadLog } from '../sqlite/write-ahead-log.ts';
import { PartitionRows } from './partition-rows.ts';

const SYNCED = Promise.resolve(success(undefined));

/** An open file of actor rows. */
export class ActorTable {
  readonly file: string;
  readonly isCache: boolean;
  readonly #database: DatabaseSync;
  readonly #transactions: Transactions;
  readonly #statements = new Map<string, StatementSync>();
  readonly #partitions = new Map<string, PartitionRows>();
  #lastId = 0;
  #refusal: string | undefined;
  readonly #log: WriteAheadLog | undefined;
  /** Whether the next transaction, and whether the last one, leaves its fsync to `#sync`. */
  #defersSync = false;
  #hasDeferredSync = false;
  #synced: Promise<Result<void>> = SYNCED;
  #isSyncQueued = false;
  /** Set after a failed fsync. The rows may then include changes that the disk lacks. */
  #syncError: Error | undefined;

  /** `log` is given for a file that is the only copy of its rows. */
  constructor(
    database: DatabaseSync,
    file: string,
    { log, isCache = false }: { readonly log?: WriteAheadLog; readonly isCache?: boolean } = {},
  ) {
    this.isCache = isCache;
    this.file = file;
    this.#log = log;
    this.#database = database;
    this.#transactions = sqliteTransactions(database);
    const stored = this.statement('SELECT id, name, position, whole_at FROM partitions').all();
    for (const row of stored as unknown as [number, string, number, number][]) {
      const [id, name, position, wholeAt] = row;
      this.#partitions.set(name, new PartitionRows(this, id, name, { position, wholeAt }));
      this.#lastId = Math.max(this.#lastId, id);
    }
    // A process that was killed may have left commits that are not on the disk yet.
    this.#sync();
  }

  /** Returns the rows of a partition, which is empty if it is new. */
  partition(name: string): PartitionRows {
    return this.#partitions.getOrInsertComputed(
      name,
      () => new PartitionRows(this, ++this.#lastId, name),
    );
  }

  /** Returns the partitions that have been written to. */
  partitions(): readonly PartitionRows[] {
    return [...this.#partitions.values()].filter(({ cursor }) => cursor.position > 0);
  }

  /** Returns a prepared statement that yields arrays. */
  statement(sql: string): StatementSync {
    if (this.#syncError) throw this.#syncError;
    const known = this.#statements.get(sql);
    if (known) return known;
    const statement = this.#database.prepare(sql);
    statement.setReturnArrays(true);
    this.#statements.set(sql, statement);
    return statement;
  }

  /**
   * Runs `write` in a transaction. Fails with JOURNAL_UNAVAILABLE, and permanently after a disk
   * error, because the content of the file is then unknown.
   */
  transaction(write: () => void): Result<void> {
    if (this.#refusal !== undefined) return unavailable(this.#refusal);
    try {
      if (this.#log && this.#defersSync !== this.#hasDeferredSync) {
        this.#database.exec(`PRAGMA synchronous = ${this.#defersSync ? 'NORMAL' : 'FULL'}`);
        this.#hasDeferredSync = this.#defersSync;
      }
      this.#transactions.begin();
      write();
      this.#transactions.commit();
      return success(undefined);
    } catch (thrown) {
      if (!this.#rollBack(thrown))
        this.#refusal = `${reasonOf(thrown)}; restart the node to reopen the database`;
      return unavailable(reasonOf(thrown));
    }
  }

  /**
   * Runs the transactions of `write` without blocking this thread for their fsync, and settles once they
   * are durable. Their rows can be read meanwhile. Fails like `transaction`.
   */
  writeInBackground(write: () => Result<void>): Promise<Result<void>> {
    this.#defersSync = true;
    const written = write();
    this.#defersSync = false;
    if (!written.ok) return Promise.resolve(written);
    this.#sync();
    return this.#synced;
  }

  /** Settles once all rows that can be read now are durable. Fails with JOURNAL_UNAVAILABLE. */
  synced(): Promise<Result<void>> {
    return this.#synced;
  }

  close(): void {
    this.#refusal = 'the database is closed';
    if (!this.#database.isOpen) return;
    this.#database.close();
    void this.#synced.then(this.#log?.close);
  }

  /** The writes during one fsync share the next. */
  #sync(): void {
    const log = this.#log;
    if (!log || this.#isSyncQueued) return;
    this.#isSyncQueued = true;
    this.#synced = this.#synced.then(async (earlier) => {
      this.#isSyncQueued = false;
      try {
        if (earlier.ok) await log.flush();
        return earlier;
      } catch (thrown) {
        this.#refusal = `${reasonOf(thrown)}; restart the node to reopen the database`;
        this.#syncError = new Error(this.#refusal);
        return unavailable(this.#refusal);
      }
    });
  }

  /** Returns whether writing may continue. */
  #rollBack(thrown: unknown): boolean {
    try {
      return this.#transactions.rollback(thrown);
    } catch {
      return false;
    }
  }
}
