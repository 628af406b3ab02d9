/** Searches a collection by keyword, or by keyword, vector, neighbours and dates together. */
import type {
  MemoryBackend,
  MemoryCollection,
  MemoryEntry,
  MemoryFilter,
  MemoryVector,
} from '../../../contracts/index.ts';
import { closeness, periodIn } from './dates.ts';
import { fuse } from './fusion.ts';
import { REACH, withNeighbours } from './neighbours.ts';
import { expandedQuery } from './query-words.ts';
import { byScore, entriesOf, type Scored } from './scored.ts';
import { isConversation, turnWeights } from './turns.ts';

export type SearchFilter = Pick<MemoryFilter, 'metadata'> & { readonly limit: number };

export interface SearchQuery {
  readonly text: string;
  /** Returns the vector of the text or of a rewording, or undefined if there is none. */
  readonly embed: (text: string) => Promise<MemoryVector | undefined>;
}

/** The least lengths of the two ranked lists. Lower ranks add little to the first ten results. */
const KEYWORD_CANDIDATES = 100;
const VECTOR_CANDIDATES = 50;
/** The number of best matches whose neighbours are fetched. */
const SOURCES = 20;
/**
 * `vector` is the score of the most similar entry, where a unique word scores 1. The vectors of
 * turns are less reliable, because names and small talk make them alike. `date` is the share of
 * its score that an entry gains in the period that the query names.
 */
const WEIGHTS = { vector: 4 / 3, date: 0.3 };
const CONVERSATION_WEIGHTS = { vector: 0.4, date: 1.5 };

/** Returns the best matches first. The first one scores 1. */
export async function keywordSearch(
  backend: MemoryBackend,
  collection: MemoryCollection,
  text: string,
  filter: SearchFilter,
): Promise<readonly Scored[]> {
  return scaled(await matchesOf(backend, collection, text, filter), 0);
}

/** Returns the best matches first, with scores of up to 1. It may return more than the filter's limit. */
export async function hybridSearch(
  backend: MemoryBackend,
  collection: MemoryCollection,
  { text, embed }: SearchQuery,
  filter: SearchFilter,
): Promise<readonly Scored[]> {
  const vector = await embed(text);
  const wordFilter = { ...filter, limit: Math.max(filter.limit, KEYWORD_CANDIDATES) };
  const vectorFilter = { ...filter, limit: Math.max(filter.limit, VECTOR_CANDIDATES) };
  const [byWords, near = []] = await Promise.all([
    matchesOf(backend, collection, expandedQuery(text), wordFilter),
    vector && backend.nearest(collection, vector, vectorFilter),
  ]);
  const hasTurns = isConversation(
    entriesOf([...byWords.slice(0, SOURCES), ...near.slice(0, SOURCES)]),
  );
  const weights = hasTurns ? CONVERSATION_WEIGHTS : WEIGHTS;
  const baseline = baselineOf(near, vectorFilter.limit);
  const fused = fuse(byWords, { near, baseline, weight: weights.vector });

  const sources = fused.slice(0, SOURCES).map(({ entry }) => entry.id);
  const stretches = (await backend.surrounding?.(collection, sources, REACH)) ?? [];
  const found = withNeighbours(fused, stretches, hasTurns).filter(({ entry }) =>
    hasMetadata(entry, filter),
  );

  const period = periodIn(text);
  const turnWeight = hasTurns ? turnWeights(text) : () => 1;
  const similarities = new Map(near.map(({ entry, score }) => [entry.id, score]));
  const weighted = found.map(({ entry, score }) => {
    const dateWeight = period ? 1 + weights.date * closeness(period, entry) : 1;
    const similarity = similarities.get(entry.id);
    return { entry, score: score * turnWeight(entry) * dateWeight, similarity };
  });
  // An entry that only the vector search has found scores at most a half.
  return scaled(weighted.sort(byScore), vector ? 2 * weights.vector : 0);
}

export async function matchesOf(
  backend: MemoryBackend,
  collection: MemoryCollection,
  text: string,
  filter: MemoryFilter,
): Promise<readonly Scored[]> {
  if (backend.scoredMatch) return backend.scoredMatch(collection, text, filter);
  const entries = await backend.match(collection, text, filter);
  return entries.map((entry, rank) => ({ entry, score: estimatedScore(rank) }));
}

/** Scores typically fall like this: from 1.5 for the first match to half of that for the fourth. */
const estimatedScore = (rank: number): number => 4.5 / (3 + rank);

/** Models differ in the similarity that they give to unrelated texts. The end of a full list shows it. */
export const baselineOf = (near: readonly Scored[], limit: number): number =>
  Math.max(0, near[limit - 1]?.score ?? 0);

export const hasMetadata = (entry: MemoryEntry, { metadata = {} }: SearchFilter): boolean =>
  Object.entries(metadata).every(([name, value]) => entry.metadata?.[name] === value);

/** Divides the scores by the first one, or by `least` if that is larger. */
export function scaled(ranked: readonly Scored[], least: number): readonly Scored[] {
  const divisor = Math.max(ranked[0]?.score ?? 0, least);
  return ranked.map(({ entry, score, similarity }) => ({
    entry,
    score: score / divisor,
    similarity,
  }));
}
