/**
 * Rewrites the databases of earlier releases, which cannot shrink and may hold deleted rows. That
 * blocks the thread, so a node does it while it starts.
 */
import fs from 'node:fs';
import { join, resolve } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { formatSize, type Log, MIB, reasonOf } from '../../contracts/index.ts';
import { isFrozen } from '../backup/frozen-databases.ts';
import { openForWriting, openImmutable } from './database-file.ts';
import { INCREMENTAL_VACUUM, pragmaValue, sizeOf, writerOf } from './open-databases.ts';

const DATABASES =
  /^(accounts|actors|actor-partitions|journal|kv|memories|node-logs|partitions|runs)\.db$/;
const SPARE_BYTES = 64 * MIB;

/** A file that cannot be rewritten stays as it is, and is logged. `announce` is awaited before each rewrite. */
export async function rewriteDatabases(
  folder: string,
  log: Pick<Log, 'warn'>,
  announce: (text: string) => Promise<void>,
): Promise<void> {
  for (const name of fs.readdirSync(folder).filter((each) => DATABASES.test(each))) {
    const file = join(folder, name);
    try {
      if (!isOutdated(file)) continue;
      await announce(`migration: rewriting ${name} (${formatSize(fs.statSync(file).size)})`);
      const writer = writerOf(file);
      using own = writer ? undefined : openForWriting(file);
      const database = writer ?? own;
      if (database && !isFrozen(database)) rewrite(database, folder, `${file}-rewrite.partial`);
    } catch (thrown) {
      log.warn('a database of an earlier release was not rewritten, so it cannot shrink', {
        file,
        reason: reasonOf(thrown),
      });
    }
  }
}

function isOutdated(file: string): boolean {
  const writer = writerOf(file);
  if (writer) return pragmaValue(writer, 'auto_vacuum') === 0;
  // The store must check the log of a crashed node before anything applies it.
  if (fs.statSync(`${file}-wal`, { throwIfNoEntry: false })?.size) return false;
  using database = openImmutable(file);
  return pragmaValue(database, 'auto_vacuum') === 0;
}

/** `mark` exists meanwhile, so that a supervisor which kills a slow start does not do so for ever. */
function rewrite(database: DatabaseSync, folder: string, mark: string): void {
  if (fs.existsSync(mark))
    throw new Error(
      `an earlier attempt was interrupted. Delete ${mark} to retry at the next start`,
    );
  // SQLite writes a temporary copy, and then the same again to the write-ahead log.
  const neededBytes = 2 * sizeOf(database).used + SPARE_BYTES;
  const { bavail, bsize } = fs.statfsSync(folder);
  if (bavail * bsize < neededBytes)
    throw new Error(`the next start needs ${formatSize(neededBytes)} of free space for that`);
  fs.writeFileSync(mark, '', { mode: 0o600 });
  try {
    // The system's temporary folder may be small, and less protected.
    database.exec(`PRAGMA temp_store_directory = '${resolve(folder).replaceAll("'", "''")}'`);
    database.exec(`${INCREMENTAL_VACUUM}; VACUUM; PRAGMA wal_checkpoint(TRUNCATE)`);
  } finally {
    fs.rmSync(mark);
    database.exec("PRAGMA temp_store_directory = ''");
  }
}
