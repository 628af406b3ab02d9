/** Lets the operator's reranking model order the best results of a search. */
import type { Log, MemoryCollection, Result } from '../../../contracts/index.ts';
import type { Scored } from './scored.ts';
import { wholeText } from './words.ts';

/** Returns the relevance of each text to the query. Higher is better. */
export type Reranker = (
  query: string,
  texts: readonly string[],
  collection: MemoryCollection,
) => Promise<Result<readonly number[]>>;

/** Takes and returns the best matches first. */
export type Rerank = (
  collection: MemoryCollection,
  query: string,
  found: readonly Scored[],
) => Promise<readonly Scored[]>;

/** The number of best results that the model reads. */
const CANDIDATES = 50;
/** A goal may be a whole message, and the model reads it once per result. */
const QUERY_LENGTH = 1_000;

/** Keeps the order of the search without a reranker, and while it is unavailable. */
export function reranking(reranker: Reranker | undefined, log: Log): Rerank {
  let isAvailable = true;
  return async (collection, query, found) => {
    if (!reranker || query === '' || found.length < 2) return found;
    const best = found.slice(0, CANDIDATES);
    const texts = best.map(({ entry }) => wholeText(entry));
    const answer = await reranker(query.slice(0, QUERY_LENGTH).toWellFormed(), texts, collection);
    if (!answer.ok && isAvailable)
      log.warn('reranker unavailable; searches keep their own order', {
        error: answer.error.message,
      });
    isAvailable = answer.ok;
    if (!answer.ok) return found;

    const scores = asShares(answer.value);
    const reranked = best
      .map((each, at) => ({ ...each, score: scores[at] ?? 0 }))
      .sort((one, other) => other.score - one.score);
    const least = Math.min(...scores);
    const rest = found.slice(CANDIDATES).map((each) => ({ ...each, score: each.score * least }));
    return [...reranked, ...rest];
  };
}

/** Returns positive scores of up to 1. Some servers return logits. */
function asShares(scores: readonly number[]): readonly number[] {
  const areShares = scores.every((score) => score >= 0 && score <= 1);
  return scores.map((score) =>
    Math.max(Number.EPSILON, areShares ? score : 1 / (1 + Math.exp(-score))),
  );
}
