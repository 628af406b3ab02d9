/** Copies of databases as they were at one moment, also of those that are written to meanwhile. */
import fs from 'node:fs';
import { backup } from 'node:sqlite';
import { createHeadFile, headFileOf } from '../journal/head-file.ts';
import { readHeadRow } from '../journal/journal-file.ts';
import { openReadOnly, writerOf } from './database-file.ts';

/** `to` must not exist. @throws what SQLite or the file system threw: locked, when another process writes to it */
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
  // A journal that had come further by now would say of its copy that the end is missing.
  using copy = openReadOnly(to);
  const head = readHeadRow(copy);
  if (head !== 'damaged') createHeadFile(to, head);
}
