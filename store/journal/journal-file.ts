/** The integrity check of a journal's file, and the queries that its writers share. */
import type { DatabaseSync } from 'node:sqlite';
import { reasonOf, type Timers } from '../../contracts/index.ts';
import {
  journalModeIn,
  openInPlace,
  openReadOnly,
  structuralDefect,
} from '../sqlite/database-file.ts';
import { indicatesCorruption } from '../sqlite/errors.ts';
import type { ChainHead } from './hash-chain.ts';
import { headFileOf, readHeadFile } from './head-file.ts';
import { checkIntegrity, type IntegrityResult } from './integrity-check.ts';
import { rejectNewerJournal, schemaOf } from './journal-schema.ts';
import { openPersistedIndex } from './persisted-index.ts';
import { RowReader } from './row-reader.ts';

export const INSERT_EVENT = 'INSERT INTO events (sequence, event, hash) VALUES (?, ?, ?)';
export const WRITE_HEAD = 'INSERT OR REPLACE INTO head (one, count, hash) VALUES (1, ?, ?)';

/** Opening a larger file skips the page check. */
const PAGE_CHECK_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Checks the integrity of a journal file.
 * @param inPlace create no file beside the journal, and block writers only while reading
 * @param verifyAll also verify older events, which are otherwise verified when read
 * @throws SQLite and file system errors that do not indicate corruption: locked, unreadable,
 * missing
 */
export async function checkJournalFile(
  file: string,
  timers: Timers,
  { inPlace = false, verifyAll = false } = {},
): Promise<IntegrityResult> {
  const headFile = readHeadFile(file);
  try {
    using database = inPlace ? openInPlace(file) : openReadOnly(file);
    rejectNewerJournal(database);
    // The whole scan uses one snapshot, which also prevents another process from becoming the
    // writer.
    database.exec('BEGIN');
    const source = {
      rowsAfter: new RowReader(database).rowsAfter,
      headRow: () => readHeadRow(database),
      persistedIndex: verifyAll ? undefined : openPersistedIndex(database),
      headFile,
      headFileName: headFileOf(file),
      structuralDefect: () =>
        structuralDefect(
          database,
          schemaOf(database),
          inPlace ? journalModeIn(file) : undefined,
          verifyAll ? undefined : PAGE_CHECK_BYTES_MAX,
        ),
    };
    return await checkIntegrity(source, timers);
  } catch (thrown) {
    // The file is too damaged to open.
    if (!indicatesCorruption(thrown)) throw thrown;
    return { kind: 'damaged', damage: { sequence: 1, reason: reasonOf(thrown) } };
  }
}

/** Reads the head row. Returns `damaged` if it is invalid or unreadable. */
export function readHeadRow(database: DatabaseSync): ChainHead | 'damaged' {
  try {
    const rows = database.prepare('SELECT count, hash FROM head').all();
    const { count, hash } = rows[0] ?? {};
    if (rows.length !== 1 || !Number.isSafeInteger(count) || typeof hash !== 'string')
      return 'damaged';
    return { count: Number(count), hash };
  } catch (thrown) {
    if (!indicatesCorruption(thrown)) throw thrown;
    return 'damaged';
  }
}
