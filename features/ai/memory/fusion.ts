/** Adds up the scores of a keyword search and a vector search. */
import { byScore, type Scored } from './scored.ts';

/**
 * The best keyword match counts within these bounds. Common words then still count, and a long
 * query does not drown out the vectors.
 */
const KEYWORD_SCORE_MIN = 0.5;
const KEYWORD_SCORE_MAX = 2;
/** A clear match has about the weight of a unique word, and leads the next by this factor. */
const CLEAR_SCORE = 0.7;
const CLEAR_LEAD = 1.5;
/** The lead that a clear match keeps after fusion. It is more than recency can make up. */
const KEPT_LEAD = 1.1;
/**
 * A vector score falls no faster than by reciprocal rank with this constant. Otherwise one very similar
 * entry would let incidental keyword matches bury the next ones.
 */
const RANK_CONSTANT = 6;

export interface VectorMatches {
  /** The entries by descending cosine similarity. */
  readonly near: readonly Scored[];
  /** The similarity that counts as none. */
  readonly baseline: number;
  /** The score of the most similar entry. */
  readonly weight: number;
}

/**
 * Returns the best entries first. Unlike ranks, scores show how strong a match is: rare words
 * outweigh the vectors, and the vectors decide among weak matches. A clear keyword match stays first.
 */
export function fuse(
  byWords: readonly Scored[],
  { near, baseline, weight }: VectorMatches,
): readonly Scored[] {
  const fused = new Map<string, Scored>();
  const [best, second] = byWords;
  const top = best?.score ?? 1;
  const scale = Math.min(KEYWORD_SCORE_MAX, Math.max(KEYWORD_SCORE_MIN, top)) / top;
  for (const { entry, score } of byWords) fused.set(entry.id, { entry, score: score * scale });

  const range = (near[0]?.score ?? 1) - baseline || 1;
  for (const [rank, { entry, score }] of near.entries()) {
    if (score <= 0) break;
    const share =
      weight * Math.max((score - baseline) / range, RANK_CONSTANT / (RANK_CONSTANT + rank));
    fused.set(entry.id, { entry, score: (fused.get(entry.id)?.score ?? 0) + share });
  }

  const ranked = [...fused.values()].sort(byScore);
  if (!best || top < CLEAR_SCORE || top < CLEAR_LEAD * (second?.score ?? 0)) return ranked;
  const others = ranked.filter(({ entry }) => entry.id !== best.entry.id);
  const score = Math.max(fused.get(best.entry.id)?.score ?? 0, KEPT_LEAD * (others[0]?.score ?? 0));
  return [{ entry: best.entry, score }, ...others];
}
