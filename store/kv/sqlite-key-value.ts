/**
 * The on-disk key-value store: a SQLite database of its own, owned by one process. A write settles
 * after the fsync of its group commit. Each row is verified on open and on read. Rows are not
 * chained, so a row replaced by an older copy of itself is not detected.
 */

import { hash } from 'node:crypto';
import type { DatabaseSync } from 'node:sqlite';
import { isDeepStrictEqual } from 'node:util';
import {
  type Clock,
  failure,
  invariant,
  type Json,
  type KeyValue,
  type PutOptions,
  type Result,
  type StateWrite,
  success,
  type Timers,
} from '../../contracts/index.ts';
import { openForWriting } from '../sqlite/database-file.ts';
import { openFailure, readFailure, unavailable } from '../sqlite/errors.ts';
import { groupCommit } from '../sqlite/group-commit.ts';
import { finishReplacement, type Recovered } from '../sqlite/quarantine.ts';
import { sqliteTransactions } from '../sqlite/transactions.ts';
import {
  checkKeyValueFile,
  createIfMissing,
  entryWriter,
  keepReadable,
  spaceWriter,
  verifiedCounters,
  verifiedEntry,
} from './key-value-file.ts';
import {
  acceptKey,
  acceptList,
  acceptPut,
  afterPurge,
  decideDelete,
  decidePut,
  isExpired,
  isFull,
  type KeyWrite,
  mustPurge,
  NEW_SPACE,
  type SpaceCounters,
  type SpaceKey,
  type StoredEntry,
  textAt,
} from './key-value-rules.ts';
import { hasWritten, withWriter } from './recent-writers.ts';
import { sqliteSpaces } from './sqlite-spaces.ts';

export interface SqliteKeyValueOptions {
  /**
   * The file is created if it does not exist. Its directory must exist, and it must not be a
   * journal's file.
   */
  readonly file: string;
  readonly clock: Clock;
  readonly timers: Timers;
  /**
   * With `fail` (the default), a damaged store is neither opened nor modified. For `keep-readable`,
   * see `keepReadable`.
   */
  readonly onDamage?: 'fail' | 'keep-readable';
}

/** A key-value store in SQLite. */
export interface SqliteKeyValue extends KeyValue {
  /** Set if this open recovered from damage. `sequence` numbers the entries in key order. */
  readonly recovered?: Recovered;
  /** Whether any space whose name starts with `prefix` has a key. */
  readonly hasAny: (prefix: string) => boolean;
  /**
   * Moves the keys of the spaces that start with `prefix` to another store, without overwriting its
   * keys. Returns the number of keys.
   */
  readonly moveTo: (
    other: KeyValue,
    prefix: string,
    onDisplaced?: (place: SpaceKey) => void,
  ) => Promise<Result<number>>;
}

/**
 * Opens and verifies the store. Never rejects. Fails with JOURNAL_CORRUPT, or with
 * JOURNAL_UNAVAILABLE if the file is unreadable or another process has it open.
 */
export async function openSqliteKeyValue(
  options: SqliteKeyValueOptions,
): Promise<Result<SqliteKeyValue>> {
  const { file, onDamage = 'fail' } = options;
  try {
    let recovered = finishReplacement(file);
    const damage = createIfMissing(file) ?? checkKeyValueFile(file);
    if (damage && onDamage === 'fail') return failure('JOURNAL_CORRUPT', { file, ...damage });
    if (damage) recovered = keepReadable(file, damage);
    const store = storeOver(openForWriting(file), options);
    return success(recovered ? { ...store, recovered } : store);
  } catch (thrown) {
    return openFailure(thrown);
  }
}

function storeOver(
  database: DatabaseSync,
  { file, clock, timers }: SqliteKeyValueOptions,
): SqliteKeyValue {
  const rows = rowsOf(database);
  const commits = groupCommit({
    transactions: sqliteTransactions(database),
    timers,
    beforeCommit: () => undefined,
    committed: () => undefined,
    rolledBack: () => undefined,
  });

  /** A write that finds a damaged row must not roll back the other writes of its transaction. */
  const submit = <T>(bytes: number, write: () => Result<T>): Promise<Result<T>> =>
    commits.submit(bytes, () => {
      try {
        return write();
      } catch (thrown) {
        if (thrown instanceof DamagedRow) return corrupt(file, thrown);
        throw thrown;
      }
    });
  const { write, put, evictExpired } = writesOver(rows, clock);

  const store: SqliteKeyValue = {
    get: async (space, key) => {
      const accepted = acceptKey({ space, key });
      if (!accepted.ok) return accepted;
      if (!database.isOpen) return unavailable('the key-value store is closed');
      // Transactions are synchronous. One that is still open failed to roll back, and would expose
      // uncommitted data.
      if (database.isTransaction) return unavailable('a failed write could not be rolled back');
      try {
        const entry = rows.entry({ space, key });
        const text = textAt(clock.wallMs(), entry);
        const revision = entry?.revision ?? 0;
        return success(text === undefined ? undefined : { value: JSON.parse(text), revision });
      } catch (thrown) {
        if (thrown instanceof DamagedRow) return corrupt(file, thrown);
        return readFailure(thrown, { file, sequence: 0 });
      }
    },
    put: async (space, key, value, options) => {
      const text = acceptPut({ space, key }, value, options);
      if (!text.ok) return text;
      return submit(text.value.length + key.length, () => put({ space, key }, text.value, options));
    },
    delete: async (space, key) => {
      const accepted = acceptKey({ space, key });
      if (!accepted.ok) return accepted;
      return submit(key.length, () => {
        const entry = rows.entry({ space, key });
        const existed = textAt(clock.wallMs(), entry) !== undefined;
        const decided = decideDelete(entry, rows.counters(space));
        if (decided) write({ space, key }, decided);
        return success(existed);
      });
    },
    list: async (space, options) => {
      const accepted = acceptList(space, options);
      if (!accepted.ok) return accepted;
      if (!database.isOpen) return unavailable('the key-value store is closed');
      if (database.isTransaction) return unavailable('a failed write could not be rolled back');
      try {
        const found: { readonly key: string; readonly value: Json }[] = [];
        for (const [key, { text }] of rows.entries(space, accepted.value, clock.wallMs())) {
          if (text !== undefined) found.push({ key, value: JSON.parse(text) });
        }
        return success(found);
      } catch (thrown) {
        if (thrown instanceof DamagedRow) return corrupt(file, thrown);
        return readFailure(thrown, { file, sequence: 0 });
      }
    },
    close: async () => {
      if (!database.isOpen) return;
      await commits.close();
      if (database.isOpen) database.close();
    },
    deleteExpired: async () => {
      const spaces = await submit(0, () =>
        success(database.prepare('SELECT space FROM spaces').all()),
      );
      if (!spaces.ok) return spaces;
      for (const { space } of spaces.value) {
        const evicted = await submit(0, () => success(evictExpired(String(space))));
        if (!evicted.ok) return evicted;
      }
      return success(undefined);
    },
    spaces: sqliteSpaces({ database, submit, evictExpired, counters: rows.counters }),
    hasAny: (prefix) => rows.some(prefix).length > 0,
    moveTo: (...given) => moveAll({ store, rows, clock }, ...given),
  };
  return store;
}

async function moveAll(
  { store, rows, clock }: { store: KeyValue; rows: Rows; clock: Clock },
  other: KeyValue,
  prefix: string,
  onDisplaced: (place: SpaceKey) => void = () => undefined,
): Promise<Result<number>> {
  let moved = 0;
  for (let found = rows.some(prefix); found.length > 0; found = rows.some(prefix)) {
    for (const [{ space, key }, { text = 'null', expiresAtMs }] of found) {
      const leftMs =
        expiresAtMs === undefined ? undefined : Math.ceil(expiresAtMs - clock.wallMs());
      const options = { expectedRevision: 0, ...(leftMs !== undefined && { expiresInMs: leftMs }) };
      if (leftMs === undefined || leftMs > 0) {
        const given = await other.put(space, key, JSON.parse(text), options);
        // Another node has written the key. This node's value is superseded, but it is preserved.
        const isTaken = !given.ok && given.error.code === 'JOURNAL_CONFLICT';
        const kept = isTaken ? await keepDisplaced({ space, key }, text, store, other) : given;
        if (!kept.ok) return kept;
        if (kept.value === 'displaced') onDisplaced({ space, key });
      }
      const removed = await store.delete(space, key);
      if (!removed.ok) return removed;
      moved++;
    }
  }
  return success(moved);
}

/** Keeps a value that differs from the other store's under `displaced/SPACE`. */
async function keepDisplaced(
  { space, key }: SpaceKey,
  text: string,
  store: KeyValue,
  other: KeyValue,
): Promise<Result<'displaced' | 'equal'>> {
  const theirs = await other.get(space, key);
  if (!theirs.ok) return theirs;
  const value = JSON.parse(text) as Json;
  if (isDeepStrictEqual(theirs.value?.value, value)) return success('equal');
  const kept = await store.put(`displaced/${space}`, key, value);
  return kept.ok ? success('displaced') : kept;
}

/** How long a key's recent writers are kept, in a space of their own. */
const WRITERS_MS = 86_400_000;

/** Stores accepted writes, and evicts the expired keys of a space. */
function writesOver(rows: Rows, clock: Clock) {
  const write = ({ space, key }: SpaceKey, { entry, counters }: KeyWrite): void => {
    rows.writeEntry({ space, key }, entry);
    rows.writeSpace(
      space,
      mustPurge(counters) ? afterPurge(counters, rows.purgeTombstones(space)) : counters,
    );
  };
  const evictExpired = (space: string): void => {
    const nowMs = clock.wallMs();
    for (const [key, expiresAtMs] of rows.expiries(space)) {
      if (expiresAtMs > nowMs) continue;
      const decided = decideDelete(rows.entry({ space, key }), rows.counters(space));
      if (decided) write({ space, key }, decided);
    }
  };
  const store = (place: SpaceKey, text: string, options: PutOptions): Result<StateWrite> => {
    if (isFull(rows.counters(place.space))) evictExpired(place.space);
    const state = {
      entry: rows.entry(place),
      counters: rows.counters(place.space),
      nowMs: clock.wallMs(),
    };
    const decided = decidePut(place, text, state, options);
    if (!decided.ok) return decided;
    write(place, decided.value);
    return success({ revision: decided.value.entry.revision });
  };
  const put = (place: SpaceKey, text: string, options: PutOptions = {}): Result<StateWrite> => {
    const { writer, expiresInMs = WRITERS_MS } = options;
    if (writer === undefined) return store(place, text, options);
    const list = { space: `writers/${place.space}`, key: hash('sha256', place.key, 'base64url') };
    const tags = JSON.parse(textAt(clock.wallMs(), rows.entry(list)) ?? '[]') as readonly string[];
    if (hasWritten(tags, writer)) return success({ revision: rows.entry(place)?.revision ?? 0 });
    const stored = store(place, text, options);
    if (stored.ok)
      store(list, JSON.stringify(withWriter(tags, writer)), {
        expiresInMs: Math.min(expiresInMs, WRITERS_MS),
      });
    return stored;
  };
  return { write, put, evictExpired };
}

class DamagedRow extends Error {}

/** Rows have no sequence, so 0 marks damage found while the store was open. */
const corrupt = (file: string, { message }: DamagedRow): Result<never> =>
  failure('JOURNAL_CORRUPT', { file, sequence: 0, reason: message });

interface Rows {
  /**
   * Returns the verified live entries in byte order of their keys.
   * @throws DamagedRow
   */
  readonly entries: (
    space: string,
    options: { readonly prefix: string; readonly limit: number },
    nowMs: number,
  ) => readonly (readonly [string, StoredEntry])[];
  /** Returns a batch of entries from the spaces that start with `prefix`, skipping damaged ones. */
  readonly some: (prefix: string) => readonly (readonly [SpaceKey, StoredEntry])[];
  /** @throws DamagedRow, as does `counters` */
  readonly entry: (place: SpaceKey) => StoredEntry | undefined;
  readonly counters: (space: string) => SpaceCounters;
  /**
   * Returns the expiry times of a space's keys. The first call reads the space, and later calls use
   * a cache.
   */
  readonly expiries: (space: string) => ReadonlyMap<string, number>;
  readonly writeEntry: (place: SpaceKey, entry: StoredEntry) => void;
  readonly writeSpace: (space: string, counters: SpaceCounters) => void;
  /** Removes the tombstones of a space and returns their highest revision. */
  readonly purgeTombstones: (space: string) => number;
}

function rowsOf(database: DatabaseSync): Rows {
  const selectEntry = database.prepare(
    'SELECT value, revision, hash FROM entries WHERE space = ? AND key = ?',
  );
  const selectEntries = database.prepare(
    `SELECT key, value, revision, hash FROM entries
     WHERE space = ? AND key >= ? AND value IS NOT NULL ORDER BY key`,
  );
  const selectSome = database.prepare(
    `SELECT * FROM entries WHERE space >= ?1 AND space < ?1 || char(1114111) AND value IS NOT NULL LIMIT 100`,
  );
  const selectCounters = database.prepare(
    'SELECT live, deleted, floor, hash FROM spaces WHERE space = ?',
  );
  const highestDeleted = database.prepare(
    'SELECT max(revision) AS revision FROM entries WHERE space = ? AND value IS NULL',
  );
  const deleteDeleted = database.prepare('DELETE FROM entries WHERE space = ? AND value IS NULL');
  const selectExpiring = database.prepare(
    "SELECT key, value, revision, hash FROM entries WHERE space = ? AND value >= '@' AND value < 'A'",
  );
  const writeEntry = entryWriter(database);
  const expiries = new Map<string, Map<string, number>>();

  return {
    entries: (space, { prefix, limit }, nowMs) => {
      const found: [string, StoredEntry][] = [];
      for (const row of selectEntries.iterate(space, prefix)) {
        const key = String(row.key);
        if (!key.startsWith(prefix) || found.length >= limit) break;
        const entry = verifiedEntry({ space, key }, row);
        if (!entry) throw new DamagedRow(`an entry of ${space} does not match its checksum`);
        if (!isExpired(nowMs, entry)) found.push([key, entry]);
      }
      return found;
    },
    some: (prefix) =>
      selectSome.all(prefix).flatMap((row) => {
        const place = { space: String(row.space), key: String(row.key) };
        const entry = verifiedEntry(place, row);
        return entry ? [[place, entry] as const] : [];
      }),
    entry: (place) => {
      const row = selectEntry.get(place.space, place.key);
      const entry = row && verifiedEntry(place, row);
      if (row && !entry)
        throw new DamagedRow(`an entry of ${place.space} does not match its checksum`);
      return entry;
    },
    counters: (space) => {
      const row = selectCounters.get(space);
      const counters = row ? verifiedCounters(space, row) : NEW_SPACE;
      if (!counters) throw new DamagedRow(`the counters of ${space} do not match their checksum`);
      return counters;
    },
    expiries: (space) => {
      const known = expiries.get(space) ?? new Map<string, number>();
      if (!expiries.has(space)) {
        for (const row of selectExpiring.iterate(space)) {
          const key = String(row.key);
          const { expiresAtMs } = verifiedEntry({ space, key }, row) ?? {};
          if (expiresAtMs !== undefined) known.set(key, expiresAtMs);
        }
        expiries.set(space, known);
      }
      return known;
    },
    writeEntry: ({ space, key }, entry) => {
      writeEntry({ space, key }, entry);
      if (entry.expiresAtMs === undefined) expiries.get(space)?.delete(key);
      else expiries.get(space)?.set(key, entry.expiresAtMs);
    },
    writeSpace: spaceWriter(database),
    purgeTombstones: (space) => {
      const revision = highestDeleted.get(space)?.revision;
      invariant(
        typeof revision === 'number',
        'a space with tombstones has a highest deleted revision',
      );
      deleteDeleted.run(space);
      return revision;
    },
  };
}
