/** Finds which of many words a text contains. One search for each of 1,000 secrets would take seconds in a large response. */

/** Up to this many characters in total, the native search is faster. */
const NATIVE_WORK_MAX = 50_000_000;
/** The rolling hash covers this many characters, with five bits of each. */
const SUFFIX_LENGTH = 4;
const HASHES = 2 ** (5 * SUFFIX_LENGTH);

const rolled = (hash: number, code: number): number => ((hash << 5) | (code & 31)) & (HASHES - 1);

const suffixHashOf = (word: string): number =>
  [...word.slice(-SUFFIX_LENGTH)].reduce((hash, each) => rolled(hash, each.charCodeAt(0)), 0);

/** The words must be ASCII. */
export function wordsIn(text: string, words: readonly string[]): ReadonlySet<string> {
  const isSmall = text.length * words.length <= NATIVE_WORK_MAX;
  const { native = [], hashed = [] } = Object.groupBy(words, ({ length }) =>
    isSmall || length < SUFFIX_LENGTH ? 'native' : 'hashed',
  );
  const found = new Set(native.filter((word) => text.includes(word)));
  if (hashed.length === 0) return found;
  const bySuffix = Map.groupBy(hashed, suffixHashOf);
  const isSuffix = new Uint8Array(HASHES);
  for (const hash of bySuffix.keys()) isSuffix[hash] = 1;
  for (let at = 0, hash = 0; at < text.length; at++) {
    hash = rolled(hash, text.charCodeAt(at));
    if (isSuffix[hash] === 0) continue;
    for (const word of bySuffix.get(hash) ?? []) if (text.endsWith(word, at + 1)) found.add(word);
  }
  return found;
}
