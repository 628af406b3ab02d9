/** Compares English words by their stems and by a few synonyms. */

const FILLER: ReadonlySet<string> = new Set(
  'a an and the of to in it its them that with from for by on at is as please'.split(' '),
);

/** Returns whether a word says nothing about which skill is meant. */
export const isFiller = (word: string): boolean => FILLER.has(word.toLowerCase());

/** Gives the forms of a word one stem, such as `summar` for `summarizes`, `summarising` and `summary`. */
export const stemOf = (word: string): string =>
  word
    .toLowerCase()
    .replace(/(?<=..[^s])s$/, '')
    .replace(/(?<=.{3})(?:ing|(?<!e)ed)$/, '')
    .replace(/(?<=.{3})(?:ie|[eiy])$/, '')
    .replace(/(?<=.{4})i[sz]$/, '')
    .replace(/(?<=..)(.)\1$/, '$1');

/** Returns the stems of the words in a name or a sentence, in order and without filler. */
export const stemsIn = (text: string): readonly string[] =>
  (text.match(/[\p{L}\p{M}\p{N}]+/gu) ?? []).filter((word) => !isFiller(word)).map(stemOf);

/** Maps the terms of manifests to the words that goals commonly use for them. */
const SYNONYMS: Readonly<Record<string, string>> = {
  http: 'fetch download visit',
  url: 'page webpage website site link',
  summarize: 'shorten condense',
  search: 'find lookup',
  delete: 'remove erase',
  sleep: 'pause',
  notify: 'alert inform',
};

const TERMS: ReadonlyMap<string, string> = new Map(
  Object.entries(SYNONYMS).flatMap(([term, words]) =>
    stemsIn(words).map((stem) => [stem, stemOf(term)] as const),
  ),
);

/** Returns the stem of the term that a manifest would use instead of this stem, if there is one. */
export const termFor = (stem: string): string | undefined => TERMS.get(stem);
