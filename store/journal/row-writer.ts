/**
 * Inserts and deletes journal rows.
 *
 * Events are inserted 50 at a time, which makes a full transaction 10% faster than one SQLite call
 * per row. Rows are buffered until the batch is full or `flush` is called, as it is before every
 * commit.
 */
import type { DatabaseSync } from 'node:sqlite';
import { tombstoneStart, tombstoneText } from './event-codec.ts';
import { INSERT_EVENT } from './journal-file.ts';

const ROWS = 50;
const COLUMNS = 3;

export interface RowWriter {
  readonly add: (sequence: number, text: string, hash: string) => void;
  readonly flush: () => void;
  /** Drops the buffered rows after a rollback. */
  readonly discard: () => void;
}

/** Every method throws SQLite errors, after which the transaction must be rolled back. */
export function rowWriter(database: DatabaseSync): RowWriter {
  const insertOne = database.prepare(INSERT_EVENT);
  const insertMany = database.prepare(INSERT_EVENT + ', (?, ?, ?)'.repeat(ROWS - 1));
  let waiting: (number | string)[] = [];

  return {
    add: (sequence, text, hash) => {
      waiting.push(sequence, text, hash);
      if (waiting.length < ROWS * COLUMNS) return;
      insertMany.run(...waiting);
      waiting = [];
    },
    flush: () => {
      for (let at = 0; at < waiting.length; at += COLUMNS)
        insertOne.run(...waiting.slice(at, at + COLUMNS));
      waiting = [];
    },
    discard: () => {
      waiting = [];
    },
  };
}

/**
 * Returns a function that deletes events. Adjacent deleted events share one tombstone row. It
 * throws SQLite errors, after which the transaction must be rolled back.
 */
export function rowEraser(database: DatabaseSync): (sequences: readonly number[]) => void {
  const select = 'SELECT sequence, substr(event, 1, 17) AS event FROM events WHERE sequence';
  const at = database.prepare(`${select} = ?`);
  const after = database.prepare(`${select} > ? ORDER BY sequence LIMIT 1`);
  const remove = database.prepare('DELETE FROM events WHERE sequence = ?');
  const change = database.prepare('UPDATE events SET event = ? WHERE sequence = ?');
  return (sequences) => {
    for (const sequence of sequences) {
      const before = tombstoneStart(at.get(sequence - 1)?.event);
      if (before !== undefined) remove.run(sequence - 1);
      const next = after.get(sequence);
      const isJoined = tombstoneStart(next?.event) === sequence + 1;
      if (isJoined) remove.run(sequence);
      const last = isJoined ? Number(next?.sequence) : sequence;
      change.run(tombstoneText(before ?? sequence), last);
    }
  };
}
