/**
 * Spells JSON so that its escapes hide nothing from a guard. Any character can be written as `\uXXXX`, and the letter
 * of `\n` joins the next word, so a pattern would miss that word or replace half of the escape.
 */
import { parseVerbatim } from '../../contracts/index.ts';

/** Unicode's line separator. Patterns treat it as white space, and a JSON string may contain it without an escape. */
const SEPARATOR = '\u2028';
const ESCAPE = /\\(?:u[\da-fA-F]{4}|["\\/bfnrt])|\u2028/g;
const JSON_START = /^\s*(\{\s*"|\[\s*["{[])/;

/** Returns undefined if the text is not JSON. Long numbers keep their digits. */
export function parsedJson(text: string): unknown {
  try {
    return parseVerbatim(text);
  } catch {
    return undefined;
  }
}

/** Returns whether a text begins like a JSON object or array. It may be incomplete. */
export const startsAsJson = (text: string): boolean => JSON_START.test(text);

/** Returns whether a rewrite has turned JSON into a text that no longer parses. */
export const breaksJson = (original: string, rewritten: string): boolean =>
  rewritten !== original &&
  parsedJson(original) !== undefined &&
  parsedJson(rewritten) === undefined;

/** Decodes the escapes that JSON does not need, and separates the others from a following word. It accepts a piece of JSON. */
export function readableJson(json: string): string {
  const decoded = json.replace(ESCAPE, (escaped) => {
    const character: string = JSON.parse(`"${escaped}"`);
    if (character === SEPARATOR) return '\\u2028';
    // The halves of a surrogate pair are escaped one by one.
    return character.isWellFormed() ? JSON.stringify(character).slice(1, -1) : character;
  });
  return decoded.replace(ESCAPE, (escaped, at: number) =>
    /\w$/.test(escaped) && /[^\s"\\]/.test(decoded.charAt(at + escaped.length))
      ? escaped + SEPARATOR
      : escaped,
  );
}

/** Removes what `readableJson` has added from a guard's rewrite. */
export const withoutSeparators = (json: string): string =>
  json.replace(/(?<=\\(?:[bfnrt]|u[\da-f]{4}))\u2028/g, '');
