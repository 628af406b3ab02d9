/** An entry with its relevance to a query. */
import type { MemoryEntry } from '../../../contracts/index.ts';

export interface Scored {
  readonly entry: MemoryEntry;
  readonly score: number;
  /** The cosine similarity to the query, if a vector search has found the entry. */
  readonly similarity?: number | undefined;
}

/** Orders by descending score, and equal scores from newest to oldest. */
export const byScore = (one: Scored, other: Scored): number =>
  other.score - one.score ||
  other.entry.atMs - one.entry.atMs ||
  (one.entry.id < other.entry.id ? -1 : 1);

export const entriesOf = (found: readonly Scored[]): readonly MemoryEntry[] =>
  found.map(({ entry }) => entry);
