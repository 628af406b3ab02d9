/** Making a journal file: a new one, or one that holds the verified events of a damaged one. */
import fs from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { invariant } from '../../contracts/index.ts';
import { COMPANIONS, createDatabase, openReadOnly, syncFolder } from '../sqlite/database-file.ts';
import {
  newFileOf,
  type Recovered,
  removeUnfinished,
  replaceDamaged,
} from '../sqlite/quarantine.ts';
import { chainVerifier, type Damage } from './chain-verifier.ts';
import { type ChainHead, GENESIS } from './hash-chain.ts';
import { createHeadFile, readHeadFile } from './head-file.ts';
import { eventsAfter, INSERT_EVENT, JOURNAL_SHAPE, WRITE_HEAD } from './journal-file.ts';
import { StreamIndex } from './stream-index.ts';

/**
 * Creates an empty journal where there was none. The head file comes first, so that a database always has one.
 * @returns the damage when the database is gone but something speaks of it  @throws what the file system or SQLite threw
 */
export function createIfMissing(file: string): Damage | undefined {
  if (fs.existsSync(file)) return undefined;
  const head = readHeadFile(file);
  const neverWritten = head === 'missing' || (typeof head === 'object' && head.count === 0);
  if (!neverWritten || fs.existsSync(`${file}-wal`))
    return { sequence: 1, reason: 'the database file is missing' };
  createHeadFile(file, GENESIS);
  createJournal(file, () => GENESIS);
  fs.renameSync(newFileOf(file), file);
  syncFolder(file);
  return undefined;
}

/**
 * Sets the damaged files aside and puts a new journal in their place that holds exactly the events before the damage, each
 * verified once more as it is copied. `source`: where they can be read.
 */
export function keepPrefix(file: string, { sequence, reason }: Damage, source = file): Recovered {
  let head = GENESIS;
  createJournal(file, (database) => {
    if (sequence > 1) head = copyEvents(source, database, sequence - 1);
    return head;
  });
  return replaceDamaged(file, { sequence, reason, head });
}

/**
 * SQLite reads nothing of a file that is shorter than it says: a copy that is made as long again gives what stands before the end.
 * Undefined: the file is not cut short. https://sqlite.org/fileformat.html
 */
export function copyIfCut(file: string): string | undefined {
  const { size = 0 } = fs.statSync(file, { throwIfNoEntry: false }) ?? {};
  if (size < HEADER_BYTES) return undefined;
  const header = Buffer.alloc(HEADER_BYTES);
  const descriptor = fs.openSync(file, 'r');
  fs.readSync(descriptor, header, 0, HEADER_BYTES, 0);
  fs.closeSync(descriptor);
  const pageBytes = header.readUInt16BE(16);
  const bytes = (pageBytes === 1 ? 65_536 : pageBytes) * header.readUInt32BE(28);
  // A header that was changed may say anything.
  if (size >= bytes || bytes > size * 2) return undefined;
  const copy = `${file}.whole`;
  removeCopy(copy);
  fs.copyFileSync(file, copy);
  fs.truncateSync(copy, bytes);
  if (fs.existsSync(`${file}-wal`)) fs.copyFileSync(`${file}-wal`, `${copy}-wal`);
  return copy;
}
const HEADER_BYTES = 100;

export function removeCopy(copy: string): void {
  for (const suffix of ['', ...COMPANIONS]) fs.rmSync(copy + suffix, { force: true });
}

/** Under its provisional name. */
function createJournal(file: string, fill: (database: DatabaseSync) => ChainHead): void {
  removeUnfinished(file);
  createDatabase(newFileOf(file), JOURNAL_SHAPE, (database) => {
    const { count, hash } = fill(database);
    database.prepare(WRITE_HEAD).run(count, hash);
  });
}

function copyEvents(from: string, to: DatabaseSync, count: number): ChainHead {
  using source = openReadOnly(from);
  const insert = to.prepare(INSERT_EVENT);
  const verifier = chainVerifier(new StreamIndex(), []);
  for (const row of eventsAfter(source)(0)) {
    const damage = verifier.accept(row);
    invariant(!damage, 'events that were verified a moment ago verify again');
    insert.run(row.sequence as number, row.event as string, row.hash as string);
    if (verifier.head().count === count) break;
  }
  invariant(verifier.head().count === count, 'all events before the damage can be read again');
  return verifier.head();
}
