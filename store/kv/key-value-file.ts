/**
 * The SQLite schema of a key-value store, its read-only integrity check, and the creation of a
 * file, either empty or from the readable entries of a damaged one.
 */
import { hash } from 'node:crypto';
import fs from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { type Json, reasonOf } from '../../contracts/index.ts';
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
import { writerOf } from '../sqlite/open-databases.ts';
import {
  newFileOf,
  type Recovered,
  removeUnfinished,
  replaceDamaged,
} from '../sqlite/quarantine.ts';
import {
  NEW_SPACE,
  type SpaceCounters,
  type SpaceKey,
  type StoredEntry,
} from './key-value-rules.ts';

const KEY_VALUE_SCHEMA: DatabaseSchema = {
  applicationId: 0x536b4b76,
  version: 1,
  tables: {
    entries:
      'CREATE TABLE entries (space TEXT NOT NULL, key TEXT NOT NULL, value TEXT, revision INTEGER NOT NULL, hash TEXT NOT NULL, PRIMARY KEY (space, key)) STRICT, WITHOUT ROWID',
    spaces:
      'CREATE TABLE spaces (space TEXT PRIMARY KEY, live INTEGER NOT NULL, deleted INTEGER NOT NULL, floor INTEGER NOT NULL, hash TEXT NOT NULL) STRICT, WITHOUT ROWID',
  },
};

/** A row as the storage returns it. A damaged file can contain anything. */
export type Row = Readonly<Record<string, unknown>>;

/**
 * Each row stores a hash of its columns, which reveals a changed column or a row stored under the
 * wrong key.
 */
const rowHash = (...columns: readonly (string | number | null)[]): string =>
  hash('sha256', JSON.stringify(columns));

export function entryWriter(database: DatabaseSync): (place: SpaceKey, entry: StoredEntry) => void {
  const write = database.prepare('INSERT OR REPLACE INTO entries VALUES (?, ?, ?, ?, ?)');
  return ({ space, key }, { text = null, revision, expiresAtMs }) => {
    const value = expiresAtMs === undefined ? text : `@${expiresAtMs} ${text}`;
    write.run(space, key, value, revision, rowHash(space, key, value, revision));
  };
}

export function spaceWriter(
  database: DatabaseSync,
): (space: string, counters: SpaceCounters) => void {
  const write = database.prepare('INSERT OR REPLACE INTO spaces VALUES (?, ?, ?, ?, ?)');
  return (space, { live, deleted, floor }) => {
    write.run(space, live, deleted, floor, rowHash(space, live, deleted, floor));
  };
}

/** Returns the entry of a row, or undefined if the row fails its checksum. */
export function verifiedEntry({ space, key }: SpaceKey, row: Row): StoredEntry | undefined {
  const { value, revision, hash: found } = row;
  if (value !== null && typeof value !== 'string') return undefined;
  if (typeof revision !== 'number' || rowHash(space, key, value, revision) !== found)
    return undefined;
  // An expiring value is prefixed with `@<time>`. JSON never starts with `@`.
  const [, expiresAt, text = value] = /^@(\d+(?:\.\d+)?) (.*)$/s.exec(value ?? '') ?? [];
  return {
    text: text ?? undefined,
    revision,
    expiresAtMs: expiresAt === undefined ? undefined : Number(expiresAt),
  };
}

/** Returns the counters of a space, or undefined if the row fails its checksum. */
export function verifiedCounters(space: string, row: Row): SpaceCounters | undefined {
  const { live, deleted, floor, hash: found } = row;
  if (typeof live !== 'number' || typeof deleted !== 'number' || typeof floor !== 'number')
    return undefined;
  return rowHash(space, live, deleted, floor) === found ? { live, deleted, floor } : undefined;
}

/**
 * Returns the first damage, with entries numbered in key order.
 * @throws SQLite errors that do not indicate corruption
 */
export function checkKeyValueFile(file: string, inPlace = false): Damage | undefined {
  const counts = new Map<string, SpaceCounters>();
  let sequence = 1;
  try {
    using database = inPlace ? openInPlace(file) : openReadOnly(file);
    rejectNewerSchema(database, KEY_VALUE_SCHEMA);
    database.exec('BEGIN');
    for (const { place, entry } of entriesOf(database)) {
      if (!entry)
        return { sequence, reason: `an entry of ${place.space} does not match its checksum` };
      count(counts, place.space, entry);
      sequence += 1;
    }
    const mode = inPlace ? journalModeIn(file) : undefined;
    const defect =
      structuralDefect(database, KEY_VALUE_SCHEMA, mode) ?? counterMismatch(database, counts);
    return defect === undefined ? undefined : { sequence, reason: defect };
  } catch (thrown) {
    if (!indicatesCorruption(thrown)) throw thrown;
    return { sequence, reason: reasonOf(thrown) };
  }
}

/**
 * Quarantines the damaged file and replaces it with one that holds every entry that still verifies.
 * Entries are not chained, so a lost entry leaves no trace and its key may reuse revisions.
 */
export function keepReadable(file: string, damage: Damage): Recovered {
  createKeyValue(file, (target) => {
    const counts = new Map<string, SpaceCounters>();
    const writeEntry = entryWriter(target);
    const writeSpace = spaceWriter(target);
    if (!fs.existsSync(file)) return;
    try {
      using source = openReadOnly(file);
      for (const { place, entry } of entriesOf(source)) {
        if (!entry) continue;
        writeEntry(place, entry);
        count(counts, place.space, entry);
      }
    } catch (thrown) {
      if (!indicatesCorruption(thrown)) throw thrown;
    }
    for (const [space, counters] of counts) writeSpace(space, counters);
  });
  return replaceDamaged(file, damage);
}

/**
 * Creates an empty store if none exists. Returns damage if only the write-ahead log remains,
 * because SQLite would apply that log to a new database.
 */
export function createIfMissing(file: string): Damage | undefined {
  if (fs.existsSync(file)) return undefined;
  if (fs.existsSync(`${file}-wal`)) return { sequence: 1, reason: 'the database file is missing' };
  createKeyValue(file, () => undefined);
  fs.renameSync(newFileOf(file), file);
  syncFolder(file);
  return undefined;
}

/** A live key as it is stored in the file. */
export interface StoredKeyValue extends SpaceKey {
  readonly value: Json;
  readonly revision: number;
}

/**
 * Reads all keys of a store that is closed or open in this process.
 * @throws SQLite errors, or an Error for a damaged entry
 */
export function readKeyValueFile(file: string): readonly StoredKeyValue[] {
  const writer = writerOf(file);
  using reader = writer ? undefined : openInPlace(file);
  return [...entriesOf(writer ?? (reader as DatabaseSync))].flatMap(({ place, entry }) => {
    if (!entry) throw new Error(`${file}: the entry ${place.space}/${place.key} is damaged`);
    const { text, revision } = entry;
    return text === undefined ? [] : { ...place, value: JSON.parse(text) as Json, revision };
  });
}

/** Creates the store under its temporary name. */
function createKeyValue(file: string, fill: (database: DatabaseSync) => void): void {
  removeUnfinished(file);
  createDatabase(newFileOf(file), KEY_VALUE_SCHEMA, fill);
}

function* entriesOf(
  database: DatabaseSync,
): Generator<{ readonly place: SpaceKey; readonly entry: StoredEntry | undefined }> {
  for (const row of database.prepare('SELECT * FROM entries ORDER BY space, key').iterate()) {
    const place = { space: String(row.space), key: String(row.key) };
    yield { place, entry: verifiedEntry(place, row) };
  }
}

/**
 * Sets the floor of a recounted space to its highest revision, which is safe even if deleted keys
 * below it were lost.
 */
function count(counts: Map<string, SpaceCounters>, space: string, entry: StoredEntry): void {
  const { live, deleted, floor } = counts.get(space) ?? NEW_SPACE;
  const exists = entry.text !== undefined;
  counts.set(space, {
    live: live + (exists ? 1 : 0),
    deleted: deleted + (exists ? 0 : 1),
    floor: Math.max(floor, entry.revision),
  });
}

function counterMismatch(
  database: DatabaseSync,
  counts: ReadonlyMap<string, SpaceCounters>,
): string | undefined {
  const spaces = new Set(counts.keys());
  for (const row of database.prepare('SELECT * FROM spaces').iterate()) {
    const space = String(row.space);
    const { live, deleted } = counts.get(space) ?? NEW_SPACE;
    const counters = verifiedCounters(space, row);
    if (counters?.live !== live || counters.deleted !== deleted)
      return `the counters of ${space} do not match its entries`;
    spaces.delete(space);
  }
  return spaces.size === 0 ? undefined : `the counters of ${[...spaces][0]} are missing`;
}
