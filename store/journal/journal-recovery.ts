/** Creates journal files, either empty or from the verified events of a damaged journal. */
import fs from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { invariant } from '../../contracts/index.ts';
import {
  createDatabase,
  openReadOnly,
  SIDECAR_SUFFIXES,
  syncFolder,
} from '../sqlite/database-file.ts';
import {
  newFileOf,
  type Recovered,
  removeUnfinished,
  replaceDamaged,
} from '../sqlite/quarantine.ts';
import { chainVerifier, type Damage } from './chain-verifier.ts';
import { type ChainHead, GENESIS } from './hash-chain.ts';
import { createHeadFile, readHeadFile } from './head-file.ts';
import { INSERT_EVENT, WRITE_HEAD } from './journal-file.ts';
import { JOURNAL_SCHEMA } from './journal-schema.ts';
import { RowReader } from './row-reader.ts';
import { StreamIndex } from './stream-index.ts';

/**
 * Creates an empty journal if none exists. The head file is written first, so that a database
 * always has one.
 * @returns damage if the database is missing but its head file or log shows that it existed
 * @throws SQLite and file system errors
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
 * Quarantines the damaged files and replaces them with a journal of exactly the events before the
 * damage. The events are read from `source` and verified again as they are copied.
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
 * SQLite reads nothing from a file that is shorter than its header says. This pads a copy to the
 * full length, so that the remaining pages can be read. Returns undefined if the file is not
 * truncated. https://sqlite.org/fileformat.html
 */
export function padIfTruncated(file: string): string | undefined {
  const { size = 0 } = fs.statSync(file, { throwIfNoEntry: false }) ?? {};
  if (size < HEADER_BYTES) return undefined;
  const header = Buffer.alloc(HEADER_BYTES);
  const descriptor = fs.openSync(file, 'r');
  fs.readSync(descriptor, header, 0, HEADER_BYTES, 0);
  fs.closeSync(descriptor);
  const pageBytes = header.readUInt16BE(16);
  const bytes = (pageBytes === 1 ? 65_536 : pageBytes) * header.readUInt32BE(28);
  // A corrupt header may claim any size.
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
  for (const suffix of ['', ...SIDECAR_SUFFIXES]) fs.rmSync(copy + suffix, { force: true });
}

/** Creates the journal under its temporary name. */
function createJournal(file: string, fill: (database: DatabaseSync) => ChainHead): void {
  removeUnfinished(file);
  createDatabase(newFileOf(file), JOURNAL_SCHEMA, (database) => {
    const { count, hash } = fill(database);
    database.prepare(WRITE_HEAD).run(count, hash);
  });
}

function copyEvents(from: string, to: DatabaseSync, count: number): ChainHead {
  using source = openReadOnly(from);
  const insert = to.prepare(INSERT_EVENT);
  const verifier = chainVerifier(new StreamIndex(), []);
  for (const row of new RowReader(source).rowsAfter(0)) {
    const damage = verifier.accept(row);
    invariant(!damage, 'events that were just verified still verify');
    insert.run(row.sequence as number, row.event as string, row.hash as string);
    if (verifier.head().count === count) break;
  }
  invariant(verifier.head().count === count, 'all events before the damage can be read again');
  return verifier.head();
}
