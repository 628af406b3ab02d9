/**
 * Canonical JSON per RFC 8785: keys sorted by UTF-16 code unit, no white space. Hashes and
 * signatures are computed over this text. The `canonicalize` package is the oracle of the property
 * tests. It is not used here because it accepts values that are not JSON (it turns `[() => 1]` into
 * `[]`) and takes twice as long.
 */
import { failure, reasonOf } from './errors.ts';
import { type Result, success } from './outcome.ts';

/** Deeper nesting is rejected, so that no value can overflow the stack of a reader. */
const DEPTH_MAX = 512;

class NotJson extends Error {
  readonly found: string;
  constructor(found: string) {
    super(found);
    this.found = found;
  }
}

/**
 * Returns the canonical text of a value that is known to be JSON. Keys are usually sorted already,
 * which allows the fast path.
 */
export const canonicalJson = (value: unknown): string =>
  isInOrder(value) ? JSON.stringify(value) : sortedText(value);

/**
 * Uses a plain loop over keys: callbacks would cost more stack per level, and untrusted data may
 * have thousands of levels.
 */
function sortedText(value: unknown): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(sortedText).join(',')}]`;
  const record = value as Record<string, unknown>;
  let text = '';
  for (const key of Object.keys(record).sort())
    if (record[key] !== undefined)
      text += `${text && ','}${JSON.stringify(key)}:${sortedText(record[key])}`;
  return `{${text}}`;
}

function isInOrder(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return true;
  if (Array.isArray(value)) return value.every(isInOrder);
  let before = '';
  for (const [key, member] of Object.entries(value)) {
    if (key < before || !isInOrder(member)) return false;
    before = key;
  }
  return true;
}

/**
 * Returns the canonical text of an arbitrary value. As in `JSON.stringify`, an `undefined` property
 * is omitted and `-0` is written as `0`. Anything else that JSON cannot represent (functions,
 * bigint, NaN, class instances, lone surrogates, cycles, array holes) is rejected.
 * @returns the text, or ARGUMENT_INVALID naming `argument` and what was found
 */
export function checkedCanonicalJson(value: unknown, argument: string): Result<string> {
  try {
    return success(write(value, 0));
  } catch (thrown) {
    const found = thrown instanceof NotJson ? thrown.found : reasonOf(thrown);
    return failure('ARGUMENT_INVALID', { argument, found, expected: 'a JSON value' });
  }
}

function write(value: unknown, depth: number): string {
  switch (typeof value) {
    case 'string':
      return writeString(value);
    case 'number':
      if (!Number.isFinite(value)) throw new NotJson(String(value));
      return String(value);
    case 'boolean':
      return value ? 'true' : 'false';
    case 'object':
      if (value === null) return 'null';
      if (depth === DEPTH_MAX) throw new NotJson(`nesting or a cycle deeper than ${DEPTH_MAX}`);
      return Array.isArray(value) ? writeArray(value, depth + 1) : writeObject(value, depth + 1);
    default:
      throw new NotJson(typeof value);
  }
}

/**
 * Printable ASCII that needs no escaping. Most keys and short values match, which saves a call to
 * `JSON.stringify`.
 */
const PLAIN = /^[ !#-[\]-~]{0,64}$/;

/** A lone surrogate has no UTF-8 encoding, so it would be read back as a different character. */
function writeString(text: string): string {
  if (PLAIN.test(text)) return `"${text}"`;
  if (!text.isWellFormed()) throw new NotJson('a lone surrogate in a string');
  return JSON.stringify(text);
}

function writeArray(values: readonly unknown[], depth: number): string {
  let text = '[';
  for (let at = 0; at < values.length; at++) {
    if (at > 0) text += ',';
    text += write(values[at], depth);
  }
  return `${text}]`;
}

function writeObject(value: object, depth: number): string {
  if (!isPlain(value)) throw new NotJson(`an instance of ${value.constructor?.name ?? 'a class'}`);
  const record = value as Record<string, unknown>;
  let text = '{';
  for (const key of Object.keys(record).sort()) {
    const member = record[key];
    if (member === undefined) continue;
    if (text.length > 1) text += ',';
    text += `${writeString(key)}:${write(member, depth)}`;
  }
  return `${text}}`;
}

/**
 * Recognizes plain objects from any realm: the prototype is null or the root prototype of its
 * realm.
 */
function isPlain(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}
