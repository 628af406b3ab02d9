/**
 * The journal on disk: one SQLite database, hash-chained, opened by one process. A receipt says `fsynced`, and means it: an append settles when
 * the write-ahead log with its transaction is on the disk, which this thread does not wait for.
 *
 * Opening verifies the hashes and sequences of the last events, `verify` those of all (about 300,000 small events a second), and reading
 * verifies what it returns. That finds flipped bits, lost, added and reordered events, a torn tail, a cut log and a file that is no journal. What a
 * local chain cannot find: all files replaced by an older copy of them, and a history rewritten by someone who can compute
 * SHA-256. Both need a witness elsewhere, such as a replica or a signed head.
 *
 *     <file>  <file>-wal   SQLite's        <file>-head   how far it had come (head-file.ts)
 *     <file>.damaged-<sequence>            what was set aside (set-aside.ts)
 */
import fs from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import {
  type Clock,
  failure,
  type Journal,
  type Result,
  success,
  type Timers,
} from '../../contracts/index.ts';
import { meetSlowDisk } from '../../host/index.ts';
import { openForWriting, syncFolder } from '../sqlite/database-file.ts';
import { notOpened } from '../sqlite/errors.ts';
import { finishReplacement, type Recovered } from '../sqlite/quarantine.ts';
import { sqliteTransactions } from '../sqlite/transactions.ts';
import type { Damage } from './chain-verifier.ts';
import { durableJournal } from './durable-journal.ts';
import type { EventStore } from './event-store.ts';
import type { ChainHead } from './hash-chain.ts';
import { type HeadFile, openHeadFile } from './head-file.ts';
import type { Judgement } from './integrity-check.ts';
import {
  bringUpToDate,
  eventsAfter,
  judgeJournal,
  linkedRowAt,
  readHeadRow,
  WRITE_HEAD,
} from './journal-file.ts';
import { copyIfCut, createIfMissing, keepPrefix, removeCopy } from './journal-recovery.ts';
import { placesIn } from './persisted-index.ts';
import { rowEraser, rowWriter } from './row-writer.ts';
import type { StreamIndex } from './stream-index.ts';

export interface SqliteJournalOptions {
  /** Made when it does not exist; its folder must. */
  readonly file: string;
  readonly clock: Clock;
  readonly timers: Timers;
  /**
   * `fail` (default): a damaged journal is not opened and not touched. `keep-prefix`: its files are renamed and a new
   * journal takes their place, with the events before the damage.
   */
  readonly onDamage?: 'fail' | 'keep-prefix';
  /** Of a durable journal. */
  readonly recentEvents?: number;
}

/** A journal on the disk. */
export interface SqliteJournal extends Journal {
  /** There when opening met damage, or an earlier opening was interrupted while it dealt with damage. */
  readonly recovered?: Recovered;
}

/**
 * Opens, verifies and if asked recovers. Failures: JOURNAL_CORRUPT with the file, the first bad sequence and the reason;
 * JOURNAL_UNAVAILABLE when the file cannot be read or written, or another process has it. Never rejects.
 */
export async function openSqliteJournal(
  options: SqliteJournalOptions,
): Promise<Result<SqliteJournal>> {
  const { file, timers, onDamage = 'fail' } = options;
  try {
    let recovered = finishReplacement(file);
    let judgement = await judgeFile(file, timers);
    if (judgement.kind === 'damaged') {
      const whole = copyIfCut(file);
      const damage = whole ? await damageIn(whole, judgement.damage, timers) : judgement.damage;
      if (onDamage === 'keep-prefix') recovered = keepPrefix(file, damage, whole);
      if (whole) removeCopy(whole);
      judgement = onDamage === 'fail' ? { kind: 'damaged', damage } : await judgeFile(file, timers);
    }
    if (judgement.kind === 'damaged')
      return failure('JOURNAL_CORRUPT', { file, ...judgement.damage });
    const journal = startJournal(options, judgement);
    return success(recovered ? { ...journal, recovered } : journal);
  } catch (thrown) {
    return notOpened(thrown);
  }
}

/** Where trust ends in a file that is cut short. */
async function damageIn(copy: string, { reason }: Damage, timers: Timers): Promise<Damage> {
  const judged = await judgeJournal(copy, timers, { isAll: true });
  return { sequence: judged.kind === 'damaged' ? judged.damage.sequence : 1, reason };
}

async function judgeFile(file: string, timers: Timers): Promise<Judgement> {
  const damage = createIfMissing(file);
  return damage ? { kind: 'damaged', damage } : judgeJournal(file, timers);
}

/** @throws what SQLite or the file system threw, with nothing left open */
function startJournal(
  options: SqliteJournalOptions,
  verified: { readonly head: ChainHead; readonly index: StreamIndex },
): Journal {
  const database = openForWriting(options.file);
  try {
    const head = readHeadRow(database);
    if (head === 'damaged' || head.hash !== verified.head.hash)
      throw new Error('another process wrote to it while it was opened');
    bringUpToDate(database);
    const store = sqliteEventStore(database, options.file, openHeadFile(options.file));
    const { head: end, index } = verified;
    if (index.isWhole) store.places?.clear();
    return durableJournal({ ...options, store }, { head: end, index: index.over(store.places) });
  } catch (thrown) {
    database.close();
    throw thrown;
  }
}

/** The rows and the head in one database; the head once more in a file. */
function sqliteEventStore(database: DatabaseSync, file: string, headFile: HeadFile): EventStore {
  const rows = rowWriter(database);
  const { begin, commit, rollback } = sqliteTransactions(database);
  const log = logFile(file);
  // Commits only write to the log, and `flush` brings that to the disk.
  database.exec('PRAGMA synchronous = NORMAL');
  const writeHead = database.prepare(WRITE_HEAD);
  return {
    file,
    isOpen: () => database.isOpen,
    begin,
    add: rows.add,
    writeHead: ({ count, hash }) => {
      rows.flush();
      writeHead.run(count, hash);
    },
    commit,
    flush: log.flush,
    rollback: (thrown) => {
      rows.discard();
      return rollback(thrown);
    },
    rowAt: linkedRowAt(database),
    rowsAfter: eventsAfter(database),
    headRow: () => readHeadRow(database),
    places: placesIn(database),
    forget: rowEraser(database),
    bytes: () => {
      const [pages = 0, free = 0, size = 0] = ['page_count', 'freelist_count', 'page_size'].map(
        (pragma) => Number(Object.values(database.prepare(`PRAGMA ${pragma}`).get() ?? {})[0]),
      );
      return (pages - free) * size;
    },
    noteHead: headFile.write,
    close: () => {
      database.close();
      headFile.close();
      log.close();
    },
  };
}

/** The write-ahead log of a database: there from its first commit on, and the same file while the database is open. */
function logFile(file: string): {
  readonly flush: () => Promise<void>;
  readonly close: () => void;
} {
  let descriptor: number | undefined;
  return {
    flush: async () => {
      await meetSlowDisk();
      if (descriptor === undefined) {
        // A commit of nothing has made none.
        if (!fs.existsSync(`${file}-wal`)) return;
        descriptor = fs.openSync(`${file}-wal`, 'r');
        syncFolder(file);
      }
      const log = descriptor;
      await new Promise<void>((resolve, reject) =>
        fs.fdatasync(log, (error) => (error ? reject(error) : resolve())),
      );
    },
    close: () => {
      if (descriptor !== undefined) fs.closeSync(descriptor);
    },
  };
}
