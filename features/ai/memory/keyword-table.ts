/** Keyword search with SQLite's FTS5, ranked by BM25. */
import { DatabaseSync, type StatementSync } from 'node:sqlite';
import { keywordsOf, wordsOf } from './words.ts';

/** Limits the words taken from a long query. Further words add little. */
const WORDS_MAX = 300;
/**
 * FTS5 scores every text that has any word of the query. Beyond this many matches, the most common
 * words are left out, because they cost the most time and have the least weight in BM25.
 */
const MATCHES_MAX = 5_000;
/** If the rare words find too little, this many of the common ones are added. Each can match every text. */
const COMMON_WORDS_MAX = 3;

/** FTS5 gives this weight to a word that at least half of the texts have. */
const WEIGHT_MIN = 1e-6;

export interface KeywordMatch {
  readonly id: string;
  /** The BM25 score, in units of the weight of a word that only one text has. */
  readonly score: number;
}

/** Holds texts in memory, by ID. */
export class KeywordTable {
  readonly #database = new DatabaseSync(':memory:');
  readonly #rows = new Map<string, number>();
  readonly #ids = new Map<number, string>();
  readonly #insert: StatementSync;
  readonly #delete: StatementSync;
  readonly #count: StatementSync;
  readonly #match: StatementSync;
  #accepts: ((id: string) => boolean) | undefined;
  #lastRow = 0;

  constructor() {
    const database = this.#database;
    database.exec(
      "CREATE VIRTUAL TABLE entry USING fts5(text, content='', tokenize='porter unicode61 remove_diacritics 2')",
    );
    // Each commit would write an index segment, and nothing here needs to be durable.
    database.exec('BEGIN');
    database.function('accepts', (row) => Number(this.#accepts?.(this.#idOf(row))));
    this.#insert = database.prepare('INSERT INTO entry (rowid, text) VALUES (?, ?)');
    // A deletion by row ID alone would leave the text in the totals from which BM25 is computed.
    this.#delete = database.prepare(
      "INSERT INTO entry (entry, rowid, text) VALUES ('delete', ?, ?)",
    );
    // SQLite reports the last row ID written, which may be an internal one above 2^53.
    for (const each of [this.#insert, this.#delete]) each.setReadBigInts(true);
    this.#count = database.prepare(
      `SELECT count(*) AS matches FROM (SELECT 1 FROM entry WHERE entry MATCH ? LIMIT ${MATCHES_MAX + 1})`,
    );
    this.#match = database.prepare(
      'SELECT rowid AS row, -bm25(entry) AS score FROM entry WHERE entry MATCH ? AND (? OR accepts(rowid)) ORDER BY score DESC, rowid DESC LIMIT ?',
    );
  }

  /** The ID must not be in the table. */
  add(id: string, text: string): void {
    const row = ++this.#lastRow;
    this.#insert.run(row, wordsOf(text).join(' '));
    this.#rows.set(id, row);
    this.#ids.set(row, id);
  }

  /** `text` must be the one that was added. */
  delete(id: string, text: string): void {
    const row = this.#rows.get(id);
    if (row === undefined) return;
    this.#rows.delete(id);
    this.#ids.delete(row);
    this.#delete.run(row, wordsOf(text).join(' '));
  }

  /** Returns the best matches first. */
  match(query: string, limit: number, accepts?: (id: string) => boolean): readonly KeywordMatch[] {
    const all = [...keywordsOf(query)].slice(0, WORDS_MAX).map((word) => `"${word}"`);
    const { rare, common } = this.#byFrequency(all);
    this.#accepts = accepts;
    const unit = Math.max(WEIGHT_MIN, Math.log((this.#rows.size - 0.5) / 1.5));
    const search = (words: readonly string[]): readonly KeywordMatch[] =>
      this.#match
        .all(words.join(' OR '), Number(!accepts), limit)
        .map(({ row, score }) => ({ id: this.#idOf(row), score: Number(score) / unit }));
    const found = rare.length > 0 ? search(rare) : [];
    // A filter may accept only texts that have nothing but the common words.
    const isTooLittle = rare.length === 0 || (accepts !== undefined && found.length < limit);
    return isTooLittle && common.length > 0
      ? search([...rare, ...common.slice(0, COMMON_WORDS_MAX)])
      : found;
  }

  close(): void {
    this.#database.close();
  }

  #idOf(row: unknown): string {
    return this.#ids.get(Number(row)) ?? '';
  }

  /** The common words start with the rarest one, and each of them matches something. */
  #byFrequency(words: readonly string[]): Record<'rare' | 'common', readonly string[]> {
    // A small table cannot have too many matches, and counting would take as long as the search.
    if (this.#rows.size * words.length <= MATCHES_MAX) return { rare: words, common: [] };
    const counted = words
      .map((word) => ({ word, matches: Number(this.#count.get(word)?.matches) }))
      .filter(({ matches }) => matches > 0)
      .sort((a, b) => a.matches - b.matches);
    let total = 0;
    const rare = counted.filter(({ matches }) => {
      total += matches;
      return total <= MATCHES_MAX;
    });
    const ordered = counted.map(({ word }) => word);
    return { rare: ordered.slice(0, rare.length), common: ordered.slice(rare.length) };
  }
}
