/**
 * Decides whether two English messages say the same in other words. Plain overlap does not show that:
 * "cannot read the ledger" and "cannot write the ledger" share most words. So messages are alike only if
 * neither replaces a word of the other, apart from the words that look like values.
 */
import { quotedText, sentencesOf } from './quoted-text.ts';

/** What a message says, without its filler words. */
export interface Gist {
  /** The stems of all words. */
  readonly words: ReadonlySet<string>;
  /** The stems that do not look like values. */
  readonly keywords: readonly string[];
  readonly isNegated: boolean;
}

const setOf = (words: string): ReadonlySet<string> => new Set(words.split(/\s+/));
const NEGATIONS = setOf('not no never cannot unable failed missing invalid unavailable unknown');
const FILLERS = setOf(
  `a an the is are was were be been being has have had do does did can could will would it its this
  that of in on at to for from by with and or but as yet please any named valid`,
);
const WORDS_MAX = 40;
const SHARED_MIN = 2;
/** One message may add a keyword for every this many words that both have. */
const SHARED_PER_ADDITION = 3;

const ERROR_NAME = /^\w*(?:error|exception): /i;
const QUOTED = /"[^"]*"|(?<!\w)'[^']*'/g;
/** A number, an ID, a path or an address. */
const LITERAL = /\d|@|\w[-_/.]\w/;

const stemOf = (word: string): string =>
  word
    .replace(/^found$/, 'find')
    .replace(/(?<=...)(?:ing|ed|(?<!s)s)$/, '')
    .replace(/(?<=...)e$/, '')
    .replace(/(.)\1$/, '$1');

const isContent = (word = ''): boolean => word !== '' && !FILLERS.has(word) && !NEGATIONS.has(word);

/** A name has a capital inside the sentence, or stands between a noun and a filler, as in "customer bob is". */
function isValueAt(tokens: readonly string[], lower: readonly string[], at: number): boolean {
  if (at > 0 && /^\p{Lu}/u.test(tokens[at] ?? '')) return true;
  const followsVerb = /^(?:to|cannot|is|was|been)$/.test(lower[at - 2] ?? '');
  const next = lower[at + 1];
  return isContent(lower[at - 1]) && !followsVerb && Boolean(next) && !isContent(next);
}

/** Reduces a message to the words that tell its cause. */
export function gistOf(message: string): Gist {
  const tokens = sentencesOf(quotedText(message))
    .replace(ERROR_NAME, '')
    .replace(/can['’]t/gi, 'cannot')
    .replace(/n['’]t\b/gi, ' not')
    .replace(QUOTED, '0')
    .split(/\s+/, WORDS_MAX)
    // An empty token keeps the place of a literal.
    .flatMap((token) => (LITERAL.test(token) ? [''] : (token.match(/\p{L}+/gu) ?? [])));
  const lower = tokens.map((token) => token.toLowerCase());
  const keywords = lower.filter((word, at) => isContent(word) && !isValueAt(tokens, lower, at));
  return {
    words: new Set(lower.filter((word) => isContent(word)).map(stemOf)),
    keywords: [...new Set(keywords.map(stemOf))],
    isNegated: lower.some((word) => NEGATIONS.has(word)),
  };
}

/** The relation is symmetric, but not transitive. */
export function areAlike(one: Gist, other: Gist): boolean {
  if (one.isNegated !== other.isNegated) return false;
  const shared = one.words.intersection(other.words).size;
  if (shared < SHARED_MIN) return false;
  const own = [
    one.keywords.filter((word) => !other.words.has(word)).length,
    other.keywords.filter((word) => !one.words.has(word)).length,
  ];
  return Math.min(...own) === 0 && Math.max(...own) * SHARED_PER_ADDITION <= shared;
}
