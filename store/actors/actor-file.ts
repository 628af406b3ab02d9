/** The SQLite file that holds the rows of virtual actors: the only copy on a standalone node, and a cache in a cluster. */
import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import {
  createDatabase,
  type DatabaseSchema,
  journalModeIn,
  openForWriting,
  openInPlace,
  openReadOnly,
  rejectNewerSchema,
  SIDECAR_SUFFIXES,
  structuralDefect,
  syncFolder,
} from '../sqlite/database-file.ts';
import { indicatesCorruption, openFailure } from '../sqlite/errors.ts';
import {
  finishReplacement,
  newFileOf,
  type Recovered,
  removeUnfinished,
  replaceDamaged,
} from '../sqlite/quarantine.ts';
import { writeAheadLog } from '../sqlite/write-ahead-log.ts';
import { ActorTable } from './actor-table.ts';
import { checksumOf } from './partition-rows.ts';

const ACTOR_SCHEMA: DatabaseSchema = {
  applicationId: 0x536b4163,
  version: 1,
  tables: {
    partitions:
      'CREATE TABLE partitions (id INTEGER PRIMARY KEY, name TEXT NOT NULL, position INTEGER NOT NULL, whole_at INTEGER NOT NULL) STRICT',
    rows: 'CREATE TABLE rows (id INTEGER PRIMARY KEY, part INTEGER NOT NULL, key TEXT NOT NULL, field TEXT NOT NULL, due INTEGER, position INTEGER, checksum INTEGER NOT NULL, value TEXT) STRICT',
    rows_by_key: 'CREATE UNIQUE INDEX rows_by_key ON rows (part, key, field)',
    rows_by_due: 'CREATE INDEX rows_by_due ON rows (part, due) WHERE due IS NOT NULL',
    rows_by_position:
      'CREATE INDEX rows_by_position ON rows (part, position) WHERE position IS NOT NULL',
  },
};

/** A larger file is not scanned at each start. Every row is still checked when it is read. */
const CHECKED_BYTES_MAX = 64 * 1024 * 1024;
const CACHE_KIB = 32 * 1024;

/** How to open the file of actor rows. */
export interface ActorFileOptions {
  /** Undefined keeps the rows in memory. */
  readonly file: string | undefined;
  /**
   * A `cache` is not synced at each commit, and is emptied if it is damaged. Otherwise a damaged file
   * is refused, or with `keep-readable` quarantined and replaced by its readable rows.
   */
  readonly mode: 'durable' | 'keep-readable' | 'cache';
  /** Called when a damaged file has been quarantined. */
  readonly onRecovered?: (recovered: Recovered) => void;
}

/** Opens the file, creating it if necessary. Fails with JOURNAL_CORRUPT, JOURNAL_UNAVAILABLE or DATA_TOO_NEW. */
export function openActorTable({ file, mode, onRecovered }: ActorFileOptions): Result<ActorTable> {
  try {
    if (file === undefined) return success(new ActorTable(memoryActorDatabase(), 'memory'));
    finishReplacement(file);
    const reason = damageOf(file, { isThorough: mode === 'keep-readable' });
    if (reason !== undefined) {
      if (mode === 'durable') return failure('JOURNAL_CORRUPT', { file, sequence: 1, reason });
      if (mode === 'keep-readable') {
        const recovered = keepReadable(file, reason);
        onRecovered?.(recovered);
      } else
        for (const suffix of ['', ...SIDECAR_SUFFIXES]) fs.rmSync(file + suffix, { force: true });
    }
    if (!fs.existsSync(file)) create(file);
    const database = openForWriting(file);
    database.exec(`PRAGMA cache_size = -${CACHE_KIB}`);
    if (mode === 'cache') database.exec('PRAGMA synchronous = NORMAL');
    return success(
      new ActorTable(
        database,
        file,
        mode === 'cache' ? { isCache: true } : { log: writeAheadLog(file) },
      ),
    );
  } catch (thrown) {
    return openFailure(thrown);
  }
}

/**
 * Returns what is wrong with a file that no process has open, or undefined if it is intact or absent.
 * A thorough check reads every row.
 * @throws DATA_TOO_NEW as a `SkeinException`, or SQLite errors that do not indicate corruption
 */
export function damageOf(
  file: string,
  { isThorough = false, inPlace = false } = {},
): string | undefined {
  if (!fs.existsSync(file))
    return fs.existsSync(`${file}-wal`) ? 'the database file is missing' : undefined;
  try {
    using database = inPlace ? openInPlace(file) : openReadOnly(file);
    rejectNewerSchema(database, ACTOR_SCHEMA);
    const mode = inPlace ? journalModeIn(file) : undefined;
    const bytesMax = isThorough ? undefined : CHECKED_BYTES_MAX;
    const defect = structuralDefect(database, ACTOR_SCHEMA, mode, bytesMax);
    if (defect !== undefined || !isThorough) return defect;
    const isIntact = database.prepare('SELECT * FROM rows').iterate().every(hasValidChecksum);
    return isIntact ? undefined : 'a row does not match its checksum';
  } catch (thrown) {
    if (!indicatesCorruption(thrown)) throw thrown;
    return reasonOf(thrown);
  }
}

const hasValidChecksum = ({ key, field, value, checksum }: Record<string, unknown>): boolean =>
  checksumOf(String(key), String(field), value as string | null) === checksum;

/** Returns an empty database in memory, with the tables of an actor file. */
export function memoryActorDatabase(): DatabaseSync {
  const database = new DatabaseSync(':memory:');
  for (const statement of Object.values(ACTOR_SCHEMA.tables)) database.exec(statement);
  return database;
}

function create(file: string): void {
  removeUnfinished(file);
  createDatabase(newFileOf(file), ACTOR_SCHEMA, () => undefined);
  fs.renameSync(newFileOf(file), file);
  syncFolder(file);
}

/** Each table is read from both ends, so that one damaged page costs only its own rows. */
function keepReadable(file: string, reason: string): Recovered {
  removeUnfinished(file);
  createDatabase(newFileOf(file), ACTOR_SCHEMA, (target) => {
    for (const table of ['partitions', 'rows'])
      for (const order of ['ASC', 'DESC'])
        try {
          using source = openReadOnly(file);
          const select = source.prepare(`SELECT * FROM ${table} ORDER BY id ${order}`);
          const marks = select.columns().map(() => '?');
          const insert = target.prepare(`INSERT OR IGNORE INTO ${table} VALUES (${marks.join()})`);
          for (const row of select.iterate())
            if (table !== 'rows' || hasValidChecksum(row)) insert.run(...Object.values(row));
        } catch (thrown) {
          if (fs.existsSync(file) && !indicatesCorruption(thrown)) throw thrown;
        }
    // Rows whose partition is lost must not become those of a new one.
    target.exec('DELETE FROM rows WHERE part NOT IN (SELECT id FROM partitions)');
  });
  return replaceDamaged(file, { sequence: 1, reason });
}
