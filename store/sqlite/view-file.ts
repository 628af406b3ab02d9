/** A database that follows a journal, and holds nothing else: it costs less to make it anew than to find out what is wrong with it. */
import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';

const OWNER_ONLY = 0o600;
/** Of a larger file an opening does not read the pages. */
const CHECKED_BYTES = 64 * 1024 * 1024;

/** One that is damaged or of another version begins empty. `file`: undefined for one in memory. @throws what SQLite threw */
export function openView(
  file: string | undefined,
  { schema, version }: { readonly schema: string; readonly version: number },
): DatabaseSync {
  const open = (): DatabaseSync => {
    // SQLite would make it as the process makes files; its companions get the mode of the file.
    if (file !== undefined) fs.closeSync(fs.openSync(file, 'a', OWNER_ONLY));
    const database = new DatabaseSync(file ?? ':memory:');
    try {
      database.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL');
      const { user_version: found } = database.prepare('PRAGMA user_version').get() ?? {};
      if (found === 0) database.exec(`${schema}; PRAGMA user_version = ${version}`);
      else if (found !== version) throw new Error('it is of another version');
      const { size = 0 } = (file && fs.statSync(file)) || {};
      const judged = size < CHECKED_BYTES && database.prepare('PRAGMA quick_check(1)').get();
      if (judged && judged.quick_check !== 'ok') throw new Error('it is damaged');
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
