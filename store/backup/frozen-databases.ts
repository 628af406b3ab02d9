/**
 * Keeps the database files of this process unchanged while a backup reads them. Commits go on, but
 * stay in the write-ahead log, so each file is a snapshot that needs no copy.
 */
import { statSync } from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import type { TimerHandle, Timers } from '../../contracts/index.ts';
import { allWriters, pragmaValue } from '../sqlite/open-databases.ts';

/** A freeze ends after this long without a renewal, because the backup may have been killed. */
export const FREEZE_MS = 60_000;

interface Freeze {
  readonly id: string;
  /** The checkpoint interval that each connection had before. */
  readonly intervals: Map<DatabaseSync, number>;
  readonly inodes: string[];
  expiry?: TimerHandle;
}

let current: Freeze | undefined;

/** Returns whether the file of a connection must not be written, as a checkpoint would. */
export const isFrozen = (database: DatabaseSync): boolean =>
  current?.intervals.has(database) ?? false;

/**
 * Starts or renews a freeze, and returns the inodes of its files. Returns null while another backup
 * has one, whose snapshots lack the latest writes.
 */
export function freezeDatabases(id: string, timers: Timers): readonly string[] | null {
  current ??= startFreeze(id);
  if (current.id !== id) return null;
  current.expiry?.cancel();
  current.expiry = timers.after(FREEZE_MS, () => thawDatabases(id));
  return current.inodes;
}

function startFreeze(id: string): Freeze {
  const freeze: Freeze = { id, intervals: new Map(), inodes: [] };
  for (const [file, database] of allWriters()) {
    try {
      const inode = `${statSync(file, { bigint: true }).ino}`;
      if (pragmaValue(database, 'wal_checkpoint(TRUNCATE)') !== 0) continue;
      freeze.intervals.set(database, Number(pragmaValue(database, 'wal_autocheckpoint')));
      database.exec('PRAGMA wal_autocheckpoint = 0');
      freeze.inodes.push(inode);
    } catch {
      // A checkpoint fails on a full disk. The backup then asks for a copy instead.
    }
  }
  return freeze;
}

/** Ends the freeze with this ID. */
export function thawDatabases(id: string): void {
  if (current?.id !== id) return;
  const { intervals, expiry } = current;
  current = undefined;
  expiry?.cancel();
  for (const [database, pages] of intervals)
    if (database.isOpen) database.exec(`PRAGMA wal_autocheckpoint = ${pages}`);
}
