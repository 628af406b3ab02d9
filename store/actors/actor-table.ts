/** A node's table of actor rows, which all of its partitions share. */
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { type Result, reasonOf, success } from '../../contracts/index.ts';
import type { Transactions } from '../journal/event-store.ts';
import { unavailable } from '../sqlite/errors.ts';
import { sqliteTransactions } from '../sqlite/transactions.ts';
import { PartitionRows } from './partition-rows.ts';

/** An open file of actor rows. */
export class ActorTable {
  readonly file: string;
  readonly #database: DatabaseSync;
  readonly #transactions: Transactions;
  readonly #statements = new Map<string, StatementSync>();
  readonly #partitions = new Map<string, PartitionRows>();
  #lastId = 0;
  #refusal: string | undefined;

  constructor(database: DatabaseSync, file: string) {
    this.file = file;
    this.#database = database;
    this.#transactions = sqliteTransactions(database);
    const stored = this.statement('SELECT id, name, position, whole_at FROM partitions').all();
    for (const row of stored as unknown as [number, string, number, number][]) {
      const [id, name, position, wholeAt] = row;
      this.#partitions.set(name, new PartitionRows(this, id, name, { position, wholeAt }));
      this.#lastId = Math.max(this.#lastId, id);
    }
  }

  /** Returns the rows of a partition, which is empty if it is new. */
  partition(name: string): PartitionRows {
    const rows = this.#partitions.get(name) ?? new PartitionRows(this, ++this.#lastId, name);
    this.#partitions.set(name, rows);
    return rows;
  }

  /** Returns the partitions that have been written to. */
  partitions(): readonly PartitionRows[] {
    return [...this.#partitions.values()].filter(({ cursor }) => cursor.position > 0);
  }

  /** Returns a prepared statement that yields arrays. */
  statement(sql: string): StatementSync {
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

  close(): void {
    this.#refusal = 'the database is closed';
    if (this.#database.isOpen) this.#database.close();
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
