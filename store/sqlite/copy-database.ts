/** Takes a consistent snapshot of a database, even while this process writes to it. */
import fs from 'node:fs';
import { backup } from 'node:sqlite';
import { createHeadFile, headFileOf } from '../journal/head-file.ts';
import { readHeadRow } from '../journal/journal-file.ts';
import { openReadOnly } from './database-file.ts';
import { writerOf } from './open-databases.ts';

/**
 * Copies `file` to `to`, which must not exist.
 * @throws SQLite and file system errors; "locked" if another process is writing
 */
export async function copyDatabase(file: string, to: string): Promise<void> {
  fs.closeSync(fs.openSync(to, 'wx', 0o600));
  const writer = writerOf(file);
  const source = writer ?? openReadOnly(file);
  try {
    await backup(source, to);
  } finally {
    if (!writer) source.close();
  }
  if (!fs.existsSync(headFileOf(file))) return;
  // The source's head file may have advanced since the snapshot, and would make the copy look
  // truncated.
  using copy = openReadOnly(to);
  const head = readHeadRow(copy);
  if (head !== 'damaged') createHeadFile(to, head);
}
