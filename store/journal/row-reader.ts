/** Reads the rows of a journal file, with one row for each event of a pack. */
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import type { LinkedRow, StoredRow } from './chain-verifier.ts';
import { PACK_TEXT, rowsOfPack, unpack } from './event-packs.ts';
import type { EventStore } from './event-store.ts';
import { GENESIS } from './hash-chain.ts';
import { hasPacks } from './journal-schema.ts';

type Columns = readonly [sequence: unknown, event: unknown, hash: unknown, previousHash?: unknown];

const BEFORE_ALL = -(2n ** 63n);
const DAMAGED = 'the packed events do not match their hash';

/** Node builds a row as an object far more slowly than as an array. */
function selectArrays(database: DatabaseSync, select: string): StatementSync {
  const statement = database.prepare(select);
  statement.setReturnArrays(true);
  return statement;
}

const firstOf = (statement: StatementSync, sequence: number): Columns | undefined =>
  statement.get(sequence) as unknown as Columns | undefined;

/** Every method throws SQLite errors. */
export class RowReader implements Pick<EventStore, 'rowAt' | 'rowsAfter'> {
  readonly #database: DatabaseSync;
  #statements: { readonly from: StatementSync; readonly before: StatementSync } | undefined;
  #pack: StatementSync | undefined;
  /** The events of a stream are read in order, so the next one is usually in the same pack. */
  #lastPack: readonly LinkedRow[] = [];

  constructor(database: DatabaseSync) {
    this.#database = database;
  }

  /** Must be called when rows are deleted or rolled back. */
  clear(): void {
    this.#lastPack = [];
  }

  /** Fetches one event with the hash of the preceding one. */
  readonly rowAt = (sequence: number): LinkedRow | undefined => {
    const known = this.#lastPack[sequence - Number(this.#lastPack[0]?.sequence)];
    if (known) return known;
    const [last, event, hash, previousHash] = firstOf(this.#prepared.from, sequence) ?? [];
    if (event !== PACK_TEXT)
      return last === sequence ? { sequence, event, hash, previousHash } : undefined;
    const { first, rows } = this.#unpack(Number(last), hash);
    if (sequence < first) return undefined;
    this.#lastPack = rows ?? [];
    return rows?.[sequence - first] ?? { sequence, event, hash, previousHash: '', damage: DAMAGED };
  };

  /** A count of 0 returns all rows, even those with an invalid sequence below 1. */
  readonly rowsAfter = (count: number): Iterable<StoredRow> => this.#rowsAfter(count);

  *#rowsAfter(count: number): Generator<StoredRow> {
    const select = 'SELECT sequence, event, hash FROM events WHERE sequence > ? ORDER BY sequence';
    const found = selectArrays(this.#database, select).iterate(count === 0 ? BEFORE_ALL : count);
    for (const [sequence, event, hash] of found as Iterable<unknown> as Iterable<Columns>) {
      if (event !== PACK_TEXT) {
        yield { sequence, event, hash };
        continue;
      }
      const { first, rows } = this.#unpack(Number(sequence), hash);
      if (rows) yield* rows.slice(Math.max(0, count + 1 - first));
      else yield { sequence: Math.max(first, count + 1), event: undefined, hash, damage: DAMAGED };
    }
  }

  /** A pack holds the events between the row before it and its own. `rows` is undefined if it is damaged. */
  #unpack(
    last: number,
    hash: unknown,
  ): { readonly first: number; readonly rows: readonly LinkedRow[] | undefined } {
    const [before = 0, , previousHash = GENESIS.hash] = firstOf(this.#prepared.before, last) ?? [];
    const first = Number(before) + 1;
    if (!this.#pack && hasPacks(this.#database))
      this.#pack = this.#database.prepare('SELECT events FROM packs WHERE sequence = ?');
    const texts = unpack(this.#pack?.get(last)?.events);
    const isWhole = texts?.length === last - first + 1;
    return {
      first,
      rows: isWhole ? rowsOfPack(texts, first, String(previousHash), hash) : undefined,
    };
  }

  /** A damaged file may lack the table, which only a read should report. */
  get #prepared(): { readonly from: StatementSync; readonly before: StatementSync } {
    this.#statements ??= {
      from: selectArrays(
        this.#database,
        `SELECT this.sequence, this.event, this.hash, before.hash
         FROM events AS this LEFT JOIN events AS before ON before.sequence = this.sequence - 1
         WHERE this.sequence >= ? ORDER BY this.sequence LIMIT 1`,
      ),
      before: selectArrays(
        this.#database,
        'SELECT sequence, NULL, hash FROM events WHERE sequence < ? ORDER BY sequence DESC LIMIT 1',
      ),
    };
    return this.#statements;
  }
}
