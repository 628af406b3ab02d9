/** Combines keyword and vector search, and orders facts by recency and importance as well. */
import type {
  MemoryBackend,
  MemoryCollection,
  MemoryEntry,
  MemoryFilter,
  MemoryVector,
} from '../../../contracts/index.ts';
import { keywordsOf, wholeText } from './words.ts';

export interface Scored {
  readonly entry: MemoryEntry;
  readonly score: number;
}

/** The least length of each ranked list. Lower ranks add nothing useful to the first ten results. */
const CANDIDATES = 50;
/**
 * The constant of reciprocal rank fusion, which sets how much a higher rank outweighs the next
 * (Cormack et al., 2009).
 */
const K = 10;
/** The newest fact gains this share of its score, which is too little to pass a clear first place. */
const RECENCY_WEIGHT = 0.08;
const RECENCY_HALF_LIFE_MS = 30 * 86_400_000;
/** An importance of 1 adds a quarter to the score, and one of 0 takes a quarter away. */
const IMPORTANCE_WEIGHT = 0.5;
const DEFAULT_IMPORTANCE = 0.5;

const byScore = (one: Scored, other: Scored): number =>
  other.score - one.score ||
  other.entry.atMs - one.entry.atMs ||
  (one.entry.id < other.entry.id ? -1 : 1);

/**
 * Returns the best matches first, and may return more than the filter's limit. An entry that is
 * first in every list scores 1.
 */
export async function hybridSearch(
  backend: MemoryBackend,
  collection: MemoryCollection,
  { text, vector }: { readonly text: string; readonly vector: MemoryVector | undefined },
  { limit = 0, ...conditions }: MemoryFilter,
): Promise<readonly Scored[]> {
  const filter = { ...conditions, limit: Math.max(limit, CANDIDATES) };
  const [byWords, near] = await Promise.all([
    backend.match(collection, text, filter),
    vector && backend.nearest(collection, vector, filter),
  ]);
  const byMeaning = near?.filter(({ score }) => score > 0).map(({ entry }) => entry);
  const lists = byMeaning ? [byWords, byMeaning] : [byWords];
  const fused = new Map<string, Scored>();
  for (const list of lists)
    for (const [rank, entry] of list.entries()) {
      const share = (K + 1) / (K + 1 + rank) / lists.length;
      fused.set(entry.id, { entry, score: (fused.get(entry.id)?.score ?? 0) + share });
    }
  return [...fused.values()].sort(byScore);
}

/** Ages count from the newest of the facts, so the order does not change as time passes. */
export function rankFacts(found: readonly Scored[], goal: string): readonly MemoryEntry[] {
  const newestMs = Math.max(...found.map(({ entry }) => entry.atMs));
  const weighted = found.map(({ entry, score }) => {
    const recency = RECENCY_WEIGHT * 2 ** ((entry.atMs - newestMs) / RECENCY_HALF_LIFE_MS);
    const importance = IMPORTANCE_WEIGHT * (importanceOf(entry) - DEFAULT_IMPORTANCE);
    return { entry, score: score * (1 + recency) * (1 + importance) };
  });
  const ranked = weighted.sort(byScore).map(({ entry }) => entry);
  return [...restatementsFirst(ranked.slice(0, CANDIDATES), goal), ...ranked.slice(CANDIDATES)];
}

/**
 * Moves a fact in front of an older one that it seems to restate, such as a new address. It must
 * have at least half of the older fact's keywords, including all that are in the goal, and must not
 * be less important. Each fact is in at most one such pair, or many facts of the same form would bury
 * the best match.
 */
function restatementsFirst(ranked: readonly MemoryEntry[], goal: string): readonly MemoryEntry[] {
  const wanted = keywordsOf(goal);
  const ordered: { readonly entry: MemoryEntry; readonly words: ReadonlySet<string> }[] = [];
  const paired = new Set<MemoryEntry | undefined>();
  for (const entry of ranked) {
    const words = keywordsOf(wholeText(entry));
    const at = ordered.findIndex((older) => {
      if (paired.has(older.entry)) return false;
      if (older.entry.atMs >= entry.atMs || importanceOf(older.entry) > importanceOf(entry))
        return false;
      const lacking = [...older.words].filter((word) => !words.has(word));
      return lacking.length <= older.words.size / 2 && !lacking.some((word) => wanted.has(word));
    });
    if (at >= 0) paired.add(entry).add(ordered[at]?.entry);
    ordered.splice(at < 0 ? ordered.length : at, 0, { entry, words });
  }
  return ordered.map(({ entry }) => entry);
}

const importanceOf = ({ importance = DEFAULT_IMPORTANCE }: MemoryEntry): number => importance;
