/** Takes a consistent snapshot of a database, even while this process writes to it. */
import fs from 'node:fs';
import { backup } from 'node:sqlite';
import { livePagesOf } from '../backup/live-pages.ts';
import { headFileOf, headRecord } from '../journal/head-file.ts';
import { readHeadRow } from '../journal/journal-file.ts';
import { openImmutable, openReadOnly, writeFileDurably } from './database-file.ts';
import { writerOf } from './open-databases.ts';

/**
 * Copies `file` to `to`, which must not exist, without the remains of deleted rows.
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
  await eraseFreeSpace(to);
  const head = headOfSnapshot(file, to);
  if (head !== undefined) writeFileDurably(headFileOf(to), head);
}

async function eraseFreeSpace(file: string): Promise<void> {
  await using opened = await fs.promises.open(file, 'r+');
  await opened.writeFile(livePagesOf(opened));
}

/**
 * Returns the head file for a snapshot of a journal, or undefined for another database. The journal's
 * own head file may have advanced since, and would make the snapshot look truncated.
 * @throws SQLite errors
 */
export function headOfSnapshot(file: string, snapshot = file): string | undefined {
  if (!fs.existsSync(headFileOf(file))) return undefined;
  using database = openImmutable(snapshot);
  const head = readHeadRow(database);
  return head === 'damaged' ? undefined : headRecord(head);
}
