/**
 * The on-disk stream index. It has one row for each segment of a stream rather than one for each
 * event.
 */
import type { DatabaseSync } from 'node:sqlite';
import { indicatesCorruption } from '../sqlite/errors.ts';
import type { ChainHead } from './hash-chain.ts';
import type { Segment, StreamLookup } from './stream-index.ts';

/**
 * `places` holds the segments. `kept` holds the last indexed event; later events are found by
 * scanning.
 */
export const INDEX_TABLES = {
  places:
    'CREATE TABLE places (stream TEXT, after INTEGER, sequences TEXT NOT NULL, PRIMARY KEY (stream, after)) STRICT, WITHOUT ROWID',
  kept: 'CREATE TABLE kept (one INTEGER PRIMARY KEY CHECK (one = 1), count INTEGER NOT NULL, hash TEXT NOT NULL) STRICT',
} as const;

const INSERT = 'INSERT INTO places VALUES (?, ?, ?)';

/** A stream index that survives restarts. Every method throws SQLite errors. */
export interface PersistedIndex extends StreamLookup {
  /** Returns the last indexed event, or undefined if the index is empty. */
  readonly head: () => ChainHead | undefined;
  readonly save: (recent: ReadonlyMap<string, Segment>, head: ChainHead) => void;
  readonly forget: (stream: string) => void;
  /** Drops a stream's events up to a stream sequence. */
  readonly trim: (stream: string, upTo: number) => void;
  /** Discards the index after it has proved wrong. */
  readonly clear: () => void;
}

/**
 * Opens the index. Returns undefined if its tables are missing, in which case all events are
 * verified on open.
 */
export function openPersistedIndex(database: DatabaseSync): PersistedIndex | undefined {
  try {
    return persistedIndex(database);
  } catch (thrown) {
    if (!indicatesCorruption(thrown)) throw thrown;
    return undefined;
  }
}

function persistedIndex(database: DatabaseSync): PersistedIndex {
  const last = database.prepare(
    'SELECT after, sequences FROM places WHERE stream = ? ORDER BY after DESC LIMIT 1',
  );
  const from = database.prepare(
    `SELECT after, sequences FROM places WHERE stream = ?1 AND after >=
       (SELECT coalesce(max(after), 0) FROM places WHERE stream = ?1 AND after <= ?2) ORDER BY after`,
  );
  const start = database.prepare('SELECT min(after) AS after FROM places WHERE stream = ?');
  const kept = database.prepare('SELECT count, hash FROM kept');
  const read = (row: unknown): Segment => {
    const { after, sequences } = row as { readonly after: number; readonly sequences: string };
    return { after, sequences: JSON.parse(sequences) as readonly number[] };
  };
  return {
    lastOf: (stream) => {
      const row = last.get(stream);
      if (!row) return 0;
      const { after, sequences } = read(row);
      return after + sequences.length;
    },
    startOf: (stream) => Number(start.get(stream)?.after ?? 0),
    slice: (stream, { afterStreamSequence, limit }) => {
      const found: number[] = [];
      for (const row of from.iterate(stream, afterStreamSequence)) {
        const { after, sequences } = read(row);
        for (const sequence of sequences.slice(Math.max(0, afterStreamSequence - after))) {
          if (found.length === limit) return found;
          found.push(sequence);
        }
      }
      return found;
    },
    head: () => {
      const { count, hash } = kept.get() ?? {};
      return count === undefined ? undefined : { count: Number(count), hash: String(hash) };
    },
    save: (recent, { count, hash }) => {
      const insert = database.prepare(INSERT);
      for (const [stream, { after, sequences }] of recent)
        insert.run(stream, after, JSON.stringify(sequences));
      database.prepare('INSERT OR REPLACE INTO kept VALUES (1, ?, ?)').run(count, hash);
    },
    forget: (stream) => void database.prepare('DELETE FROM places WHERE stream = ?').run(stream),
    trim: (stream, upTo) => {
      const remove = 'DELETE FROM places WHERE stream = ? AND after < ? RETURNING after, sequences';
      for (const { after, sequences } of database.prepare(remove).all(stream, upTo).map(read)) {
        const rest = sequences.slice(upTo - after);
        if (rest.length > 0) database.prepare(INSERT).run(stream, upTo, JSON.stringify(rest));
      }
    },
    clear: () => database.exec('DELETE FROM places; DELETE FROM kept'),
  };
}
