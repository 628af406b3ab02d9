/**
 * The values that can be sent to another node: null, booleans, finite numbers, strings, bytes,
 * lists and maps with string keys. An actor ref travels as a map with one reserved key, and so does
 * the JSON text of a string that UTF-8 cannot encode. Anything else (a Date, a Map, a class
 * instance, a function) is rejected at the sender, because the receiver would reject it.
 */
import { LIMITS, RefusedPart } from '../../contracts/index.ts';

/** Converts actor refs to and from strings. */
export interface RefText {
  readonly isRef: (value: object) => boolean;
  readonly write: (ref: object) => string;
  /** @throws if the string is not a valid ref. */
  readonly read: (text: string) => object;
}

const REF_KEY = '$actor';
const ORDINARY_KEY_LENGTH_MAX = 32;

/**
 * Flags returned by `inspect`: a value is encodable as it is, or has undefined parts to drop,
 * or has refs or ill-formed strings to replace.
 */
const PLAIN = 0;
const HAS_UNDEFINED = 1;
const HAS_REFS = 2;

export interface Portable {
  readonly value: unknown;
  readonly hasRefs: boolean;
}

/**
 * Prepares a value for encoding. As in JSON, undefined fields are omitted and undefined items
 * become null.
 * @throws if the value cannot be sent to another node.
 */
export function toPortable(value: unknown, refs: RefText): Portable {
  const found = inspectWhole(value, refs);
  if (found === PLAIN) return { value, hasRefs: false };
  return { value: replaced(value, refs), hasRefs: (found & HAS_REFS) !== 0 };
}

/**
 * Restores the refs in a decoded value.
 * @throws if a ref is malformed.
 */
export function fromPortable(value: unknown, refs: RefText): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.map((item) => fromPortable(item, refs));
  const fields = value as Readonly<Record<string, unknown>>;
  const text = fields[REF_KEY];
  if (text !== undefined) {
    const isAlone = Object.keys(fields).length === 1;
    if (isAlone && typeof text === 'string') return refs.read(text);
    if (isAlone && isEscapedString(text)) return JSON.parse(text[0]);
    throw unsendable('a malformed actor ref');
  }
  return mapFields(fields, (field) => fromPortable(field, refs));
}

const isEscapedString = (value: unknown): value is [string] =>
  Array.isArray(value) && value.length === 1 && typeof value[0] === 'string' && value[0][0] === '"';

function inspectWhole(value: unknown, refs: RefText): number {
  try {
    return inspect(value, refs, 0);
  } catch (thrown) {
    if (!RefusedPart.is(thrown)) throw thrown;
    const { message, pointer } = thrown;
    throw unsendable(pointer === '/' ? message : `${message} at ${pointer}`);
  }
}

function inspectPart(key: string | number, part: unknown, refs: RefText, depth: number): number {
  try {
    return inspect(part, refs, depth + 1);
  } catch (thrown) {
    throw RefusedPart.under(key, thrown);
  }
}

function inspect(value: unknown, refs: RefText, depth: number): number {
  switch (typeof value) {
    case 'string':
      return value.isWellFormed() ? PLAIN : HAS_REFS;
    case 'boolean':
      return PLAIN;
    case 'number':
      return Number.isFinite(value) ? PLAIN : refuse(`${value}`);
    case 'undefined':
      return HAS_UNDEFINED;
    case 'object':
      return value === null ? PLAIN : inspectObject(value, refs, depth);
    default:
      return refuse(`a ${typeof value}`);
  }
}

function inspectObject(value: object, refs: RefText, depth: number): number {
  if (depth >= LIMITS.foreignDepth)
    refuse(`a cycle or more than ${LIMITS.foreignDepth} levels of nesting`);
  let found = PLAIN;
  if (Array.isArray(value)) {
    if (value.length > LIMITS.foreignItems) refuse(`a list of ${value.length} items`);
    for (let at = 0; at < value.length; at++) found |= inspectPart(at, value[at], refs, depth);
    return found;
  }
  const prototype = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) {
    if (refs.isRef(value)) return HAS_REFS;
    if (value instanceof Uint8Array) return PLAIN;
    return refuse(`a ${value.constructor?.name ?? 'object of a class'}`);
  }
  let keys = 0;
  for (const key in value) {
    if (++keys > LIMITS.foreignKeys) refuse(`a map of more than ${LIMITS.foreignKeys} keys`);
    if (!isOrdinaryKey(key)) checkKey(key);
    found |= inspectPart(key, (value as Readonly<Record<string, unknown>>)[key], refs, depth);
  }
  return found;
}

/** A short ASCII key that is not reserved. For such keys, a loop is faster than the built-ins of `checkKey`. */
function isOrdinaryKey(key: string): boolean {
  if (key.length > ORDINARY_KEY_LENGTH_MAX || key === REF_KEY || key === '__proto__') return false;
  for (let at = 0; at < key.length; at++) {
    const code = key.charCodeAt(at);
    if (code === 0 || code > 0x7f) return false;
  }
  return true;
}

function checkKey(key: string): void {
  if (Buffer.byteLength(key) > LIMITS.foreignKeyBytes)
    refuse(`a key of more than ${LIMITS.foreignKeyBytes} bytes`);
  if (key === REF_KEY || key === '__proto__' || key.includes('\0') || !key.isWellFormed())
    refuse(`the key ${JSON.stringify(key)}`);
}

function replaced(value: unknown, refs: RefText): unknown {
  if (typeof value === 'string' && !value.isWellFormed())
    return { [REF_KEY]: [JSON.stringify(value)] };
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.map((item) => replaced(item, refs) ?? null);
  if (refs.isRef(value)) return { [REF_KEY]: refs.write(value) };
  return mapFields(value as Readonly<Record<string, unknown>>, (field) => replaced(field, refs));
}

function mapFields(
  fields: Readonly<Record<string, unknown>>,
  change: (field: unknown) => unknown,
): Record<string, unknown> {
  const entries = Object.entries(fields).map(([key, field]) => [key, change(field)] as const);
  return Object.fromEntries(entries.filter(([, field]) => field !== undefined));
}

const refuse = (what: string): never => {
  throw new RefusedPart(what);
};

const unsendable = (what: string): TypeError =>
  new TypeError(`${what} cannot be sent to another node`);
