/**
 * A local copy of nodes' logs, indexed by stream. It is filled on demand, and each refresh fetches
 * only the records that are new. It keeps events that the store has lost, until others replace them.
 */
import { existsSync } from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import {
  canonicalJson,
  type Journal,
  type JournalEvent,
  type Json,
  KeyedMutex,
  type LogRecord,
  type LogStore,
  type Result,
  reasonOf,
  SkeinException,
  success,
  valueIn,
} from '../../contracts/index.ts';
import { readRecords } from '../log/read-records.ts';
import { sha256 } from '../merkle.ts';
import { unavailable } from '../sqlite/errors.ts';
import { openView } from '../sqlite/view-file.ts';
import { type Batch, logOf, type ReplicatedEvent, readBatch } from './batches.ts';
import { closedAtMs, SECTIONS, type Section, sectionOf } from './node-streams.ts';

/** The replicated streams of one node. */
export interface NodeRecords {
  readonly node: string;
  /** The node's public key, or undefined if its log is empty. */
  readonly key: Uint8Array | undefined;
  /** Changes whenever the records do. */
  readonly version: string;
  /** Reads like `Journal.read`. */
  readonly read: (
    ...range: Parameters<Journal['read']>
  ) => Promise<Result<readonly ReplicatedEvent[]>>;
}

const VIEW = {
  version: 2,
  schema: `
    CREATE TABLE events (node TEXT, stream TEXT, position INTEGER, event TEXT NOT NULL, closed REAL NOT NULL, PRIMARY KEY (node, stream, position)) STRICT;
    CREATE INDEX expiry ON events (closed);
    CREATE TABLE cursors (node TEXT, section TEXT, sequence INTEGER NOT NULL, digest TEXT NOT NULL, key BLOB, PRIMARY KEY (node, section)) STRICT`,
};

const FAR_SEQUENCES = 500;
/** Bounds the records that are held in memory. */
const SEQUENCES_AT_ONCE = 1_000;
const EXPIRED_AT_ONCE = 500;

/** What stays the same when an event is restored into another journal. */
export const contentOf = ({ atMs, type, body }: JournalEvent & { readonly atMs: number }): string =>
  canonicalJson([atMs, type, body] as Json);

const digestOf = (record: LogRecord | undefined): string =>
  record ? `${record.sequence} ${sha256(record.bytes ?? '').toString('hex')}` : '';

/** Turns what SQLite and `valueIn` throw into a failure. */
export async function caught<T>(work: () => Promise<T>): Promise<Result<T>> {
  try {
    return success(await work());
  } catch (thrown) {
    if (thrown instanceof SkeinException) return { ok: false, error: thrown.error };
    return unavailable(`the cache of node logs failed: ${reasonOf(thrown)}`);
  }
}

export class LogCache {
  readonly #file: string | undefined;
  readonly #refreshes = new KeyedMutex();
  #opened: DatabaseSync | undefined;
  #isClosed = false;

  /** Without `file`, the cache is in memory. The file is created at first use. */
  constructor(file: string | undefined) {
    this.#file = file;
  }

  /** Fetches a node's new records. Fails with STATE_UNAVAILABLE or JOURNAL_UNAVAILABLE. */
  refresh(store: LogStore, node: string): Promise<Result<NodeRecords>> {
    return this.#refreshes.take(node, () =>
      caught(async () => {
        // In this order, an event that moves to another section meanwhile is not missed.
        for (const section of SECTIONS) await this.#fetch(store, node, section);
        const cursors = SECTIONS.map((section) => this.#cursorOf(node, section));
        const key = cursors.find((cursor) => cursor.key)?.key;
        const read: NodeRecords['read'] = (stream, { afterStreamSequence = 0, limit } = {}) =>
          caught(async () => this.#read(node, stream, afterStreamSequence, limit));
        return { node, key, version: cursors.map(({ digest }) => digest).join(), read };
      }),
    );
  }

  /** Returns whether a refresh may have many records to fetch. Fails like `refresh`. */
  isFarBehind(store: LogStore, node: string): Promise<Result<boolean>> {
    return caught(async () => {
      const end = valueIn(await store.last(logOf(node)))?.sequence ?? 0;
      return end - this.#cursorOf(node, 'node').sequence > FAR_SEQUENCES;
    });
  }

  /** @throws SQLite errors */
  streamsOf(node: string): readonly string[] {
    const rows = this.#database.prepare('SELECT DISTINCT stream FROM events WHERE node = ?');
    return rows.all(node).map(({ stream }) => String(stream));
  }

  /** @throws SQLite errors */
  drop(node: string): void {
    for (const table of ['cursors', 'events'])
      this.#database.prepare(`DELETE FROM ${table} WHERE node = ?`).run(node);
  }

  /**
   * Deletes some of the events whose retention period started before a time, and returns whether there
   * may be more. Those of `self` are here only while they are restored.
   * @throws SQLite errors
   */
  expire(beforeMs: number, self: string): boolean {
    if (!this.#opened && !(this.#file && existsSync(this.#file))) return false;
    const expired = 'SELECT rowid FROM events WHERE closed < ? AND node <> ? LIMIT ?';
    const remove = this.#database.prepare(`DELETE FROM events WHERE rowid IN (${expired})`);
    if (remove.run(beforeMs, self, EXPIRED_AT_ONCE).changes === EXPIRED_AT_ONCE) return true;
    this.#database.exec(
      'DELETE FROM cursors WHERE NOT EXISTS (SELECT 1 FROM events WHERE node = cursors.node)',
    );
    return false;
  }

  close(): void {
    this.#isClosed = true;
    this.#opened?.close();
    this.#opened = undefined;
  }

  get #database(): DatabaseSync {
    if (this.#isClosed) throw new Error('the node has stopped');
    this.#opened ??= openView(this.#file, VIEW);
    return this.#opened;
  }

  #cursorOf(node: string, section: Section) {
    const row = this.#database
      .prepare('SELECT * FROM cursors WHERE node = ? AND section = ?')
      .get(node, section);
    const key = (row?.key ?? undefined) as Uint8Array | undefined;
    return { sequence: Number(row?.sequence ?? 0), digest: String(row?.digest ?? ''), key };
  }

  async #fetch(store: LogStore, node: string, section: Section): Promise<void> {
    const log = logOf(node, section);
    const last = valueIn(await store.last(log));
    const { sequence, digest } = this.#cursorOf(node, section);
    if (!last || digestOf(last) === digest) return;
    // After lost writes or in a recreated stream, the cursor's sequence belongs to another record.
    const isIntact =
      sequence > 0 && digestOf(valueIn(await store.next(log, sequence - 1))) === digest;
    for (let after = isIntact ? sequence : 0; after < last.sequence;) {
      const first = valueIn(await store.next(log, after));
      if (!first) return;
      const upTo = Math.min(last.sequence, first.sequence + SEQUENCES_AT_ONCE);
      const rest = valueIn(await readRecords(store, { log, after: first.sequence, upTo }));
      for (const record of [first, ...rest]) {
        this.#apply(node, section, record, valueIn(await readBatch(store, node, record)));
        after = record.sequence;
      }
    }
  }

  #apply(node: string, section: Section, record: LogRecord, batch: Batch | undefined): void {
    const database = this.#database;
    const put = database.prepare('INSERT OR REPLACE INTO events VALUES (?, ?, ?, ?, ?)');
    database.exec('BEGIN');
    try {
      for (const event of batch?.events ?? []) {
        const { stream, streamSequence: position } = event;
        if (section !== 'node' && section !== sectionOf(stream)) continue;
        const [next] = this.#read(node, stream, position - 1, 1);
        const known = next?.streamSequence === position ? next : undefined;
        const isSame = known && contentOf(known) === contentOf(event);
        if (known && !isSame)
          database
            .prepare('DELETE FROM events WHERE node = ? AND stream = ? AND position > ?')
            .run(node, stream, position);
        if (!isSame || event.signature)
          put.run(node, stream, position, JSON.stringify(event), closedAtMs(event));
      }
      const key = batch?.key ?? this.#cursorOf(node, section).key ?? null;
      database
        .prepare('INSERT OR REPLACE INTO cursors VALUES (?, ?, ?, ?, ?)')
        .run(node, section, record.sequence, digestOf(record), key);
      database.exec('COMMIT');
    } finally {
      if (database.isTransaction) database.exec('ROLLBACK');
    }
  }

  #read(node: string, stream: string, after: number, limit = 1_000): ReplicatedEvent[] {
    return this.#database
      .prepare(
        'SELECT event FROM events WHERE node = ? AND stream = ? AND position > ? ORDER BY position LIMIT ?',
      )
      .all(node, stream, after, limit)
      .map(({ event }) => JSON.parse(String(event)) as ReplicatedEvent);
  }
}
