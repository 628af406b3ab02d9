/** The versions of the SQLite schema of a journal. */
import type { DatabaseSync } from 'node:sqlite';
import { type DatabaseSchema, rejectNewerSchema } from '../sqlite/database-file.ts';
import { INDEX_TABLES } from './persisted-index.ts';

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

/**
 * Version 4 adds the bytes of packed events. A release of data format 5 refuses it, so a journal keeps version 3
 * until its node may write format 6.
 */
export const PACKED_SCHEMA: DatabaseSchema = {
  ...JOURNAL_SCHEMA,
  version: 4,
  tables: {
    ...JOURNAL_SCHEMA.tables,
    packs: 'CREATE TABLE packs (sequence INTEGER PRIMARY KEY, events BLOB NOT NULL) STRICT',
  },
};

export function schemaOf(database: DatabaseSync): DatabaseSchema {
  const found = database.prepare('PRAGMA user_version').get()?.user_version;
  const others = [VERSION_1_SCHEMA, VERSION_2_SCHEMA, PACKED_SCHEMA];
  return others.find(({ version }) => version === found) ?? JOURNAL_SCHEMA;
}

/** @throws SkeinException with DATA_TOO_NEW */
export const rejectNewerJournal = (database: DatabaseSync): void =>
  rejectNewerSchema(database, PACKED_SCHEMA, JOURNAL_SCHEMA);

export const hasPacks = (database: DatabaseSync): boolean => schemaOf(database) === PACKED_SCHEMA;

export const isVersion1 = (database: DatabaseSync): boolean =>
  schemaOf(database) === VERSION_1_SCHEMA;

/**
 * Upgrades a journal with an earlier schema.
 * @throws SQLite errors
 */
export function upgradeSchema(database: DatabaseSync, wanted = JOURNAL_SCHEMA): void {
  const schema = schemaOf(database);
  if (schema.version >= wanted.version) return;
  const tables = Object.entries(wanted.tables)
    .flatMap(([name, statement]) => (name in schema.tables ? [] : statement))
    .join('; ');
  database.exec(`BEGIN IMMEDIATE; ${tables}; PRAGMA user_version = ${wanted.version}; COMMIT`);
}
