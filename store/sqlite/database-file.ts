/**
 * Creates, checks and opens the SQLite files of this module.
 * - A file is created as `<file>.new` and renamed, so a file with the final name always has its
 * tables.
 * - Integrity checks use a read-only connection. Closing a writable one would checkpoint and delete
 * the write-ahead log, which destroys the evidence in a damaged log.
 * - Writes use WAL and `synchronous=FULL`, so each commit is fsynced before it is acknowledged. The
 * lock is exclusive because stream positions, counts and the chain head are cached in memory, and a
 * second writer would invalidate them.
 */
import fs from 'node:fs';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { SkeinException, skeinError } from '../../contracts/index.ts';
import { addWriter, INCREMENTAL_VACUUM, pragmaValue } from './open-databases.ts';

/**
 * The exact schema that a file must have. `tables` maps each table name to its CREATE statement.
 */
export interface DatabaseSchema {
  readonly applicationId: number;
  readonly version: number;
  readonly tables: Readonly<Record<string, string>>;
}

/** Files are private regardless of the directory's mode. */
const OWNER_ONLY = 0o600;

/** Suffixes of SQLite's sidecar files and of a journal's head file. */
export const SIDECAR_SUFFIXES = ['-wal', '-shm', '-journal', '-head'] as const;

const earlierFolders = new Set<string>();

/** Sets whether a folder's new databases must suit the releases before format 5, which reject a file that can shrink. */
export function setEarlierLayout(folder: string, isNeeded: boolean): void {
  if (isNeeded) earlierFolders.add(path.resolve(folder));
  else earlierFolders.delete(path.resolve(folder));
}

/**
 * Creates `file`, which must not exist, and runs `fill` in the same transaction. On return the
 * database is durable, closed and has no sidecar files. The caller syncs the directory entry with
 * `syncFolder`.
 * @throws SQLite and file system errors
 */
export function createDatabase(
  file: string,
  schema: DatabaseSchema,
  fill: (database: DatabaseSync) => void,
): void {
  // SQLite would create the file world-readable under the usual umask. Sidecar files inherit this
  // mode.
  fs.closeSync(fs.openSync(file, 'wx', OWNER_ONLY));
  using database = new DatabaseSync(file);
  database.exec('PRAGMA synchronous = FULL');
  if (!earlierFolders.has(path.dirname(path.resolve(file)))) database.exec(INCREMENTAL_VACUUM);
  database.exec('BEGIN IMMEDIATE');
  for (const statement of Object.values(schema.tables)) database.exec(statement);
  database.exec(`PRAGMA application_id = ${schema.applicationId}`);
  database.exec(`PRAGMA user_version = ${schema.version}`);
  fill(database);
  database.exec('COMMIT');
  database.exec('PRAGMA journal_mode = WAL');
}

/**
 * Opens a read-only connection. A writer's lock is only detected at the first read.
 * @throws SQLite errors
 */
export const openReadOnly = (file: string): DatabaseSync =>
  new DatabaseSync(file, { readOnly: true });

/**
 * Opens a database for reading without creating a write-ahead log. After a clean shutdown there is
 * no log, so the file is opened as immutable. If a log exists, SQLite reads through it and adds its
 * index file (`-shm`).
 * @throws SQLite errors
 */
export const openInPlace = (file: string): DatabaseSync => {
  if (fs.existsSync(`${file}-wal`)) return openReadOnly(file);
  return openImmutable(file);
};

/**
 * Opens a database file as it is, ignoring locks and the write-ahead log.
 * @throws SQLite errors
 */
export const openImmutable = (file: string): DatabaseSync => {
  const url = pathToFileURL(file);
  url.searchParams.set('immutable', '1');
  return new DatabaseSync(url, { readOnly: true });
};

/**
 * Reads the journal mode from the file header, because SQLite reports none for an immutable file.
 * https://sqlite.org/fileformat.html
 */
export function journalModeIn(file: string): string {
  const descriptor = fs.openSync(file, 'r');
  try {
    const bytes = Buffer.alloc(2);
    fs.readSync(descriptor, bytes, 0, 2, FORMAT_VERSIONS_AT);
    return bytes.every((version) => version === WAL_FORMAT) ? 'wal' : 'another';
  } finally {
    fs.closeSync(descriptor);
  }
}
const FORMAT_VERSIONS_AT = 18;
const WAL_FORMAT = 2;
const FULL_VACUUM = 1;

/**
 * Opens a database for writing and takes the exclusive lock.
 * @throws SQLite errors; BUSY if another process has the file open
 */
export function openForWriting(file: string): DatabaseSync {
  // SQLite would create a missing file without its tables.
  fs.accessSync(file, fs.constants.R_OK | fs.constants.W_OK);
  for (const each of [file, ...SIDECAR_SUFFIXES.map((ending) => file + ending)])
    if (fs.existsSync(each)) fs.chmodSync(each, OWNER_ONLY);
  const database = new DatabaseSync(file);
  try {
    database.exec('PRAGMA locking_mode = EXCLUSIVE');
    database.exec('PRAGMA synchronous = FULL');
    database.exec('BEGIN IMMEDIATE; COMMIT');
    // The integrity check leaves this index file behind. A connection with an exclusive lock keeps
    // the index in memory instead.
    fs.rmSync(`${file}-shm`, { force: true });
    addWriter(file, database);
    return database;
  } catch (thrown) {
    database.close();
    throw thrown;
  }
}

/**
 * Checks the header, the schema and the page structure, but not the rows. The page check reads the
 * whole file (1.4 s per GB) and is skipped above `bytesMax`.
 * @returns a description of the defect, or undefined
 * @throws SQLite errors
 */
export function structuralDefect(
  database: DatabaseSync,
  schema: DatabaseSchema,
  journalMode = pragmaValue(database, 'journal_mode'),
  bytesMax = Number.POSITIVE_INFINITY,
): string | undefined {
  const expected = {
    application_id: schema.applicationId,
    user_version: schema.version,
    encoding: 'UTF-8',
  };
  if (journalMode !== 'wal') return `the database's journal_mode is ${journalMode}, expected wal`;
  for (const [pragma, value] of Object.entries(expected)) {
    const found = pragmaValue(database, pragma);
    if (found !== value) return `the database's ${pragma} is ${found}, expected ${value}`;
  }
  if (pragmaValue(database, 'auto_vacuum') === FULL_VACUUM)
    return "the database's auto_vacuum is full, expected incremental or none";
  if (!hasTables(database, schema)) return 'the database does not have the expected tables';
  const bytes =
    Number(pragmaValue(database, 'page_count')) * Number(pragmaValue(database, 'page_size'));
  if (bytes > bytesMax) return undefined;
  const check = pragmaValue(database, 'quick_check(1)');
  return check === 'ok' ? undefined : `the database has damaged pages: ${String(check).trim()}`;
}

function hasTables(database: DatabaseSync, { tables }: DatabaseSchema): boolean {
  const found = database.prepare('SELECT name, sql FROM sqlite_schema').all();
  return (
    found.length === Object.keys(tables).length &&
    found.every(({ name, sql }) => tables[String(name)] === sql)
  );
}

/**
 * Rejects a file with the schema of a newer release. Such a file is intact, so a downgraded node
 * must not quarantine it as damaged.
 * @throws DATA_TOO_NEW as a `SkeinException`, or SQLite errors
 */
export function rejectNewerSchema(
  database: DatabaseSync,
  schema: DatabaseSchema,
  ...earlier: readonly DatabaseSchema[]
): void {
  const version = Number(pragmaValue(database, 'user_version'));
  if (version <= schema.version || [schema, ...earlier].some((known) => hasTables(database, known)))
    return;
  const facts = { file: database.location() ?? 'it', format: version, known: schema.version };
  throw new SkeinException(skeinError('DATA_TOO_NEW', facts));
}

/** Fsyncs the directory that contains `file`, which makes its creation or renaming durable. */
export function syncFolder(file: string): void {
  const descriptor = fs.openSync(path.dirname(path.resolve(file)), 'r');
  try {
    fs.fsyncSync(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}

/**
 * Writes a small file atomically and durably.
 * @throws file system errors
 */
export function writeFileDurably(
  file: string,
  content: string | Uint8Array,
  mode = OWNER_ONLY,
): void {
  const partial = `${file}.partial`;
  fs.rmSync(partial, { force: true });
  fs.writeFileSync(partial, content, { flush: true, mode });
  fs.renameSync(partial, file);
  syncFolder(file);
}
