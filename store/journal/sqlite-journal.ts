/**
 * The on-disk journal: one hash-chained SQLite database, owned by one process. An append settles
 * once its write-ahead log entry is fsynced, which does not block this thread.
 *
 * Opening verifies the recent events, `verify` checks all of them (about 300,000 small events per
 * second), and reads verify what they return. This detects flipped bits, lost, added and reordered
 * events, a torn tail, a truncated log and a file that is not a journal.
 *
 * A local chain cannot detect that all files were replaced by an older copy, or that someone
 * rewrote the history and recomputed the hashes. Both need an external witness, such as a replica
 * or a signed head.
 *
 * Beside SQLite's own files are `<file>-head` (head-file.ts) and, after a recovery,
 * `<file>.damaged-<sequence>` (quarantine.ts).
 */
import type { DatabaseSync } from 'node:sqlite';
import {
  type Clock,
  failure,
  type Journal,
  type Result,
  success,
  type Timers,
} from '../../contracts/index.ts';
import { openForWriting } from '../sqlite/database-file.ts';
import { openFailure } from '../sqlite/errors.ts';
import { sizeOf } from '../sqlite/open-databases.ts';
import { finishReplacement, type Recovered } from '../sqlite/quarantine.ts';
import { sqliteTransactions } from '../sqlite/transactions.ts';
import { writeAheadLog } from '../sqlite/write-ahead-log.ts';
import type { Damage } from './chain-verifier.ts';
import { durableJournal } from './durable-journal.ts';
import type { EventStore } from './event-store.ts';
import type { ChainHead } from './hash-chain.ts';
import { type HeadFile, openHeadFile } from './head-file.ts';
import type { IntegrityResult } from './integrity-check.ts';
import { checkJournalFile, readHeadRow, WRITE_HEAD } from './journal-file.ts';
import { createIfMissing, keepPrefix, padIfTruncated, removeCopy } from './journal-recovery.ts';
import { upgradeSchema } from './journal-schema.ts';
import { openPersistedIndex } from './persisted-index.ts';
import { rowEraser } from './row-eraser.ts';
import { RowReader } from './row-reader.ts';
import { type Packing, RowWriter } from './row-writer.ts';
import type { StreamIndex } from './stream-index.ts';

export interface SqliteJournalOptions {
  /** The file is created if it does not exist. Its directory must exist. */
  readonly file: string;
  readonly clock: Clock;
  readonly timers: Timers;
  /**
   * With `fail` (the default), a damaged journal is neither opened nor modified. With
   * `keep-prefix`, it is quarantined and replaced by a journal of the events before the damage.
   */
  readonly onDamage?: 'fail' | 'keep-prefix';
  /** See `DurableJournalOptions.recentEvents`. */
  readonly recentEvents?: number;
  /** Returns the data format with which new events are marked. Default: the current one. */
  readonly format?: (() => number) | undefined;
  /** Selects the events that are stored compressed. Default: none. */
  readonly packing?: Packing | undefined;
}

/** A journal stored in SQLite. */
export interface SqliteJournal extends Journal {
  /** Set if this open recovered from damage or completed an interrupted recovery. */
  readonly recovered?: Recovered;
}

/**
 * Opens and verifies a journal, and recovers it if requested. Never rejects. Fails with
 * JOURNAL_CORRUPT, naming the first bad sequence, or with JOURNAL_UNAVAILABLE if the file is
 * inaccessible or another process has it open.
 */
export async function openSqliteJournal(
  options: SqliteJournalOptions,
): Promise<Result<SqliteJournal>> {
  const { file, timers, onDamage = 'fail' } = options;
  try {
    let recovered = finishReplacement(file);
    let integrity = await createOrCheck(file, timers);
    if (integrity.kind === 'damaged') {
      const padded = padIfTruncated(file);
      const damage = padded ? await findDamage(padded, integrity.damage, timers) : integrity.damage;
      if (onDamage === 'keep-prefix') recovered = keepPrefix(file, damage, padded);
      if (padded) removeCopy(padded);
      integrity =
        onDamage === 'fail' ? { kind: 'damaged', damage } : await createOrCheck(file, timers);
    }
    if (integrity.kind === 'damaged')
      return failure('JOURNAL_CORRUPT', { file, ...integrity.damage });
    const journal = startJournal(options, integrity);
    return success(recovered ? { ...journal, recovered } : journal);
  } catch (thrown) {
    return openFailure(thrown);
  }
}

/** Finds the first damaged sequence in the padded copy of a truncated file. */
async function findDamage(copy: string, { reason }: Damage, timers: Timers): Promise<Damage> {
  const checked = await checkJournalFile(copy, timers, { verifyAll: true });
  return { sequence: checked.kind === 'damaged' ? checked.damage.sequence : 1, reason };
}

async function createOrCheck(file: string, timers: Timers): Promise<IntegrityResult> {
  const damage = createIfMissing(file);
  return damage ? { kind: 'damaged', damage } : checkJournalFile(file, timers);
}

/** @throws SQLite and file system errors, leaving nothing open */
function startJournal(
  options: SqliteJournalOptions,
  verified: { readonly head: ChainHead; readonly index: StreamIndex },
): Journal {
  const database = openForWriting(options.file);
  try {
    const head = readHeadRow(database);
    if (head === 'damaged' || head.hash !== verified.head.hash)
      throw new Error('another process wrote to the journal while it was being opened');
    upgradeSchema(database);
    const store = sqliteEventStore(database, options, openHeadFile(options.file));
    const { head: end, index } = verified;
    if (index.isComplete) store.persistedIndex?.clear();
    return durableJournal(
      {
        store,
        clock: options.clock,
        timers: options.timers,
        recentEvents: options.recentEvents,
        format: options.format,
      },
      { head: end, index: index.over(store.persistedIndex) },
    );
  } catch (thrown) {
    database.close();
    throw thrown;
  }
}

/** Stores the rows and the head in one database, and a copy of the head in the head file. */
function sqliteEventStore(
  database: DatabaseSync,
  { file, packing }: SqliteJournalOptions,
  headFile: HeadFile,
): EventStore {
  const rows = new RowWriter(database, packing);
  const reader = new RowReader(database);
  const erase = rowEraser(database);
  const { begin, commit, rollback } = sqliteTransactions(database);
  const log = writeAheadLog(file);
  // Commits only write to the log. `flush` fsyncs it.
  database.exec('PRAGMA synchronous = NORMAL');
  const writeHead = database.prepare(WRITE_HEAD);
  return {
    file,
    isOpen: () => database.isOpen,
    begin: () => {
      rows.prepare();
      begin();
    },
    add: (sequence, text, hash) => rows.add(sequence, text, hash),
    writeHead: ({ count, hash }) => {
      rows.flush();
      writeHead.run(count, hash);
    },
    commit,
    flush: log.flush,
    rollback: (thrown) => {
      rows.discard();
      reader.clear();
      return rollback(thrown);
    },
    rowAt: reader.rowAt,
    rowsAfter: reader.rowsAfter,
    headRow: () => readHeadRow(database),
    persistedIndex: openPersistedIndex(database),
    forget: (sequences) => {
      reader.clear();
      erase(sequences);
    },
    bytes: () => sizeOf(database).used,
    noteHead: headFile.write,
    close: () => {
      database.close();
      headFile.close();
      log.close();
    },
  };
}
