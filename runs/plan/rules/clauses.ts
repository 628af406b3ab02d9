/** Splits a goal into clauses, and a clause into words and values. */

/** `quoted` is text in quotation marks, and `amount` is a number with a unit, such as `5s`. */
export type TokenKind = 'word' | 'quoted' | 'url' | 'number' | 'amount';

export interface Token {
  readonly kind: TokenKind;
  /** The text as it was written, without quotation marks. */
  readonly text: string;
}

export type Clause = readonly Token[];

const LETTER = String.raw`[\p{L}\p{M}\p{N}]`;
const TOKEN = new RegExp(
  [
    `"(?<double>[^"]*)"|“(?<curly>[^“”]*)”|(?<!${LETTER})'(?<single>[^']*)'(?!${LETTER})`,
    // Punctuation at the end of a URL belongs to the sentence.
    String.raw`(?<url>https?://[^\s"<>]*[^\s"<>.,;:!?)])`,
    String.raw`(?<number>(?:(?<!${LETTER})-)?\d+(?:[.,]\d+)*)(?<unit>${LETTER}*)`,
    // A hyphen or an apostrophe does not split a capitalized name, such as O'Brien.
    String.raw`(?<word>\p{Lu}${LETTER}*(?:['\u2019-]\p{Lu}${LETTER}*)*|${LETTER}+)`,
    String.raw`[;\n]`,
  ].join('|'),
  'gu',
);

/** Splits at "then", semicolons and line ends, except inside quotation marks and URLs. */
export function clausesOf(goal: string): readonly Clause[] {
  const tokens = Array.from(goal.matchAll(TOKEN), ({ 0: text, groups = {} }) =>
    tokenOf(text, groups),
  );
  return splitAt(tokens, ['then', ';', '\n']).filter((clause) => clause.length > 0);
}

function tokenOf(text: string, groups: Readonly<Record<string, string | undefined>>): Token {
  const quoted = groups.double ?? groups.curly ?? groups.single;
  if (quoted !== undefined) return { kind: 'quoted', text: quoted };
  if (groups.url !== undefined) return { kind: 'url', text };
  if (groups.number === undefined) return { kind: 'word', text };
  // A number such as 1,000 or 007 would change if it were converted.
  return { kind: String(Number(text)) === text ? 'number' : 'amount', text };
}

/** Splits at the given lower-case words, and drops them. */
export function splitAt(tokens: Clause, separators: readonly string[]): readonly Clause[] {
  const parts: Token[][] = [[]];
  for (const token of tokens) {
    if (token.kind === 'word' && separators.includes(token.text.toLowerCase())) parts.push([]);
    else parts.at(-1)?.push(token);
  }
  return parts;
}

/** "don't" is one token only if its T is a capital. Otherwise it is "don" and "t". */
const NEGATIONS = ['not', 'never', 'dont', "don't", 'don’t'];

/** Returns the words before the first negation, or the whole clause if it has none. */
export function beforeNegation(clause: Clause): Clause {
  const words = clause.map(({ kind, text }) => (kind === 'word' ? text.toLowerCase() : ''));
  const at = words.findIndex(
    (word, index) => NEGATIONS.includes(word) || (word === 'don' && words[index + 1] === 't'),
  );
  return at < 0 ? clause : clause.slice(0, at);
}

/** Returns a clause as text, for a message. */
export const textOf = (clause: Clause): string => clause.map(({ text }) => text).join(' ');
