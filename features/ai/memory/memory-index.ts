/**
 * An in-memory search index over one agent's facts. It combines keyword search (SQLite FTS5) and
 * vector search by rank fusion. The facts are persisted elsewhere.
 */

import { DatabaseSync, type StatementSync } from 'node:sqlite';
import type { Fact } from '../../../runtime/index.ts';

interface IndexedFact {
  readonly row: number;
  readonly fact: Fact;
  readonly vector: Int8Array | undefined;
  /** The Euclidean norm of the vector. */
  readonly length: number;
}

/** The length of each ranked list. Lower ranks contribute nothing useful. */
const NEAREST = 50;
/**
 * The constant of reciprocal rank fusion, which sets how much a higher rank outweighs the next
 * (Cormack et al., 2009).
 */
const K = 10;
/** Limits the words taken from a long query. Further words add little. */
const WORDS_MAX = 300;
const words = new Intl.Segmenter(undefined, { granularity: 'word' });
/** Stop words, which occur in almost every query. */
const STOP_WORDS = new Set(
  'a an and are as at be been but by can could do does did for from get go had has have he her him his how i if in into is it its may me my no not of on one or our out s she should so t than that the their them then there they this to up us was we were what when where which who whom whose why will with would you your'.split(
    ' ',
  ),
);

/** The search index of one agent's memory. */
export class MemoryIndex {
  readonly #database = new DatabaseSync(':memory:');
  readonly #facts = new Map<string, IndexedFact>();
  readonly #ids = new Map<number, string>();
  readonly #insert: StatementSync;
  readonly #delete: StatementSync;
  readonly #match: StatementSync;
  #lastRow = 0;

  constructor() {
    this.#database.exec(
      "CREATE VIRTUAL TABLE fact USING fts5(text, content='', contentless_delete=1, tokenize='porter unicode61 remove_diacritics 2')",
    );
    this.#insert = this.#database.prepare('INSERT INTO fact (rowid, text) VALUES (?, ?)');
    this.#delete = this.#database.prepare('DELETE FROM fact WHERE rowid = ?');
    // SQLite reports the last row ID written, which may be an internal one above 2^53.
    for (const each of [this.#insert, this.#delete]) each.setReadBigInts(true);
    this.#match = this.#database.prepare(
      `SELECT rowid AS row FROM fact WHERE fact MATCH ? ORDER BY rank LIMIT ${NEAREST}`,
    );
  }

  get size(): number {
    return this.#facts.size;
  }

  get(id: string): Fact | undefined {
    return this.#facts.get(id)?.fact;
  }

  /** Returns the facts in insertion order. */
  facts(): readonly Fact[] {
    return [...this.#facts.values()].map(({ fact }) => fact);
  }

  /**
   * Adds a fact or replaces the one with the same ID. Without a vector it is found by keyword only.
   */
  put(fact: Fact, vector?: Int8Array): void {
    this.delete(fact.id);
    const row = ++this.#lastRow;
    this.#insert.run(row, wordsOf(wholeText(fact)).join(' '));
    this.#facts.set(fact.id, { row, fact, vector, length: vector ? lengthOf(vector) : 0 });
    this.#ids.set(row, fact.id);
  }

  delete(id: string): void {
    const indexed = this.#facts.get(id);
    if (!indexed) return;
    this.#facts.delete(id);
    this.#ids.delete(indexed.row);
    this.#delete.run(indexed.row);
  }

  /**
   * Returns the best matches first. A query without words uses only the vector, and a missing
   * vector uses only the words.
   */
  search(query: string, vector?: Int8Array): readonly Fact[] {
    const scores = new Map<string, number>();
    for (const list of [this.#byWords(query), vector?.length ? this.#byMeaning(vector) : []])
      for (const [rank, id] of list.entries())
        scores.set(id, (scores.get(id) ?? 0) + 1 / (K + rank + 1));
    return [...scores]
      .sort(([one, a], [other, b]) => b - a || (one < other ? -1 : 1))
      .flatMap(([id]) => this.get(id) ?? []);
  }

  close(): void {
    this.#database.close();
  }

  #byWords(query: string): readonly string[] {
    const wanted = new Set(
      wordsOf(query)
        .filter((word) => !STOP_WORDS.has(word))
        .slice(0, WORDS_MAX),
    );
    if (wanted.size === 0) return [];
    const found = this.#match.all([...wanted].map((word) => `"${word}"`).join(' OR '));
    return found.flatMap(({ row }) => this.#ids.get(Number(row)) ?? []);
  }

  /** Scans all vectors, which takes a few milliseconds for 20,000 facts. */
  #byMeaning(wanted: Int8Array): readonly string[] {
    const nearest: { readonly id: string; readonly score: number }[] = [];
    let least = 0;
    for (const [id, { vector, length }] of this.#facts) {
      if (!vector || vector.length !== wanted.length) continue;
      const score = dotProduct(vector, wanted) / length;
      if (score <= least) continue;
      const at = nearest.findIndex((each) => each.score < score);
      nearest.splice(at < 0 ? nearest.length : at, 0, { id, score });
      if (nearest.length <= NEAREST) continue;
      nearest.pop();
      least = nearest.at(-1)?.score ?? 0;
    }
    return nearest.map(({ id }) => id);
  }
}

/** Returns the text of a fact that is indexed and embedded. */
export const wholeText = ({ text, about }: Pick<Fact, 'text' | 'about'>): string =>
  about === undefined ? text : `${about}: ${text}`;

/** Splits a text in any language into lower-case words. `cow's` yields `cow`. */
const wordsOf = (text: string): readonly string[] =>
  [...words.segment(normalized(text))].flatMap(({ segment, isWordLike }) =>
    isWordLike ? segment.split(/[^\p{L}\p{M}\p{N}]+/u).filter((word) => word !== '') : [],
  );

/** The number of characters of a text that are indexed. */
const SEARCHED_MAX = 10_000;
/**
 * The input is bounded: long runs of combining marks take quadratic time to normalise, and one
 * character can expand to eighteen.
 */
const normalized = (text: string): string =>
  text
    .slice(0, SEARCHED_MAX)
    .replace(/(\p{M}{4})\p{M}+/gu, '$1')
    .normalize('NFKC')
    .slice(0, SEARCHED_MAX)
    .toLowerCase();

/**
 * The dot product, with four independent sums that the CPU can pipeline. Vector lengths are
 * multiples of four.
 */
function dotProduct(one: Int8Array, other: Int8Array): number {
  let a = 0;
  let b = 0;
  let c = 0;
  let d = 0;
  for (let at = 0; at < one.length; at += 4) {
    a += (one[at] as number) * (other[at] as number);
    b += (one[at + 1] as number) * (other[at + 1] as number);
    c += (one[at + 2] as number) * (other[at + 2] as number);
    d += (one[at + 3] as number) * (other[at + 3] as number);
  }
  return a + b + c + d;
}

const lengthOf = (vector: Int8Array): number => Math.sqrt(dotProduct(vector, vector)) || 1;

/** Quantises a vector to one byte per component. */
export function packedVector(vector: ArrayLike<number>): Int8Array {
  const packed = new Int8Array(Math.ceil(vector.length / 4) * 4);
  let most = 0;
  for (let at = 0; at < vector.length; at++) most = Math.max(most, Math.abs(vector[at] as number));
  for (let at = 0; at < vector.length; at++)
    packed[at] = Math.round(((vector[at] as number) * 127) / (most || 1));
  return packed;
}
