/** Injects a full or slow disk into SQLite writes and flushes. */
import { activeFaults, faultHit } from './active.ts';

const SQLITE_FULL = 13;

/**
 * Call this before a write.
 * @throws SQLite's error for a full disk while that fault is active
 */
export function injectFullDisk(): void {
  if (!activeFaults().disk.isFull) return;
  faultHit('writes refused by a full disk');
  const full = new Error('database or disk is full');
  throw Object.assign(full, { code: 'ERR_SQLITE_ERROR', errcode: SQLITE_FULL });
}

/** Call this before completing a flush. It waits while a slow-disk fault is active. */
export async function injectSlowDisk(): Promise<void> {
  const { stallMs } = activeFaults().disk;
  if (stallMs === 0) return;
  faultHit('flushes delayed');
  await new Promise((due) => setTimeout(due, stallMs));
}
