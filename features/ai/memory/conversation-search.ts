/**
 * The search mode `conversation`. Each word of a question is looked up by itself, and a turn scores
 * for the words that it has and for the other words that the turns around it have. So "Biscuit. She
 * sleeps all day." answers "What is the dog's name?" two turns after "We adopted a dog."
 */
import type { MemoryBackend, MemoryCollection, MemoryEntry } from '../../../contracts/index.ts';
import { membersOf } from './categories.ts';
import { closeness, periodIn } from './dates.ts';
import { fuse } from './fusion.ts';
import { asks, type Links, linksOf, REACH, timeOf } from './neighbours.ts';
import { perEntry } from './per-entry.ts';
import { alternativesOf, contentWordsOf, inFirstPerson } from './query-words.ts';
import { byScore, entriesOf, type Scored } from './scored.ts';
import {
  baselineOf,
  hasMetadata,
  matchesOf,
  type SearchFilter,
  type SearchQuery,
  scaled,
} from './search.ts';
import { namedSpeakers, statementsOf, turnOf, turnWeights } from './turns.ts';

/** The scores of entries for one part of a question: a word, or its meaning as a whole. */
type Aspect = ReadonlyMap<MemoryEntry['id'], Scored>;

/** Further words of a long question are looked up together. */
const WORDS_MAX = 12;
const CANDIDATES = 100;
/** The number of best matches whose neighbours are fetched. */
const SOURCES = 30;
/** A word that only one turn has scores 1. */
const MEMBER_WEIGHT = 0.6;
const VECTOR_WEIGHT = 0.7;
const DATE_WEIGHT = 2;
const SPEAKER_WEIGHT = 2.2;
/** BM25 favours short turns, which are mostly small talk. This share of that preference is removed. */
const LEVELLING = 0.3;
/** The shares of an aspect that a turn gets from those before and after it, by distance. */
const SHARES_BEFORE = [0.3, 0.3, 0.2, 0.2];
const SHARES_AFTER = [0.25, 0.3, 0.2];
/** A reply continues the question before it, and the statement that prompted the question. */
const SHARES_BEFORE_REPLY = [0.7, 0.65, 0.2, 0.2];
/** A neighbour that only repeats a word of the turn adds this much of its share. */
const REPETITION = 0.25;
/** Each turn gets this share of the best score in its session. */
const SESSION_SHARE = 0.1;
/** A turn gains up to this share for what its speakers say about themselves, at this length. */
const DISCLOSURE_WEIGHT = 0.3;
const DISCLOSURE_LENGTH = 100;

/** Returns the best matches first, with scores of up to 1. It may return more than the filter's limit. */
export async function conversationSearch(
  backend: MemoryBackend,
  collection: MemoryCollection,
  query: SearchQuery,
  filter: SearchFilter,
): Promise<readonly Scored[]> {
  const aspects = await aspectsOf(backend, collection, query, filter);
  const direct = [...sumOf(aspects).values()].sort(byScore);
  const sources = direct.slice(0, SOURCES).map(({ entry }) => entry.id);
  const stretches = (await backend.surrounding?.(collection, sources, REACH)) ?? [];
  const links = linksOf(stretches, 'all');
  const candidates = new Map([...entriesOf(direct), ...stretches.flat()].map((e) => [e.id, e]));
  const sessions = new Map(direct.toReversed().map(({ entry, score }) => [timeOf(entry), score]));

  const period = periodIn(query.text);
  const turnWeight = turnWeights(query.text, SPEAKER_WEIGHT);
  const found = [...candidates.values()].flatMap((entry) => {
    const relevance = hasMetadata(entry, filter) ? coverageOf(entry, aspects, links) : 0;
    if (relevance === 0) return [];
    const session = SESSION_SHARE * (sessions.get(timeOf(entry)) ?? 0);
    const dateWeight = period ? 1 + DATE_WEIGHT * closeness(period, entry) : 1;
    const weight = turnWeight(entry) * dateWeight * (1 + DISCLOSURE_WEIGHT * disclosureOf(entry));
    return { entry, score: (relevance + session) * weight };
  });
  return scaled(found.sort(byScore), 1);
}

async function aspectsOf(
  backend: MemoryBackend,
  collection: MemoryCollection,
  { text, embed }: SearchQuery,
  filter: SearchFilter,
): Promise<readonly Aspect[]> {
  const wide = { ...filter, limit: Math.max(filter.limit, CANDIDATES) };
  const match = async (words: string | undefined): Promise<readonly Scored[]> =>
    words ? matchesOf(backend, collection, words, wide) : [];
  const words = contentWordsOf(text);
  const terms = [...words.slice(0, WORDS_MAX), words.slice(WORDS_MAX).join(' ')];
  const byWords = await Promise.all(
    terms.map(async (term) =>
      wordAspect(...(await Promise.all([match(alternativesOf(term)), match(membersOf(term))]))),
    ),
  );
  const speakers = namedSpeakers(text, entriesOf([...sumOf(byWords).values()]));
  const vector = await embed(inFirstPerson(text, speakers));
  const near = vector ? await backend.nearest(collection, vector, wide) : [];
  const meaning = fuse([], { near, baseline: baselineOf(near, wide.limit), weight: VECTOR_WEIGHT });
  return [...byWords, new Map(meaning.map((each) => [each.entry.id, each]))];
}

/** A turn matches a word, or less strongly the members of the category that the word names. */
function wordAspect(exact: readonly Scored[], members: readonly Scored[]): Aspect {
  const aspect = new Map<string, Scored>();
  for (const { entry, score } of members)
    aspect.set(entry.id, { entry, score: MEMBER_WEIGHT * Math.tanh(score) });
  const mean = exact.reduce((sum, { score }) => sum + score, 0) / exact.length;
  for (const { entry, score } of exact) {
    const levelled = score ** (1 - LEVELLING) * mean ** LEVELLING;
    aspect.set(entry.id, { entry, score: Math.max(levelled, aspect.get(entry.id)?.score ?? 0) });
  }
  return aspect;
}

function sumOf(aspects: readonly Aspect[]): Aspect {
  const sums = new Map<string, Scored>();
  for (const aspect of aspects)
    for (const [id, { entry, score }] of aspect)
      sums.set(id, { entry, score: score + (sums.get(id)?.score ?? 0) });
  return sums;
}

/** Adds up, for each aspect, the turn's own score or the largest share from a neighbour. */
function coverageOf(entry: MemoryEntry, aspects: readonly Aspect[], links: Links): number {
  const previous = links.before.get(entry.id);
  const isReply = previous !== undefined && asks(previous, true);
  const context = [
    ...follow(entry, links.before, isReply ? SHARES_BEFORE_REPLY : SHARES_BEFORE),
    ...follow(entry, links.after, SHARES_AFTER),
  ];
  let sum = 0;
  for (const aspect of aspects) {
    const own = aspect.get(entry.id)?.score ?? 0;
    let shared = 0;
    for (const { id, share } of context)
      shared = Math.max(shared, share * (aspect.get(id)?.score ?? 0));
    sum += Math.max(own, shared) + REPETITION * Math.min(own, shared);
  }
  return sum;
}

function follow(
  start: MemoryEntry,
  next: Links['after'],
  shares: readonly number[],
): readonly { readonly id: string; readonly share: number }[] {
  const path: { readonly id: string; readonly share: number }[] = [];
  let entry = next.get(start.id);
  for (const share of shares) {
    if (!entry) break;
    path.push({ id: entry.id, share });
    entry = next.get(entry.id);
  }
  return path;
}

/** Rises from 0 to 1 with the length of the statements in the first person. */
const disclosureOf = perEntry((entry) => {
  const own = statementsOf(turnOf(entry)?.said ?? entry.text).filter(
    (sentence) => /\b(?:I|my|me|we|our)\b/i.test(sentence) && !/\byour?\b/i.test(sentence),
  );
  return Math.min(1, own.join(' ').length / DISCLOSURE_LENGTH);
});
