/** Makes the commits of a database with `synchronous = NORMAL` durable, without blocking this thread. */
import fs from 'node:fs';
import { injectSlowDisk } from '../../host/index.ts';
import { syncFolder } from './database-file.ts';
import { markFailed } from './failed-databases.ts';
import { writerOf } from './open-databases.ts';

export interface WriteAheadLog {
  /** Fsyncs the commits so far. */
  readonly flush: () => Promise<void>;
  /** Must not be called during a flush. */
  readonly close: () => void;
}

/** The log exists from the first commit, and stays the same file while the database is open. */
export function writeAheadLog(file: string): WriteAheadLog {
  let descriptor: number | undefined;
  const flush = async (): Promise<void> => {
    await injectSlowDisk();
    if (descriptor === undefined) {
      // An empty commit creates no log.
      if (!fs.existsSync(`${file}-wal`)) return;
      descriptor = fs.openSync(`${file}-wal`, 'r');
      syncFolder(file);
    }
    const log = descriptor;
    await new Promise<void>((resolve, reject) =>
      fs.fdatasync(log, (error) => (error ? reject(error) : resolve())),
    );
  };
  return {
    flush: () =>
      flush().catch((thrown: unknown) => {
        markFailed(writerOf(file), thrown);
        throw thrown;
      }),
    close: () => {
      if (descriptor !== undefined) fs.closeSync(descriptor);
    },
  };
}
