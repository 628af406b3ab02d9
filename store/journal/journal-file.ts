/** The SQLite schema of a journal, its queries, and the integrity check of its file. */
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { reasonOf, type Timers } from '../../contracts/index.ts';
import {
  type DatabaseSchema,
  journalModeIn,
  openInPlace,
  openReadOnly,
  rejectNewerSchema,
  structuralDefect,
} from '../sqlite/database-file.ts';
import { indicatesCorruption } from '../sqlite/errors.ts';
import type { LinkedRow, StoredRow } from './chain-verifier.ts';
import type { ChainHead } from './hash-chain.ts';
import { headFileOf, readHeadFile } from './head-file.ts';
import { checkIntegrity, type IntegrityResult } from './integrity-check.ts';
import { INDEX_TABLES, openPersistedIndex } from './persisted-index.ts';

/**
 * `head` holds the chain head and is written in the same transaction as the events, so it reveals
 * missing final rows.
 */
const VERSION_1_SCHEMA: DatabaseSchema = {
  applicationId: 0x536b4a6e,
  version: 1,
  tables: {
    events:
      'CREATE TABLE events (sequence INTEGER PRIMARY KEY, event TEXT NOT NULL, hash TEXT NOT NULL) STRICT',
    head: 'CREATE TABLE head (one INTEGER PRIMARY KEY CHECK (one = 1), count INTEGER NOT NULL, hash TEXT NOT NULL) STRICT',
  },
};

/** Version 2 adds event deletion and the persisted stream index. */
const VERSION_2_SCHEMA: DatabaseSchema = {
  ...VERSION_1_SCHEMA,
  version: 2,
  tables: { ...VERSION_1_SCHEMA.tables, ...INDEX_TABLES },
};

/**
 * Version 3 adds an empty table. The first release of data format 2 reads no format marker, but it
 * refuses a journal that has both a later version and other tables.
 */
export const JOURNAL_SCHEMA: DatabaseSchema = {
  ...VERSION_2_SCHEMA,
  version: 3,
  tables: { ...VERSION_2_SCHEMA.tables, format_3: 'CREATE TABLE format_3 (unused INTEGER) STRICT' },
};

function schemaOf(database: DatabaseSync): DatabaseSchema {
  const found = database.prepare('PRAGMA user_version').get()?.user_version;
  const earlier = [VERSION_1_SCHEMA, VERSION_2_SCHEMA].find(({ version }) => version === found);
  return earlier ?? JOURNAL_SCHEMA;
}

export const isVersion1 = (database: DatabaseSync): boolean =>
  schemaOf(database) === VERSION_1_SCHEMA;

/**
 * Upgrades a journal with an earlier schema.
 * @throws SQLite errors
 */
export function upgradeSchema(database: DatabaseSync): void {
  const schema = schemaOf(database);
  if (schema === JOURNAL_SCHEMA) return;
  const tables = Object.entries(JOURNAL_SCHEMA.tables)
    .flatMap(([name, statement]) => (name in schema.tables ? [] : statement))
    .join('; ');
  database.exec(
    `BEGIN IMMEDIATE; ${tables}; PRAGMA user_version = ${JOURNAL_SCHEMA.version}; COMMIT`,
  );
}

export const INSERT_EVENT = 'INSERT INTO events (sequence, event, hash) VALUES (?, ?, ?)';
export const WRITE_HEAD = 'INSERT OR REPLACE INTO head (one, count, hash) VALUES (1, ?, ?)';

/** Opening a larger file skips the page check. */
const PAGE_CHECK_BYTES_MAX = 64 * 1024 * 1024;
const BEFORE_ALL = -(2n ** 63n);

/**
 * Checks the integrity of a journal file.
 * @param inPlace create no file beside the journal, and block writers only while reading
 * @param verifyAll also verify older events, which are otherwise verified when read
 * @throws SQLite and file system errors that do not indicate corruption: locked, unreadable,
 * missing
 */
export async function checkJournalFile(
  file: string,
  timers: Timers,
  { inPlace = false, verifyAll = false } = {},
): Promise<IntegrityResult> {
  const headFile = readHeadFile(file);
  try {
    using database = inPlace ? openInPlace(file) : openReadOnly(file);
    rejectNewerSchema(database, JOURNAL_SCHEMA);
    // The whole scan uses one snapshot, which also prevents another process from becoming the
    // writer.
    database.exec('BEGIN');
    const source = {
      rowsAfter: eventsAfter(database),
      headRow: () => readHeadRow(database),
      persistedIndex: verifyAll ? undefined : openPersistedIndex(database),
      headFile,
      headFileName: headFileOf(file),
      structuralDefect: () =>
        structuralDefect(
          database,
          schemaOf(database),
          inPlace ? journalModeIn(file) : undefined,
          verifyAll ? undefined : PAGE_CHECK_BYTES_MAX,
        ),
    };
    return await checkIntegrity(source, timers);
  } catch (thrown) {
    // The file is too damaged to open.
    if (!indicatesCorruption(thrown)) throw thrown;
    return { kind: 'damaged', damage: { sequence: 1, reason: reasonOf(thrown) } };
  }
}

/**
 * Returns the rows with a sequence above `count`. A count of 0 returns all rows, even those with an
 * invalid sequence below 1.
 */
export function eventsAfter(database: DatabaseSync): (count: number) => Iterable<StoredRow> {
  const select = 'SELECT sequence, event, hash FROM events WHERE sequence > ? ORDER BY sequence';
  return function* (count) {
    const rows = selectArrays(database, select).iterate(count === 0 ? BEFORE_ALL : count);
    for (const [sequence, event, hash] of rows as Iterable<unknown> as Iterable<unknown[]>)
      yield { sequence, event, hash };
  };
}

/** Node builds a row as an object far more slowly than as an array. */
function selectArrays(database: DatabaseSync, select: string): StatementSync {
  const statement = database.prepare(select);
  statement.setReturnArrays(true);
  return statement;
}

/** Returns a function that fetches one event with the hash of the preceding one. */
export function linkedRowAt(database: DatabaseSync): (sequence: number) => LinkedRow | undefined {
  const select = selectArrays(
    database,
    `SELECT this.sequence, this.event, this.hash, before.hash
     FROM events AS this LEFT JOIN events AS before ON before.sequence = this.sequence - 1
     WHERE this.sequence = ?`,
  );
  return (sequence) => {
    const row = select.get(sequence) as unknown[] | undefined;
    return row && { sequence: row[0], event: row[1], hash: row[2], previousHash: row[3] };
  };
}

/** Reads the head row. Returns `damaged` if it is invalid or unreadable. */
export function readHeadRow(database: DatabaseSync): ChainHead | 'damaged' {
  try {
    const rows = database.prepare('SELECT count, hash FROM head').all();
    const { count, hash } = rows[0] ?? {};
    if (rows.length !== 1 || !Number.isSafeInteger(count) || typeof hash !== 'string')
      return 'damaged';
    return { count: Number(count), hash };
  } catch (thrown) {
    if (!indicatesCorruption(thrown)) throw thrown;
    return 'damaged';
  }
}
