/** Orders the facts that a search has found by recency and importance as well. */
import type { MemoryEntry } from '../../../contracts/index.ts';
import { updatesFirst } from './conflicts.ts';
import { closeness, periodIn } from './dates.ts';
import { byScore, entriesOf, type Scored } from './scored.ts';
import { questionOf } from './update-evidence.ts';

/** The number of best facts that are checked for conflicts. */
const COMPARED = 50;
/** The number of a goal's attributes for which further facts are looked up. */
const ATTRIBUTES_MAX = 2;
/** The newest fact gains this share of its score, which is too little to pass a clear first place. */
const RECENCY_WEIGHT = 0.08;
const RECENCY_HALF_LIFE_MS = 30 * 86_400_000;
/** An importance of 1 adds a quarter to the score, and one of 0 takes a quarter away. */
const IMPORTANCE_WEIGHT = 0.5;
const DEFAULT_IMPORTANCE = 0.5;
/** A fact's relevance falls no faster than by reciprocal rank with this constant, so importance can lift it. */
const RANK_CONSTANT = 11;
const ABOUT_THE_PAST = /\b(?:used to|previous(?:ly)?|former(?:ly)?|original(?:ly)?)\b/i;

/**
 * `found` has the best match first. Ages count from the newest of the facts, so the order does not
 * change as time passes. `match` searches by keyword, for updates that have none of the goal's words.
 */
export async function rankFacts(
  found: readonly Scored[],
  goal: string,
  match: (words: string) => Promise<readonly MemoryEntry[]>,
): Promise<readonly MemoryEntry[]> {
  const newestMs = Math.max(...found.map(({ entry }) => entry.atMs));
  const best = found[0]?.score ?? 1;
  const weighted = found.map(({ entry, score }, rank) => {
    const relevance = Math.max(score / best, RANK_CONSTANT / (RANK_CONSTANT + rank));
    const recency = RECENCY_WEIGHT * 2 ** ((entry.atMs - newestMs) / RECENCY_HALF_LIFE_MS);
    const importance = IMPORTANCE_WEIGHT * (importanceOf(entry) - DEFAULT_IMPORTANCE);
    return { entry, score: relevance * (1 + recency) * (1 + importance) };
  });
  const ranked = entriesOf(weighted.sort(byScore));
  if (ABOUT_THE_PAST.test(goal)) return ranked;

  const question = questionOf(goal, found);
  const compared = ranked.slice(0, COMPARED);
  const words = question.attributes.slice(0, ATTRIBUTES_MAX).map((attribute) => attribute.words);
  const comparedIds = new Set(compared.map(({ id }) => id));
  const stating = words.length > 0 ? await match(words.join(' ')) : [];
  const reserve = stating.filter(({ id }) => !comparedIds.has(id));
  const first = updatesFirst({ ranked: compared, reserve }, question, passingRule(goal));
  const placed = new Set(first.map(({ id }) => id));
  return [...first, ...ranked.slice(COMPARED).filter(({ id }) => !placed.has(id))];
}

/** An update does not pass a fact that is more important, or closer to the period that the goal names. */
function passingRule(goal: string): (newer: MemoryEntry, older: MemoryEntry) => boolean {
  const period = periodIn(goal);
  return (newer, older) =>
    importanceOf(newer) >= importanceOf(older) &&
    (!period || closeness(period, newer) >= closeness(period, older));
}

const importanceOf = ({ importance = DEFAULT_IMPORTANCE }: MemoryEntry): number => importance;
