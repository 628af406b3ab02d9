/** Implements transactions on a connection that is the database's only writer. */
import type { DatabaseSync } from 'node:sqlite';
import { injectFullDisk } from '../../host/index.ts';
import type { Transactions } from '../journal/event-store.ts';
import { isTransient } from './errors.ts';
import { markFailed } from './failed-databases.ts';

export function sqliteTransactions(database: DatabaseSync): Transactions {
  const begin = database.prepare('BEGIN IMMEDIATE');
  const commit = database.prepare('COMMIT');
  return {
    begin: () => {
      injectFullDisk();
      begin.run();
    },
    commit: () => void commit.run(),
    rollback: (thrown) => {
      try {
        if (database.isTransaction) database.exec('ROLLBACK');
      } catch (second) {
        markFailed(database, second);
        throw second;
      }
      if (!isTransient(thrown)) markFailed(database, thrown);
      return isTransient(thrown);
    },
  };
}
