/**
 * Inserts journal rows.
 *
 * Rows are inserted 50 at a time, which makes a full transaction 10% faster than one SQLite call
 * per row. They are buffered until the batch is full or `flush` is called, as it is before every
 * commit.
 */
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { isTrimmable } from '../../contracts/index.ts';
import { streamOf } from './event-codec.ts';
import { PACK_LENGTH, PACK_TEXT, pack } from './event-packs.ts';
import { INSERT_EVENT } from './journal-file.ts';
import { PACKED_SCHEMA, upgradeSchema } from './journal-schema.ts';

const ROWS = 50;
const COLUMNS = 3;

/** Selects the events that are stored in packs. */
export interface Packing {
  /** The beginnings of the names of their streams. */
  readonly prefixes: readonly string[];
  /** Returns false while an earlier release must be able to open the journal. */
  readonly isAllowed: () => boolean;
}

/** The events of a pack that may still grow, with the sequence and the hash of the last. */
interface OpenPack {
  readonly stream: string;
  readonly texts: string[];
  length: number;
  sequence: number;
  hash: string;
}

/** Every method throws SQLite errors, after which the transaction must be rolled back. */
export class RowWriter {
  readonly #database: DatabaseSync;
  readonly #packing: Packing | undefined;
  readonly #insertOne: StatementSync;
  readonly #insertMany: StatementSync;
  /** Set once packs are allowed. */
  #insertPack: StatementSync | undefined;
  #waiting: (number | string)[] = [];
  #pack: OpenPack | undefined;

  constructor(database: DatabaseSync, packing: Packing | undefined) {
    this.#database = database;
    this.#packing = packing;
    this.#insertOne = database.prepare(INSERT_EVENT);
    this.#insertMany = database.prepare(INSERT_EVENT + ', (?, ?, ?)'.repeat(ROWS - 1));
  }

  /** Must be called before each transaction, because the first one that may have packs needs their table. */
  prepare(): void {
    if (this.#insertPack || !this.#packing?.isAllowed()) return;
    upgradeSchema(this.#database, PACKED_SCHEMA);
    this.#insertPack = this.#database.prepare('INSERT INTO packs VALUES (?, ?)');
  }

  add(sequence: number, text: string, hash: string): void {
    const stream = this.#insertPack && streamOf(text);
    if (stream !== this.#pack?.stream) this.#closePack();
    if (!stream || !this.#packing?.prefixes.some((prefix) => stream.startsWith(prefix)))
      return this.#addRow(sequence, text, hash);
    this.#pack ??= { stream, texts: [], length: 0, sequence, hash };
    const open = this.#pack;
    open.texts.push(text);
    open.length += text.length;
    open.sequence = sequence;
    open.hash = hash;
    // A trim can end at any event of its stream, and a pack is only deleted as a whole.
    if (open.length >= PACK_LENGTH || isTrimmable(stream)) this.#closePack();
  }

  flush(): void {
    this.#closePack();
    for (let at = 0; at < this.#waiting.length; at += COLUMNS)
      this.#insertOne.run(...this.#waiting.slice(at, at + COLUMNS));
    this.#waiting = [];
  }

  /** Drops the buffered rows after a rollback. */
  discard(): void {
    this.#waiting = [];
    this.#pack = undefined;
  }

  #closePack(): void {
    if (!this.#pack) return;
    const { sequence, texts, hash } = this.#pack;
    this.#pack = undefined;
    this.#insertPack?.run(sequence, pack(texts));
    this.#addRow(sequence, PACK_TEXT, hash);
  }

  #addRow(sequence: number, text: string, hash: string): void {
    this.#waiting.push(sequence, text, hash);
    if (this.#waiting.length < ROWS * COLUMNS) return;
    this.#insertMany.run(...this.#waiting);
    this.#waiting = [];
  }
}
