/** Splits texts into the words that keyword search compares. */
import type { MemoryEntry } from '../../../contracts/index.ts';

/** The number of characters of a text that are indexed, which is more than an entry can have. */
const SEARCHED_MAX = 10_000;
const segmenter = new Intl.Segmenter(undefined, { granularity: 'word' });
/** Stop words, which occur in almost every query. */
const STOP_WORDS = new Set(
  'a an and are as at be been but by can could do does did for from get go had has have he her him his how i if in into is it its may me my no not of on one or our out s she should so t than that the their them then there they this to up us was we were what when where which who whom whose why will with would you your'.split(
    ' ',
  ),
);
const WORD = /[\p{L}\p{M}\p{N}]+/gu;
/** Only other scripts need the segmenter, which is much slower than a regular expression. */
const OTHER_SCRIPT = /[^\p{Script=Latin}\p{Script=Common}]/u;

/** Returns the text of an entry that is indexed and embedded. */
export const wholeText = ({ text, about }: Pick<MemoryEntry, 'text' | 'about'>): string =>
  about === undefined ? text : `${about}: ${text}`;

/** Splits a text in any language into lower-case words. `cow's` yields `cow` and `s`. */
export function wordsOf(text: string): readonly string[] {
  const plain = normalized(text);
  if (!OTHER_SCRIPT.test(plain)) return plain.match(WORD) ?? [];
  return [...segmenter.segment(plain)].flatMap(({ segment, isWordLike }) =>
    isWordLike ? (segment.match(WORD) ?? []) : [],
  );
}

/** Returns the distinct words of a text, without stop words. */
export const keywordsOf = (text: string): ReadonlySet<string> =>
  new Set(wordsOf(text).filter((word) => !STOP_WORDS.has(word)));

const SUFFIX = /(?<=\p{L}{3})(?:ing|ies|ed|es|e|s|(?<![aeo])y)$/u;

/** Removes an English inflection from a lower-case word. */
export const stemOf = (word: string): string => word.replace(SUFFIX, '');

/** Returns the stems of a text's keywords. */
export const stemsOf = (text: string): ReadonlySet<string> =>
  new Set(keywordsOf(text).values().map(stemOf));

/**
 * The input is bounded: long runs of combining marks take quadratic time to normalise, and one
 * character can expand to eighteen.
 */
const normalized = (text: string): string =>
  text
    .slice(0, SEARCHED_MAX)
    .replace(/(\p{M}{4})\p{M}+/gu, '$1')
    .normalize('NFKC')
    .slice(0, SEARCHED_MAX)
    .toLowerCase();
