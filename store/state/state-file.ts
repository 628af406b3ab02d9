/**
 * The SQLite schema of shared state and its read-only integrity check. The head row holds the
 * highest revision ever assigned, so that a deleted key never reuses one.
 */

import { hash } from 'node:crypto';
import fs from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { reasonOf } from '../../contracts/index.ts';
import type { Damage } from '../journal/chain-verifier.ts';
import {
  createDatabase,
  type DatabaseSchema,
  journalModeIn,
  openInPlace,
  openReadOnly,
  rejectNewerSchema,
  structuralDefect,
  syncFolder,
} from '../sqlite/database-file.ts';
import { indicatesCorruption } from '../sqlite/errors.ts';
import {
  newFileOf,
  type Recovered,
  removeUnfinished,
  replaceDamaged,
} from '../sqlite/quarantine.ts';
import type { BucketWrite } from './state-bucket.ts';

const STATE_SCHEMA: DatabaseSchema = {
  applicationId: 0x536b5374,
  version: 1,
  tables: {
    entries:
      'CREATE TABLE entries (key TEXT PRIMARY KEY, value TEXT NOT NULL, revision INTEGER NOT NULL, hash TEXT NOT NULL) STRICT, WITHOUT ROWID',
    head: 'CREATE TABLE head (id INTEGER PRIMARY KEY, revision INTEGER NOT NULL, hash TEXT NOT NULL) STRICT',
  },
};

/** The hash reveals a changed column or a row stored under the wrong key. */
const rowHash = (...columns: readonly (string | number)[]): string =>
  hash('sha256', JSON.stringify(columns));
const HEAD = 'head';

/** The whole content of a state file. */
export interface StateContent {
  readonly entries: readonly (BucketWrite & { readonly text: string })[];
  readonly revision: number;
}

/** @throws SQLite and file system errors */
export function createStateIfMissing(file: string): Damage | undefined {
  if (fs.existsSync(file)) return undefined;
  if (fs.existsSync(`${file}-wal`)) return { sequence: 1, reason: 'the database file is missing' };
  removeUnfinished(file);
  createDatabase(newFileOf(file), STATE_SCHEMA, (database) => headWriter(database)(0));
  fs.renameSync(newFileOf(file), file);
  syncFolder(file);
  return undefined;
}

/**
 * Returns the file's content or its first damage.
 * @throws SQLite errors that do not indicate corruption
 */
export function readStateFile(file: string, inPlace = false): StateContent | Damage {
  const entries: StateContent['entries'][number][] = [];
  const damage = (reason: string): Damage => ({ sequence: entries.length + 1, reason });
  try {
    using database = inPlace ? openInPlace(file) : openReadOnly(file);
    rejectNewerSchema(database, STATE_SCHEMA);
    database.exec('BEGIN');
    for (const row of database.prepare('SELECT * FROM entries ORDER BY revision').iterate()) {
      const entry = verifiedEntry(row);
      if (!entry) return damage('an entry does not match its checksum');
      entries.push(entry);
    }
    const { revision, hash: found } = database.prepare('SELECT * FROM head').get() ?? {};
    if (typeof revision !== 'number' || rowHash(HEAD, revision) !== found)
      return damage('the head row does not match its checksum');
    if ((entries.at(-1)?.revision ?? 0) > revision)
      return damage('the head row has a lower revision than the entries');
    const mode = inPlace ? journalModeIn(file) : undefined;
    const defect = structuralDefect(database, STATE_SCHEMA, mode);
    return defect === undefined ? { entries, revision } : damage(defect);
  } catch (thrown) {
    if (!indicatesCorruption(thrown)) throw thrown;
    return damage(reasonOf(thrown));
  }
}

type Entry = StateContent['entries'][number];

/** Returns undefined if the row fails its checksum. */
function verifiedEntry({ key, value: text, revision, hash: found }: Row): Entry | undefined {
  const isValid =
    typeof key === 'string' &&
    typeof text === 'string' &&
    typeof revision === 'number' &&
    rowHash(key, text, revision) === found;
  return isValid ? { key, text, revision } : undefined;
}
type Row = Readonly<Record<string, unknown>>;

/** Recovery skips this many revisions, so that those of lost entries are not reused. */
const REVISIONS_SKIPPED = 1_000_000;

/**
 * Quarantines the damaged file and replaces it with one that holds every entry that still verifies.
 */
export function keepReadableState(file: string, damage: Damage): Recovered {
  removeUnfinished(file);
  createDatabase(newFileOf(file), STATE_SCHEMA, (target) => {
    const write = entryWriter(target);
    let last = 0;
    try {
      using source = openReadOnly(file);
      for (const row of source.prepare('SELECT * FROM entries').iterate()) {
        const entry = verifiedEntry(row);
        if (entry) write(entry);
        last = Math.max(last, entry?.revision ?? 0);
      }
    } catch (thrown) {
      if (fs.existsSync(file) && !indicatesCorruption(thrown)) throw thrown;
    }
    headWriter(target)(last + REVISIONS_SKIPPED);
  });
  return replaceDamaged(file, damage);
}

export function entryWriter(database: DatabaseSync): (write: BucketWrite) => void {
  const put = database.prepare('INSERT OR REPLACE INTO entries VALUES (?, ?, ?, ?)');
  const remove = database.prepare('DELETE FROM entries WHERE key = ?');
  return ({ key, text, revision }) => {
    if (text === undefined) remove.run(key);
    else put.run(key, text, revision, rowHash(key, text, revision));
  };
}

export function headWriter(database: DatabaseSync): (revision: number) => void {
  const write = database.prepare('INSERT OR REPLACE INTO head VALUES (1, ?, ?)');
  return (revision) => void write.run(revision, rowHash(HEAD, revision));
}
