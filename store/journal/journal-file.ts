/** The tables of a journal in SQLite, and what they say of themselves when they are judged. */
import type { DatabaseSync } from 'node:sqlite';
import { reasonOf, type Timers } from '../../contracts/index.ts';
import {
  type DatabaseShape,
  journalModeIn,
  openReadOnly,
  openUntouched,
  refuseLater,
  structuralDefect,
} from '../sqlite/database-file.ts';
import { speaksOfContent } from '../sqlite/errors.ts';
import type { LinkedRow, StoredRow } from './chain-verifier.ts';
import type { ChainHead } from './hash-chain.ts';
import { headFileOf, readHeadFile } from './head-file.ts';
import { type Judgement, judge } from './integrity-check.ts';
import { PLACES_TABLES, placesIn } from './persisted-index.ts';

/** `head` is the end of the chain, written in the transaction of the events: it shows that the last rows are missing. */
const FIRST_SHAPE: DatabaseShape = {
  applicationId: 0x536b4a6e,
  version: 1,
  tables: {
    events:
      'CREATE TABLE events (sequence INTEGER PRIMARY KEY, event TEXT NOT NULL, hash TEXT NOT NULL) STRICT',
    head: 'CREATE TABLE head (one INTEGER PRIMARY KEY CHECK (one = 1), count INTEGER NOT NULL, hash TEXT NOT NULL) STRICT',
  },
};

/** Since version 2 a journal can forget, and knows where its older events stand. */
export const JOURNAL_SHAPE: DatabaseShape = {
  ...FIRST_SHAPE,
  version: 2,
  tables: { ...FIRST_SHAPE.tables, ...PLACES_TABLES },
};

export const isFirst = (database: DatabaseSync): boolean =>
  database.prepare('PRAGMA user_version').get()?.user_version === FIRST_SHAPE.version;

/** Gives a journal of an earlier version what it lacks. @throws what SQLite threw */
export function bringUpToDate(database: DatabaseSync): void {
  if (!isFirst(database)) return;
  const tables = Object.values(PLACES_TABLES).join('; ');
  database.exec(
    `BEGIN IMMEDIATE; ${tables}; PRAGMA user_version = ${JOURNAL_SHAPE.version}; COMMIT`,
  );
}

export const INSERT_EVENT = 'INSERT INTO events (sequence, event, hash) VALUES (?, ?, ?)';
export const WRITE_HEAD = 'INSERT OR REPLACE INTO head (one, count, hash) VALUES (1, ?, ?)';

/** Of a larger file an opening does not check the pages. */
const PAGES_BYTES = 64 * 1024 * 1024;
const BEFORE_ALL = -(2n ** 63n);

/**
 * @param isUntouched no file is made beside it; it does not keep writers out for longer than it reads
 * @param isAll older events too, which are else judged when they are read
 * @throws what SQLite or the file system threw when it says nothing of the content: locked, unreadable, missing
 */
export async function judgeJournal(
  file: string,
  timers: Timers,
  { isUntouched = false, isAll = false } = {},
): Promise<Judgement> {
  const headFile = readHeadFile(file);
  try {
    using database = isUntouched ? openUntouched(file) : openReadOnly(file);
    refuseLater(database, JOURNAL_SHAPE);
    // One snapshot for the whole walk; it also keeps another process from becoming the writer meanwhile.
    database.exec('BEGIN');
    const evidence = {
      rowsAfter: eventsAfter(database),
      headRow: () => readHeadRow(database),
      places: isAll ? undefined : placesIn(database),
      headFile,
      headFileName: headFileOf(file),
      structuralDefect: () =>
        structuralDefect(
          database,
          isFirst(database) ? FIRST_SHAPE : JOURNAL_SHAPE,
          isUntouched ? journalModeIn(file) : undefined,
          isAll ? undefined : PAGES_BYTES,
        ),
    };
    return await judge(evidence, timers);
  } catch (thrown) {
    // It could not even be opened.
    if (!speaksOfContent(thrown)) throw thrown;
    return { kind: 'damaged', damage: { sequence: 1, reason: reasonOf(thrown) } };
  }
}

/** Rows with a sequence above `count`; above 0 means all, so that a row with a sequence below 1 is seen as well. */
export function eventsAfter(database: DatabaseSync): (count: number) => Iterable<StoredRow> {
  const select = 'SELECT sequence, event, hash FROM events WHERE sequence > ? ORDER BY sequence';
  return (count) => {
    const rows = database.prepare(select).iterate(count === 0 ? BEFORE_ALL : count);
    return rows as Iterable<unknown> as Iterable<StoredRow>;
  };
}

/** One event, with the hash of the one before it. */
export function linkedRowAt(database: DatabaseSync): (sequence: number) => LinkedRow | undefined {
  const select = database.prepare(
    `SELECT this.sequence, this.event, this.hash, before.hash AS previousHash
     FROM events AS this LEFT JOIN events AS before ON before.sequence = this.sequence - 1
     WHERE this.sequence = ?`,
  );
  return (sequence) => select.get(sequence) as LinkedRow | undefined;
}

/** The head as the database tells it; `damaged` when it is not one, or cannot be read. */
export function readHeadRow(database: DatabaseSync): ChainHead | 'damaged' {
  try {
    const rows = database.prepare('SELECT count, hash FROM head').all();
    const { count, hash } = rows[0] ?? {};
    if (rows.length !== 1 || !Number.isSafeInteger(count) || typeof hash !== 'string')
      return 'damaged';
    return { count: Number(count), hash };
  } catch (thrown) {
    if (!speaksOfContent(thrown)) throw thrown;
    return 'damaged';
  }
}
