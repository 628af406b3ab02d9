/**
 * The rows of one partition of virtual actors: an ordered map from an actor's key and a field to a
 * JSON text. Keys and fields are ordered by their UTF-8 bytes. Tombstones are stored under the
 * negative of the partition's ID, where reads do not have to skip them.
 */
import type { SQLInputValue, StatementSync } from 'node:sqlite';
import { crc32 } from 'node:zlib';
import { type Result, type SkeinError, SkeinException, skeinError } from '../../contracts/index.ts';
import { readFailure, unavailable } from '../sqlite/errors.ts';
import { limitClause } from '../sqlite/limit.ts';

/**
 * A change of one field. A null value deletes it. `dueAtMs` is when the row needs attention. A
 * deletion with a `position` stays as a tombstone, so that snapshots can pass it on.
 */
export type Row = readonly [
  key: string,
  field: string,
  value: string | null,
  dueAtMs?: number | null,
  position?: number,
];

/** How far a partition's rows have followed its log. */
export interface RowCursor {
  readonly position: number;
  /** Rows from a snapshot are consistent only once `position` has reached this. */
  readonly wholeAt: number;
}

/** Selects the fields from `from` up to, but excluding, `to`. */
export interface FieldRange {
  readonly from: string;
  readonly to: string;
  readonly isReverse?: boolean | undefined;
}

/** A row that needs attention. Rows are due in the order of `dueAtMs` and `id`. */
export interface DueRow {
  readonly key: string;
  readonly field: string;
  readonly dueAtMs: number;
  readonly id: number;
}

/** The database that holds the rows. */
export interface RowDatabase {
  readonly file: string;
  /** The rows can be rebuilt from the cluster's logs, so damage to them is only an outage. */
  readonly isCache: boolean;
  readonly statement: (sql: string) => StatementSync;
  readonly transaction: (write: () => void) => Result<void>;
}

type Columns = [key: string, field: string, value: string | null, checksum: number];

const EMPTY: RowCursor = { position: 0, wholeAt: 0 };
const COLUMNS = 'key, field, value, checksum';

/** Returns the checksum of a row, as stored. */
export const checksumOf = (key: string, field: string, value: string | null): number =>
  crc32(`${key}\n${field}\n${value ?? ''}`);

/** SQLite's text functions stop at a NUL character. This escape keeps the order. */
const escaped = (text: string): string =>
  text.includes('\0') || text.includes('\x01')
    ? text.replaceAll('\x01', '\x01\x02').replaceAll('\0', '\x01\x01')
    : text;
const unescaped = (text: string): string =>
  text.includes('\x01')
    ? text
        .split('\x01\x01')
        .map((part) => part.replaceAll('\x01\x02', '\x01'))
        .join('\0')
    : text;

/** One partition in a node's table. Reads throw a `SkeinException` with JOURNAL_CORRUPT or JOURNAL_UNAVAILABLE. */
export class PartitionRows {
  readonly name: string;
  readonly #table: RowDatabase;
  readonly #id: number;
  #cursor: RowCursor;
  /** Set when a read has met damage, until the rows are cleared. */
  isDamaged = false;

  constructor(table: RowDatabase, id: number, name: string, cursor = EMPTY) {
    this.name = name;
    this.#table = table;
    this.#id = id;
    this.#cursor = cursor;
  }

  get cursor(): RowCursor {
    return this.#cursor;
  }

  get(key: string, field: string): string | undefined {
    const sql = `SELECT ${COLUMNS} FROM rows WHERE part = ? AND key = ? AND field = ?`;
    const found = this.#first<Columns>(sql, this.#id, escaped(key), escaped(field));
    return (found && this.#checked(found)) ?? undefined;
  }

  /** Yields fields and their values. The caller must finish before it writes. */
  *range(key: string, { from, to, isReverse }: FieldRange): Generator<[string, string]> {
    const sql = `SELECT ${COLUMNS} FROM rows WHERE part = ? AND key = ? AND field >= ? AND field < ? ORDER BY field ${isReverse ? 'DESC' : ''}`;
    for (const row of this.#each<Columns>(sql, this.#id, escaped(key), escaped(from), escaped(to)))
      yield [unescaped(row[1]), this.#checked(row) as string];
  }

  /** Returns the first key from `from` on that has a field from `firstField` on. */
  firstKey(from: string, firstField = ''): string | undefined {
    const select = 'SELECT key FROM rows WHERE part = ?';
    let found = this.#first<[string]>(
      `${select} AND key >= ? ORDER BY key`,
      this.#id,
      escaped(from),
    );
    while (
      found &&
      !this.#first(`${select} AND key = ? AND field >= ?`, this.#id, found[0], firstField)
    )
      found = this.#first<[string]>(`${select} AND key > ? ORDER BY key`, this.#id, found[0]);
    return found && unescaped(found[0]);
  }

  /** Yields every row of an actor. */
  *rowsOf(key: string): Generator<Row> {
    const sql = `SELECT ${COLUMNS}, due FROM rows WHERE part = ? AND key = ?`;
    for (const row of this.#each<[...Columns, number | null]>(sql, this.#id, escaped(key)))
      yield [key, unescaped(row[1]), this.#checked(row), row[4]];
  }

  /** Returns the next rows in the order in which they are due, including future ones. */
  dueAfter({ dueAtMs, id }: Pick<DueRow, 'dueAtMs' | 'id'>, limit: number): readonly DueRow[] {
    const select = 'SELECT key, field, due, id FROM rows WHERE part = ?';
    type Found = [string, string, number, number];
    const same = `${select} AND due = ? AND id > ? ORDER BY id ${limitClause()}`;
    const later = `${select} AND due > ? ORDER BY due, id ${limitClause()}`;
    const found = this.#all<Found>(same, this.#id, dueAtMs, id, limit);
    found.push(...this.#all<Found>(later, this.#id, dueAtMs, limit - found.length));
    return found.map(([key, field, due, rowId]) => ({
      key: unescaped(key),
      field: unescaped(field),
      dueAtMs: due,
      id: rowId,
    }));
  }

  /**
   * Yields pages of about `pageBytes` with the rows that were last written after one position and up
   * to another. The caller may write between two pages, and then misses the rows that it overwrites.
   * A tombstone may be older than a row of the same field, so tombstones must be applied first.
   */
  *writtenBetween(
    what: 'rows' | 'tombstones',
    after: number,
    upTo: number,
    pageBytes: number,
  ): Generator<readonly Row[]> {
    const part = what === 'rows' ? this.#id : -this.#id;
    const select = `SELECT ${COLUMNS}, due, position, id FROM rows WHERE part = ?`;
    type Found = [...Columns, due: number | null, position: number, id: number];
    const same = `${select} AND position = ? AND id > ? ORDER BY id`;
    const later = `${select} AND position > ? AND position <= ? ORDER BY position, id`;
    let [position, id] = [after, Number.MAX_SAFE_INTEGER];
    for (let bytes = pageBytes; bytes >= pageBytes;) {
      const page: Row[] = [];
      const queries = [
        [same, position, id],
        [later, position, upTo],
      ] as const;
      const found = queries
        .values()
        .flatMap(([sql, ...bounds]) => this.#each<Found>(sql, part, ...bounds));
      bytes = 0;
      for (const row of found) {
        const [key, field, value, , due] = row;
        [, , , , , position, id] = row;
        page.push([unescaped(key), unescaped(field), this.#checked(row), due, position]);
        bytes += key.length + field.length + (value?.length ?? 0);
        if (bytes >= pageBytes) break;
      }
      if (page.length > 0) yield page;
    }
  }

  /** Measures the rows, or the tombstones, that were last written after a position. */
  sizeAfter(
    what: 'rows' | 'tombstones',
    position: number,
  ): { readonly bytes: number; readonly count: number } {
    const sql =
      'SELECT total(octet_length(key) + octet_length(field)) + total(octet_length(value)), count(*) FROM rows WHERE part = ? AND position > ?';
    const part = what === 'rows' ? this.#id : -this.#id;
    const [bytes = 0, count = 0] = this.#first<number[]>(sql, part, position) ?? [];
    return { bytes, count };
  }

  /** Returns the first keys and fields of the rows, or the tombstones, in a range of keys. */
  fieldsIn(
    what: 'rows' | 'tombstones',
    { from, to }: FieldRange,
    limit: number,
  ): readonly (readonly [key: string, field: string])[] {
    const sql = `SELECT key, field FROM rows WHERE part = ? AND key >= ? AND key < ? ORDER BY key, field ${limitClause()}`;
    const part = what === 'rows' ? this.#id : -this.#id;
    const found = this.#all<[string, string]>(sql, part, escaped(from), escaped(to), limit);
    return found.map(([key, field]) => [unescaped(key), unescaped(field)]);
  }

  /** Measures the fields from `firstField` on, in a range of keys. */
  bytesIn({ from, to }: FieldRange, firstField: string): number {
    const sql =
      'SELECT total(octet_length(key) + octet_length(field) + octet_length(value)) FROM rows WHERE part = ? AND key >= ? AND key < ? AND field >= ?';
    return this.#first<[number]>(sql, this.#id, escaped(from), escaped(to), firstField)?.[0] ?? 0;
  }

  /** Applies rows and moves the cursor, atomically. `position` is for the rows that name none. Fails with JOURNAL_UNAVAILABLE. */
  write(rows: Iterable<Row>, cursor: RowCursor, position?: number): Result<void> {
    const table = this.#table;
    return this.#move(cursor, () => {
      const put = table.statement(
        'INSERT INTO rows VALUES (NULL, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT (part, key, field) DO UPDATE SET due = excluded.due, position = excluded.position, checksum = excluded.checksum, value = excluded.value',
      );
      const remove = table.statement('DELETE FROM rows WHERE part = ? AND key = ? AND field = ?');
      for (const [rawKey, rawField, value, due = null, at = position ?? null] of rows) {
        const [key, field] = [escaped(rawKey), escaped(rawField)];
        if (value === null) remove.run(this.#id, key, field);
        if (value === null && at === null) continue;
        put.run(
          value === null ? -this.#id : this.#id,
          key,
          field,
          due,
          at,
          checksumOf(key, field, value),
          value,
        );
      }
    });
  }

  /** Deletes the tombstones up to a position. Fails like `write`. */
  dropTombstones(upTo: number): Result<void> {
    const sql = 'DELETE FROM rows WHERE part = ? AND position <= ?';
    return this.#move(this.#cursor, () => this.#table.statement(sql).run(-this.#id, upTo));
  }

  /** Deletes all rows. Fails like `write`. */
  clear(): Result<void> {
    const sql = 'DELETE FROM rows WHERE part IN (?, ?)';
    const cleared = this.#move(EMPTY, () => this.#table.statement(sql).run(this.#id, -this.#id));
    if (cleared.ok) this.isDamaged = false;
    return cleared;
  }

  #move(cursor: RowCursor, write: () => unknown): Result<void> {
    const written = this.#table.transaction(() => {
      write();
      this.#table
        .statement('INSERT OR REPLACE INTO partitions VALUES (?, ?, ?, ?)')
        .run(this.#id, this.name, cursor.position, cursor.wholeAt);
    });
    if (written.ok) this.#cursor = cursor;
    return written;
  }

  #first<T>(sql: string, ...values: SQLInputValue[]): T | undefined {
    try {
      return this.#table.statement(sql).get(...values) as T | undefined;
    } catch (thrown) {
      throw this.#unreadable(thrown);
    }
  }

  #all<T>(sql: string, ...values: SQLInputValue[]): T[] {
    try {
      return this.#table.statement(sql).all(...values) as T[];
    } catch (thrown) {
      throw this.#unreadable(thrown);
    }
  }

  *#each<T>(sql: string, ...values: SQLInputValue[]): Generator<T> {
    try {
      yield* this.#table.statement(sql).iterate(...values) as Iterable<T>;
    } catch (thrown) {
      throw this.#unreadable(thrown);
    }
  }

  #checked([key, field, value, checksum]: readonly [...Columns, ...unknown[]]): string | null {
    if (checksumOf(key, field, value) === checksum) return value;
    const reason = `a row of ${this.name} with the key ${JSON.stringify(key)} does not match its checksum`;
    throw this.#damaged(
      skeinError('JOURNAL_CORRUPT', { file: this.#table.file, sequence: 1, reason }),
    );
  }

  #unreadable(thrown: unknown): SkeinException {
    const { error } = readFailure(thrown, { file: this.#table.file, sequence: 1 });
    return error.code === 'JOURNAL_CORRUPT' ? this.#damaged(error) : new SkeinException(error);
  }

  #damaged(error: SkeinError): SkeinException {
    this.isDamaged = true;
    const { file, isCache } = this.#table;
    return new SkeinException(isCache ? unavailable(`the cache ${file} is damaged`).error : error);
  }
}
