/** Deletes journal rows. */
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { tombstoneStart, tombstoneText } from './event-codec.ts';
import { PACK_TEXT } from './event-packs.ts';

/**
 * Returns a function that deletes events, given in ascending order and with all the others of their packs. Adjacent
 * deleted events share one tombstone row. It throws SQLite errors, after which the transaction must be rolled back.
 */
export function rowEraser(database: DatabaseSync): (sequences: readonly number[]) => void {
  const select = 'SELECT sequence, substr(event, 1, 17) AS event FROM events WHERE sequence';
  const at = database.prepare(`${select} = ?`);
  const after = database.prepare(`${select} > ? ORDER BY sequence LIMIT 1`);
  const remove = database.prepare('DELETE FROM events WHERE sequence = ?');
  const change = database.prepare('UPDATE events SET event = ? WHERE sequence = ?');
  let removePack: StatementSync | undefined;

  /** Replaces the row that holds the events from `first` to `sequence`. */
  const eraseRow = (first: number, sequence: number): void => {
    const before = tombstoneStart(at.get(first - 1)?.event);
    if (before !== undefined) remove.run(first - 1);
    const next = after.get(sequence);
    const isJoined = tombstoneStart(next?.event) === sequence + 1;
    if (isJoined) remove.run(sequence);
    const last = isJoined ? Number(next?.sequence) : sequence;
    change.run(tombstoneText(before ?? first), last);
  };

  return (sequences) => {
    let [first, previous] = [0, 0];
    for (const sequence of sequences) {
      if (first === 0 || sequence !== previous + 1) first = sequence;
      previous = sequence;
      const row = at.get(sequence);
      // Only the last event of a pack has a row.
      if (!row) continue;
      if (row.event === PACK_TEXT) {
        removePack ??= database.prepare('DELETE FROM packs WHERE sequence = ?');
        removePack.run(sequence);
      }
      eraseRow(first, sequence);
      first = 0;
    }
  };
}
