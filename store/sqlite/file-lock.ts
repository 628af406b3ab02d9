/** A lock between processes. It is SQLite's file lock, which the operating system releases when its holder dies. */
import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { isBusy } from './errors.ts';

/**
 * Returns undefined if someone else still holds the lock after `waitMs`, during which the thread blocks.
 * Disposing releases the lock and leaves the empty file.
 * @throws what SQLite or the file system threw
 */
export function tryLock(file: string, waitMs = 0): Disposable | undefined {
  // Closing a descriptor of an existing file would release the locks that this process holds on it.
  if (!fs.existsSync(file)) fs.closeSync(fs.openSync(file, 'a', 0o600));
  const database = new DatabaseSync(file, { timeout: waitMs });
  try {
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
    return database;
  } catch (thrown) {
    database.close();
    if (isBusy(thrown)) return undefined;
    throw thrown;
  }
}
