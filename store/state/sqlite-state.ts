/**
 * The shared state of a standalone node: one SQLite database, owned by one process and fully cached
 * in memory. A write settles, and watchers are notified, after the fsync of its group commit.
 */

import {
  failure,
  type Result,
  type SharedState,
  type StateEntry,
  type StateWrite,
  sharedStateOver,
  success,
  type Timers,
  type WriteRequest,
} from '../../contracts/index.ts';
import { isFrozen } from '../backup/frozen-databases.ts';
import { openForWriting } from '../sqlite/database-file.ts';
import { openFailure } from '../sqlite/errors.ts';
import { groupCommit } from '../sqlite/group-commit.ts';
import { finishReplacement } from '../sqlite/quarantine.ts';
import { sqliteTransactions } from '../sqlite/transactions.ts';
import { type BucketWrite, StateBucket } from './state-bucket.ts';
import {
  createStateIfMissing,
  entryWriter,
  headWriter,
  keepReadableState,
  readStateFile,
} from './state-file.ts';
import { StateWatches } from './state-watches.ts';

export interface SqliteStateOptions {
  /** The file is created if it does not exist. Its directory must exist. */
  readonly file: string;
  readonly timers: Timers;
  /**
   * With `fail` (the default), a damaged file is neither opened nor modified. With `keep-readable`,
   * it is quarantined and its readable entries are kept.
   */
  readonly onDamage?: 'fail' | 'keep-readable';
  /**
   * Erases deleted and overwritten values from disk before the write settles, at the cost of a
   * second fsync.
   */
  readonly secureDelete?: boolean;
  /** The capacity. Default: `LIMITS.stateBytes`. */
  readonly maxBytes?: number;
}

/**
 * Opens and verifies the state file. Never rejects. Fails with JOURNAL_CORRUPT, or with
 * JOURNAL_UNAVAILABLE if the file is unreadable or another process has it open.
 */
export async function openSqliteState({
  file,
  timers,
  onDamage = 'fail',
  secureDelete = false,
  maxBytes,
}: SqliteStateOptions): Promise<Result<SharedState>> {
  try {
    finishReplacement(file);
    let content = createStateIfMissing(file) ?? readStateFile(file);
    if ('reason' in content && onDamage === 'keep-readable') {
      keepReadableState(file, content);
      content = readStateFile(file);
    }
    if ('reason' in content) return failure('JOURNAL_CORRUPT', { file, ...content });
    const database = openForWriting(file);
    if (secureDelete) database.exec('PRAGMA secure_delete = ON');
    return success(
      stateOver(database, new StateBucket(content, maxBytes), { timers, secureDelete }),
    );
  } catch (thrown) {
    return openFailure(thrown);
  }
}

function stateOver(
  database: ReturnType<typeof openForWriting>,
  bucket: StateBucket,
  { timers, secureDelete }: Required<Pick<SqliteStateOptions, 'timers' | 'secureDelete'>>,
): SharedState {
  const watches = new StateWatches(bucket);
  const [writeEntry, writeHead] = [entryWriter(database), headWriter(database)];
  /** The writes of the open transaction. */
  let batch: BucketWrite[] = [];
  const commits = groupCommit({
    transactions: sqliteTransactions(database),
    timers,
    beforeCommit: () => {
      const last = batch.at(-1);
      if (last) writeHead(last.revision);
    },
    committed: () => {
      const writes = batch;
      batch = [];
      // The write-ahead log still holds the old values.
      if (secureDelete && !isFrozen(database)) database.exec('PRAGMA wal_checkpoint(TRUNCATE)');
      bucket.flush(0);
      for (const write of writes) watches.notify(write);
    },
    rolledBack: () => {
      bucket.rollBack(batch.length);
      batch = [];
    },
  });
  bucket.onWrite((write) => {
    batch.push(write);
    writeEntry(write);
  });
  const unavailable = (operation: string, key: string, reason: string, mayHaveHappened: boolean) =>
    failure('STATE_UNAVAILABLE', { operation, key, reason, mayHaveHappened });
  const closed = (operation: string, key: string) =>
    unavailable(operation, key, 'the state store is closed', false);

  const write = async (request: WriteRequest): Promise<Result<StateWrite>> => {
    const { operation, key, text = '' } = request;
    if (!database.isOpen) return closed(operation, key);
    const written = await commits.submit(key.length + text.length, () => bucket.write(request));
    if (written.ok || ['JOURNAL_CONFLICT', 'STATE_UNAVAILABLE'].includes(written.error.code))
      return written;
    return unavailable(operation, key, written.error.message, true);
  };

  return sharedStateOver({
    get: async (key): Promise<Result<StateEntry | undefined>> =>
      database.isOpen ? success(bucket.get(key)) : closed('get', key),
    write,
    room: async () => (database.isOpen ? success(bucket.room()) : closed('room', '')),
    keys: async (prefix) =>
      database.isOpen ? success(bucket.keys(prefix)) : closed('keys', prefix),
    watch: (prefix, onChange) =>
      database.isOpen ? success(watches.watch(prefix, onChange)) : closed('watch', prefix),
    close: async () => {
      if (!database.isOpen) return;
      await commits.close();
      if (!database.isOpen) return;
      database.close();
      watches.end();
    },
  });
}
