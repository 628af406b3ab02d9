/** Lets an entry share in the relevance of those around it, in a conversation or a document. */
import type { MemoryEntry } from '../../../contracts/index.ts';
import { statedDateOf } from './dates.ts';
import type { Scored } from './scored.ts';
import { turnOf } from './turns.ts';

/** The shares of a score that other entries get, by distance. A speaker's next turn is two away. */
const TURN_SHARES = [0.3, 0.3, 0.2, 0.15];
const PASSAGE_SHARES = [0.15];
/** The reply to a question often has the answer and none of the question's words. */
const REPLY_SHARE = 0.7;
/** The number of entries on each side that an entry can affect. */
export const REACH = TURN_SHARES.length;
/** A longer pause ends a conversation. */
const PAUSE_MS = 6 * 3_600_000;
/** A turn asks something if it has a question in this many last characters. */
const TAIL_LENGTH = 200;

/** Maps the ID of an entry to the adjacent one in each direction. */
export type Links = Readonly<Record<'before' | 'after', ReadonlyMap<string, MemoryEntry>>>;
/** Which consecutive entries are linked: a question and its answer, labelled turns, or all. */
type Linked = 'answers' | 'turns' | 'all';

/**
 * Adds to each entry the largest share that it gets from a neighbour. `stretches` are lists of
 * entries that were stored consecutively. Those that get a share are added to the result.
 */
export function withNeighbours(
  found: readonly Scored[],
  stretches: readonly (readonly MemoryEntry[])[],
  hasTurns: boolean,
): readonly Scored[] {
  const { before, after } = linksOf(stretches, hasTurns ? 'turns' : 'answers');
  const shares = hasTurns ? TURN_SHARES : PASSAGE_SHARES;
  const gains = new Map<string, Scored>();
  const offer = (entry: MemoryEntry, score: number): void => {
    if (score > (gains.get(entry.id)?.score ?? 0)) gains.set(entry.id, { entry, score });
  };
  for (const { entry, score } of found) {
    const reply = after.get(entry.id);
    if (reply && asks(entry, hasTurns)) offer(reply, score * REPLY_SHARE);
    for (const links of [before, after]) {
      let neighbour = links.get(entry.id);
      for (const share of shares) {
        if (!neighbour) break;
        offer(neighbour, score * share);
        neighbour = links.get(neighbour.id);
      }
    }
  }
  const all = new Map(found.map((each) => [each.entry.id, each]));
  for (const [id, { entry, score }] of gains)
    all.set(id, { entry, score: score + (all.get(id)?.score ?? 0) });
  return [...all.values()];
}

export function linksOf(stretches: readonly (readonly MemoryEntry[])[], linked: Linked): Links {
  const before = new Map<string, MemoryEntry>();
  const after = new Map<string, MemoryEntry>();
  for (const stretch of stretches)
    for (const [at, entry] of stretch.entries()) {
      const next = stretch[at + 1];
      if (!next || after.has(entry.id) || !continues(entry, next, linked)) continue;
      after.set(entry.id, next);
      before.set(next.id, entry);
    }
  return { before, after };
}

/** Independent facts and documents are not neighbours, even if they were stored together. */
function continues(entry: MemoryEntry, next: MemoryEntry, linked: Linked): boolean {
  if (next.part) return next.document === entry.document && next.part - 1 === entry.part;
  const isExchange =
    linked === 'turns'
      ? turnOf(entry) !== undefined && turnOf(next) !== undefined
      : linked === 'all' || (asks(entry, false) && !asks(next, false));
  return isExchange && Math.abs(timeOf(next) - timeOf(entry)) <= PAUSE_MS;
}

export const timeOf = (entry: MemoryEntry): number => statedDateOf(entry) ?? entry.atMs;

export const asks = ({ text }: MemoryEntry, isTurn: boolean): boolean =>
  isTurn ? /\?(?!\w)/.test(text.slice(-TAIL_LENGTH)) : text.trimEnd().endsWith('?');
