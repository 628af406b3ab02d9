/**
 * Parses the JSON that users send or write. `JSON.parse` alone silently rounds long numbers and
 * drops the first of two equal keys, and its errors often have no position.
 */

import type { Json } from '../errors/outcome.ts';
import { foreignMarkup } from '../text/foreign-markup.ts';
import { characterAt, pointerTo, positionAt, type TextPosition } from '../text/text-position.ts';
import { inexactNumber, isExactNumber, parseKeepingDigits } from './exact-number.ts';
import { plainJsonText } from './plain-json.ts';

/** The first problem of a JSON text. */
export interface JsonError extends TextPosition {
  /** The JSON Pointer of a value that would change. A syntax error has `/`. */
  readonly pointer: string;
  readonly found: string;
  readonly expected: string;
  readonly isSyntax: boolean;
}

export type ParsedJson =
  { readonly ok: true; readonly value: Json } | { readonly ok: false; readonly error: JsonError };

/** Parses JSON in linear time, and rejects a text whose value would differ from what it says. */
export function parseJson(text: string): ParsedJson {
  const value = parseLeniently(text);
  // Most clients send what `JSON.stringify` would write. Such a text needs no scan, because it has lost nothing.
  const error = plainJsonText(value) === text ? undefined : new Scanner(text).firstError();
  return error ? { ok: false, error } : { ok: true, value: value as Json };
}

/** Matches every escape, and captures that of half a surrogate pair. */
const ESCAPES = /\\ud[89ab]\w\w\\ud[c-f]\w\w|(\\ud[89a-f][\da-f]{2})|\\./gi;

/**
 * Like `parseJson`, for a sender that cannot correct its text. Numbers are read as by `parseKeepingDigits`,
 * and half of a character, as a truncated emoji leaves it, becomes U+FFFD.
 */
export function parseForeignJson(given: string): ParsedJson {
  const text = given.replace(ESCAPES, (whole, half) => (half ? '\\ufffd' : whole));
  const parsed = parseJson(text);
  if (parsed.ok || parsed.error.isSyntax) return parsed;
  try {
    return { ok: true, value: parseKeepingDigits(text) as Json };
  } catch {
    return parsed;
  }
}

/** Returns what `JSON.parse` does, or undefined for a text that is not JSON. */
export function parseLeniently(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** The start of `found` for a syntax error. */
export const INVALID_JSON = 'invalid JSON';

/** Words an error as the details of ARGUMENT_INVALID, for the JSON that was given as `argument`. */
export function jsonArgumentError(
  argument: string,
  { pointer, found, expected, line, column, isSyntax }: JsonError,
): { argument: string; found: string; expected: string } {
  if (!isSyntax) return { argument: argument + (pointer === '/' ? '' : pointer), found, expected };
  return {
    argument,
    found: `${INVALID_JSON} at line ${line}, column ${column}: ${found}`,
    expected,
  };
}

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?/y;
const KEYWORD = /true|false|null/y;
const WORD = /[\w$.+-]{1,40}/y;
// biome-ignore lint/suspicious/noControlCharactersInRegex: JSON strings exclude these characters.
const UNESCAPED = /[^"\\\x00-\x1f]*/y;
const ESCAPE = /\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})/y;
const POINTER_LENGTH_MAX = 500;

/** Checks a text without building its value. It does not recurse, so any depth is safe. */
class Scanner {
  readonly #text: string;
  #at = 0;
  /** The current key of each open object, and the current index of each open array. */
  readonly #path: (string | number)[] = [];
  /** The earlier keys of the open objects, by depth. An object has none until its second key. */
  readonly #earlierKeys = new Map<number, Set<string>>();

  constructor(text: string) {
    this.#text = text;
  }

  firstError(): JsonError | undefined {
    do {
      const depth = this.#path.length;
      const error = this.#value() ?? (this.#path.length > depth ? undefined : this.#afterValue());
      if (error) return error;
    } while (this.#path.length > 0);
    return this.#peek() === undefined ? undefined : this.#unexpected('the end of the text');
  }

  /** Reads a scalar or an empty collection, or opens a collection up to its first value. */
  #value(): JsonError | undefined {
    const first = this.#peek();
    if (first === '"') return this.#string();
    if (first !== '{' && first !== '[') return this.#match(KEYWORD) ? undefined : this.#number();
    this.#at++;
    if (this.#peek() === (first === '{' ? '}' : ']')) {
      this.#at++;
      return undefined;
    }
    this.#path.push(0);
    return first === '{' ? this.#key() : undefined;
  }

  /** Closes the collections that end here, and moves to the next value. */
  #afterValue(): JsonError | undefined {
    const path = this.#path;
    for (let current = path.at(-1); current !== undefined; current = path.at(-1)) {
      const closing = typeof current === 'string' ? '}' : ']';
      const next = this.#peek();
      if (next !== closing && next !== ',') return this.#unexpected(`\`,\` or \`${closing}\``);
      const separatorAt = this.#at++;
      if (next === closing) {
        this.#earlierKeys.delete(path.length);
        path.pop();
        continue;
      }
      if (this.#peek() === closing)
        return this.#syntax(separatorAt, `a comma before \`${closing}\``, 'no trailing comma');
      if (typeof current === 'number') {
        path[path.length - 1] = current + 1;
        return undefined;
      }
      const keys = this.#earlierKeys.get(path.length) ?? new Set();
      this.#earlierKeys.set(path.length, keys.add(current));
      return this.#key();
    }
    return undefined;
  }

  #key(): JsonError | undefined {
    if (this.#peek() !== '"') return this.#unexpected('a key in double quotes');
    const start = this.#at;
    const error = this.#string();
    if (error) return error;
    const written = this.#text.slice(start + 1, this.#at - 1);
    const key: string = written.includes('\\') ? JSON.parse(`"${written}"`) : written;
    this.#path[this.#path.length - 1] = key;
    if (this.#earlierKeys.get(this.#path.length)?.has(key)) {
      const found = `the key ${JSON.stringify(key.slice(0, 80))} twice`;
      return this.#changed(start, { found, expected: 'unique keys' });
    }
    if (this.#peek() !== ':') return this.#unexpected('`:`');
    this.#at++;
    return undefined;
  }

  #string(): JsonError | undefined {
    this.#at++;
    do this.#match(UNESCAPED);
    while (this.#text[this.#at] === '\\' && this.#match(ESCAPE));
    const at = this.#at++;
    if (this.#text[at] === '"') return undefined;
    if (this.#text[at] === '\\')
      return this.#syntax(at, 'an unknown escape in a string', '`\\\\` for a backslash');
    const expected = 'a closing `"`, or an escape such as `\\n`';
    return this.#syntax(at, `${characterAt(this.#text, at)} in a string`, expected);
  }

  #number(): JsonError | undefined {
    const start = this.#at;
    if (!this.#match(NUMBER)) return this.#unexpected('a value, such as a string in double quotes');
    if (/\d/.test(this.#text[this.#at] ?? ''))
      return this.#syntax(start, 'a number with a leading zero', 'the number in double quotes');
    const literal = this.#text.slice(start, this.#at);
    return isExactNumber(literal) ? undefined : this.#changed(start, inexactNumber(literal));
  }

  /** Skips white space and returns the next character. */
  #peek(): string | undefined {
    let next = this.#text[this.#at];
    while (next === ' ' || next === '\n' || next === '\r' || next === '\t')
      next = this.#text[++this.#at];
    return next;
  }

  #match(pattern: RegExp): boolean {
    pattern.lastIndex = this.#at;
    if (!pattern.test(this.#text)) return false;
    this.#at = pattern.lastIndex;
    return true;
  }

  #unexpected(expected: string): JsonError {
    const start = this.#at;
    const markup = foreignMarkup(this.#text, start);
    if (markup) return this.#syntax(markup.at, markup.found, markup.expected);
    if (/^(?:\/[/*]|#)/.test(this.#text.slice(start, start + 2)))
      return this.#syntax(start, 'a comment', 'JSON without comments');
    const found = this.#match(WORD)
      ? `\`${this.#text.slice(start, this.#at)}\``
      : characterAt(this.#text, start);
    return this.#syntax(start, found, expected);
  }

  #syntax(at: number, found: string, expected: string): JsonError {
    return { ...positionAt(this.#text, at), pointer: '/', found, expected, isSyntax: true };
  }

  #changed(at: number, problem: Pick<JsonError, 'found' | 'expected'>): JsonError {
    const path = this.#path.slice(0, POINTER_LENGTH_MAX);
    const pointer = pointerTo(path).slice(0, POINTER_LENGTH_MAX).toWellFormed();
    return { ...positionAt(this.#text, at), pointer, ...problem, isSyntax: false };
  }
}
