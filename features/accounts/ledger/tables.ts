/**
 * A materialised view of the ledger. Everything in this database can be rebuilt from the entries.
 */
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { crc32 } from 'node:zlib';
import { openView } from '../../../store/index.ts';
import type { OrderOf } from './orders.ts';

/** Debits `from` and credits `to`. */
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
  /** How the hold was paid out when it closed. */
  readonly paid?: readonly Move[];
}

/**
 * Records that a node signed a result which the ledger owner found to be wrong, and what the node
 * was charged.
 */
export interface Dispute extends Omit<OrderOf<'convict'>, 'kind'> {
  readonly id: string;
  readonly atMs: number;
  readonly charged: readonly Move[];
  readonly isDismissed: boolean;
}

/** A dispute with the operator of the accused node. */
export type ListedDispute = Dispute & { readonly operator?: string | undefined };

export const disputesIn = (tables: Tables): readonly ListedDispute[] =>
  tables.all('dispute').map(([, dispute]) => ({
    ...dispute,
    operator: tables.get('party', dispute.claim.node)?.operator,
  }));

export interface Rows {
  /** Stored under the empty key: the number of entries and the hash that covers them all. */
  readonly head: { readonly count: number; readonly hash: string };
  /** `recent` holds the numbers of the account's latest entries. */
  readonly account: { readonly balance: string; readonly recent: readonly number[] };
  /** Keyed by the identity of an order: the number of its entry and the hash of its content. */
  readonly booked: readonly [number: number, content: string];
  readonly party: Pick<OrderOf<'enrol'>, 'key' | 'operator'> & {
    readonly isRetired?: true;
    readonly former?: { readonly key: string; readonly untilMs: number };
  };
  readonly job: Job;
  /** The jobs whose hold is still open. */
  readonly open: { readonly untilMs: number };
  readonly dispute: Dispute;
}

/** The tables were corrupt and have been cleared, to be rebuilt from the journal. */
export class TablesDamaged extends Error {}

const VIEW = {
  version: 2,
  schema:
    'CREATE TABLE rows (name TEXT PRIMARY KEY, value TEXT NOT NULL, crc INTEGER NOT NULL) STRICT, WITHOUT ROWID',
};

/** Changes are visible at once and become durable at `commit`. Methods throw SQLite's errors. */
export class Tables {
  readonly #database: DatabaseSync;
  readonly #sql: Readonly<Record<'get' | 'all' | 'put' | 'delete', StatementSync>>;
  readonly #changed = new Map<string, unknown>();

  /** Without `file`, the tables are in memory. */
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

  /** Sets a row, or deletes it if `row` is undefined. */
  set<T extends keyof Rows>(table: T, key: string, row: Rows[T] | undefined): void {
    this.#changed.set(`${table} ${key}`, row);
  }

  /** Returns the committed rows in key order. */
  all<T extends keyof Rows>(table: T): readonly (readonly [string, Rows[T]])[] {
    const rows = this.#sql.all.all(`${table} `, `${table}!`);
    return rows.map((row) => [`${row.name}`.slice(table.length + 1), this.#read(row)]);
  }

  /**
   * Verifies a checksum. SQLite does not detect a flipped digit, and an entry computed from one
   * would never pass verification.
   */
  #read({ name, value, crc }: Readonly<Record<string, unknown>>) {
    if (crc === crc32(`${name}${value}`)) return JSON.parse(`${value}`);
    this.clear();
    throw new TablesDamaged(`the row "${name}" of the ledger tables is corrupt`);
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

  /** Discards uncommitted changes. */
  close(): void {
    if (this.#database.isOpen) this.#database.close();
  }
}
