/** What the entries of the books add up to, in a database that holds nothing which they do not say. */
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { crc32 } from 'node:zlib';
import { openView } from '../../../store/index.ts';
import type { OrderOf } from './orders.ts';

/** One half of it is the debit, the other the credit. */
export interface Move {
  readonly from: string;
  readonly to: string;
  readonly amount: string;
}

export interface Job extends Pick<OrderOf<'hold'>, 'from' | 'amount' | 'worker'> {
  readonly atMs: number;
  readonly drawn?: Pick<OrderOf<'draw'>, 'verifiers' | 'quorum'>;
  readonly commitments: readonly { readonly node: string; readonly result: string }[];
  readonly votes: readonly Pick<OrderOf<'vote'>['claim'], 'node' | 'result' | 'cost'>[];
  /** Where its hold went when it ended. */
  readonly paid?: readonly Move[];
}

/** That a node signed a result which the keeper of the books found wrong, and what it was charged. */
export interface Dispute extends Omit<OrderOf<'convict'>, 'kind'> {
  readonly id: string;
  readonly atMs: number;
  readonly charged: readonly Move[];
  readonly isDismissed: boolean;
}

export interface Rows {
  /** Under the empty key: how many entries there are, and the hash over all of them. */
  readonly head: { readonly count: number; readonly hash: string };
  /** `recent`: the numbers of its last entries. */
  readonly account: { readonly balance: string; readonly recent: readonly number[] };
  /** By the identity of an order: the number of its entry, and the hash of what it said. */
  readonly booked: readonly [number: number, content: string];
  readonly party: Pick<OrderOf<'enrol'>, 'key' | 'operator'> & {
    readonly isRetired?: true;
    readonly former?: { readonly key: string; readonly untilMs: number };
  };
  readonly job: Job;
  /** Jobs whose hold has not ended. */
  readonly open: { readonly untilMs: number };
  readonly dispute: Dispute;
}

/** They are empty now, to be filled from the journal again. */
export class TablesDamaged extends Error {}

const VIEW = {
  version: 2,
  schema:
    'CREATE TABLE rows (name TEXT PRIMARY KEY, value TEXT NOT NULL, crc INTEGER NOT NULL) STRICT, WITHOUT ROWID',
};

/** Changes are seen at once, and last from `commit` on. Methods throw what SQLite threw. */
export class Tables {
  readonly #database: DatabaseSync;
  readonly #sql: Readonly<Record<'get' | 'all' | 'put' | 'delete', StatementSync>>;
  readonly #changed = new Map<string, unknown>();

  /** `file`: undefined for tables that are not kept. */
  constructor(file?: string) {
    const database = openView(file, VIEW);
    this.#database = database;
    this.#sql = {
      get: database.prepare('SELECT * FROM rows WHERE name = ?'),
      all: database.prepare('SELECT * FROM rows WHERE name >= ? AND name < ? ORDER BY name'),
      put: database.prepare('INSERT OR REPLACE INTO rows VALUES (?, ?, ?)'),
      delete: database.prepare('DELETE FROM rows WHERE name = ?'),
    };
  }

  get<T extends keyof Rows>(table: T, key: string): Rows[T] | undefined {
    const name = `${table} ${key}`;
    if (this.#changed.has(name)) return this.#changed.get(name) as Rows[T] | undefined;
    const row = this.#sql.get.get(name);
    return row && this.#read(row);
  }

  /** Undefined deletes the row. */
  set<T extends keyof Rows>(table: T, key: string, row: Rows[T] | undefined): void {
    this.#changed.set(`${table} ${key}`, row);
  }

  /** Those that are committed, in the order of their keys. */
  all<T extends keyof Rows>(table: T): readonly (readonly [string, Rows[T]])[] {
    const rows = this.#sql.all.all(`${table} `, `${table}!`);
    return rows.map((row) => [`${row.name}`.slice(table.length + 1), this.#read(row)]);
  }

  /** SQLite does not notice a changed digit, and an entry that was judged by one would never add up again. */
  #read({ name, value, crc }: Readonly<Record<string, unknown>>) {
    if (crc === crc32(`${name}${value}`)) return JSON.parse(`${value}`);
    this.clear();
    throw new TablesDamaged(`the row "${name}" of the accounts is damaged`);
  }

  commit(): void {
    if (this.#changed.size === 0) return;
    this.#database.exec('BEGIN');
    for (const [name, row] of this.#changed) {
      const value = JSON.stringify(row);
      if (row === undefined) this.#sql.delete.run(name);
      else this.#sql.put.run(name, value, crc32(name + value));
    }
    this.#database.exec('COMMIT');
    this.#changed.clear();
  }

  clear(): void {
    this.#database.exec('DELETE FROM rows');
  }

  /** What was not committed is gone. */
  close(): void {
    if (this.#database.isOpen) this.#database.close();
  }
}
