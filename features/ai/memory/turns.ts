/** Recognises entries that are turns of a conversation, and weighs them for a query. */
import type { MemoryEntry } from '../../../contracts/index.ts';
import { asksForTime, mentionsTime } from './dates.ts';
import { perEntry } from './per-entry.ts';
import { keywordsOf } from './words.ts';

export interface Turn {
  readonly speaker: string;
  /** The text without the speaker's label. */
  readonly said: string;
}

const NAME = String.raw`\p{Lu}[\p{L}.'-]{0,24}(?: \p{Lu}[\p{L}.'-]{0,24})?|user|assistant`;
/** A timestamp or a number may stand before the name. */
const STAMP = String.raw`[^\n]{0,50}?[\d\])][\s:,|–—-]{1,3}`;
/** Matches `Ada: `, `[8 May 2027] Ada: `, `Ada (8 May 2027): ` and `Ada said, `. */
const LABEL = new RegExp(
  String.raw`^(?:${STAMP})??(${NAME})(?: [(\[][^\n)\]]{1,40}[)\]])?(?::| said[:,])\s`,
  'u',
);
const FURTHER_LABEL = new RegExp(String.raw`\n(?:${NAME}): `, 'u');
const PERSONAL = /\b(?:I|[Mm]y|me|[Ww]e|[Yy]our?)\b/;

const NAMED_SPEAKER_WEIGHT = 1.6;
const TIME_WEIGHT = 1.5;
/** A turn that states less than this many characters is more likely to be small talk. */
const FULL_STATEMENT_LENGTH = 140;

/** Returns undefined unless the entry has exactly one speaker, in its text or in its metadata. */
export const turnOf = perEntry(({ text, metadata }): Turn | undefined => {
  const [label = '', speaker = metadata?.speaker] = LABEL.exec(text) ?? [];
  if (typeof speaker !== 'string' || FURTHER_LABEL.test(text)) return undefined;
  return { speaker, said: text.slice(label.length) };
});

/** Labels alone do not make a conversation, as in `Refunds: none`. Its speakers say "I" and "you". */
export function isConversation(entries: readonly MemoryEntry[]): boolean {
  const personal = entries.filter((entry) => PERSONAL.test(turnOf(entry)?.said ?? ''));
  return personal.length > entries.length / 3;
}

/** Returns the speakers of these entries whom the query names. */
export function namedSpeakers(query: string, entries: readonly MemoryEntry[]): readonly string[] {
  const speakers = new Set(entries.flatMap((entry) => turnOf(entry)?.speaker ?? []));
  return [...speakers].filter(namesIn(query));
}

function namesIn(query: string): (speaker: string) => boolean {
  const asked = keywordsOf(query);
  const known = new Map<string, boolean>();
  const isNamed = (speaker: string): boolean => !asked.isDisjointFrom(keywordsOf(speaker));
  return (speaker) => known.getOrInsertComputed(speaker, isNamed);
}

/**
 * Returns a function that gives the factor of an entry's score. It favours the turns of a speaker
 * whom the query names, turns that state something, and turns that mention a time if the query asks
 * for one. BM25 cannot do this: the names are in most turns, and it favours short ones.
 */
export function turnWeights(
  query: string,
  speakerWeight = NAMED_SPEAKER_WEIGHT,
): (entry: MemoryEntry) => number {
  const isNamed = namesIn(query);
  const wantsTime = asksForTime(query);
  return (entry) => {
    const turn = turnOf(entry);
    if (!turn) return 1;
    const timeWeight = wantsTime && hasTime(entry) ? TIME_WEIGHT : 1;
    return substanceOf(entry) * (isNamed(turn.speaker) ? speakerWeight : 1) * timeWeight;
  };
}

/** Returns the sentences that are not questions. */
export const statementsOf = (said: string): readonly string[] =>
  said.split(/(?<=[.!?])\s/).filter((sentence) => !sentence.endsWith('?'));

const hasTime = perEntry((entry) => mentionsTime(turnOf(entry)?.said ?? ''));

/** Rises from about a half for a turn that only asks, to 1 for a full statement. */
const substanceOf = perEntry((entry) => {
  const { length } = statementsOf(turnOf(entry)?.said ?? '').join(' ');
  return Math.cbrt((1 + 7 * Math.min(1, length / FULL_STATEMENT_LENGTH)) / 8);
});
