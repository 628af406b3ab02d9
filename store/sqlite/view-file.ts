/**
 * Opens a database that holds only a view derived from a journal. Rebuilding it is cheaper than
 * diagnosing it.
 */
import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { addWriter, INCREMENTAL_VACUUM, pragmaValue } from './open-databases.ts';

const OWNER_ONLY = 0o600;
/** Opening a larger file skips the page check. */
const CHECKED_BYTES = 64 * 1024 * 1024;

/**
 * Opens the view, in memory if `file` is undefined. A damaged file or one with another version is
 * recreated empty.
 * @throws SQLite errors
 */
export function openView(
  file: string | undefined,
  { schema, version }: { readonly schema: string; readonly version: number },
): DatabaseSync {
  const open = (): DatabaseSync => {
    // SQLite would create the file with the default mode. Sidecar files inherit this mode.
    if (file !== undefined) fs.closeSync(fs.openSync(file, 'a', OWNER_ONLY));
    const database = new DatabaseSync(file ?? ':memory:');
    try {
      if (pragmaValue(database, 'page_count') === 0) database.exec(INCREMENTAL_VACUUM);
      database.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL');
      const { user_version: found } = database.prepare('PRAGMA user_version').get() ?? {};
      if (found === 0) database.exec(`${schema}; PRAGMA user_version = ${version}`);
      else if (found !== version) throw new Error('the view has a different schema version');
      const { size = 0 } = (file && fs.statSync(file)) || {};
      const check = size < CHECKED_BYTES && database.prepare('PRAGMA quick_check(1)').get();
      if (check && check.quick_check !== 'ok') throw new Error('the view is damaged');
      if (file !== undefined) addWriter(file, database);
      return database;
    } catch (thrown) {
      database.close();
      throw thrown;
    }
  };
  try {
    return open();
  } catch {
    for (const ending of ['', '-wal', '-shm']) fs.rmSync(`${file}${ending}`, { force: true });
    return open();
  }
}
