/**
 * Protects the text that msgpackr would change between threads: it replaces a lone surrogate, can
 * drop a leading byte order mark, and renames the key `__proto__`. Such text is rare, so the
 * encoded bytes are searched for it, and only a match costs a second encoding. msgpackr also calls
 * the data under the key `toJSON` if the object has the key `constructor` too.
 */
import { isWireType, registerWireType } from './wire-types.ts';

const PROTO = '__proto__';

/** A string that travels as its JSON text. */
class EscapedString {
  readonly json: string;
  constructor(text: string) {
    this.json = JSON.stringify(text);
  }
}

/** An object that travels as a list of its entries. */
class EscapedObject {
  readonly entries: unknown[][];
  constructor(entries: unknown[][]) {
    this.entries = entries;
  }
}

registerWireType<unknown, [string]>({
  type: 0x7b,
  class: EscapedString,
  pack: (text) => [(text as EscapedString).json],
  unpack: ([json]) => JSON.parse(json),
});
registerWireType<unknown, unknown[][]>({
  type: 0x7a,
  class: EscapedObject,
  pack: (object) => (object as EscapedObject).entries,
  unpack: (entries) => Object.fromEntries(entries),
});

const isFragileString = (text: string): boolean =>
  !text.isWellFormed() || text.startsWith('\ufeff');

/** Returns whether msgpackr would change a key of an object. */
export const isFragileKey = (key: string): boolean => key === PROTO || isFragileString(key);

/** Above this length, three native searches are faster than one loop. */
const LOOP_BYTES_MAX = 512;
const SURROGATE_LEAD = 0xed;
/** The first byte of both U+FFFD and U+FEFF. */
const SPECIALS_LEAD = 0xef;
const UNDERSCORE = 0x5f;

/** Returns false if encoded bytes certainly hold no fragile text. */
export function mayHoldFragileText(bytes: Buffer, start: number, end: number): boolean {
  if (end - start > LOOP_BYTES_MAX) {
    const body = bytes.subarray(start, end);
    return body.includes(SURROGATE_LEAD) || body.includes(SPECIALS_LEAD) || body.includes(PROTO);
  }
  for (let at = start; at < end; at++) {
    const byte = bytes[at];
    if (byte === SURROGATE_LEAD || byte === SPECIALS_LEAD) return true;
    if (byte === UNDERSCORE && bytes[at + 1] === UNDERSCORE) return true;
  }
  return false;
}

/** Returns a copy whose fragile text is escaped, or the value itself if it has none. */
export function escapeFragileText(value: unknown): unknown {
  if (typeof value === 'string') return isFragileString(value) ? new EscapedString(value) : value;
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  if (Array.isArray(value)) return escapedItems(value) ?? value;
  if (value instanceof Set) {
    const items = escapedItems([...value]);
    return items ? new Set(items) : value;
  }
  if (value instanceof Map) {
    const entries = escapedItems([...value]);
    return entries ? new Map(entries as [unknown, unknown][]) : value;
  }
  // The properties of these are not sent, and those of an actor ref lead to the whole system.
  if (value instanceof Error || isWireType(value) || typeof Object(value).toJSON === 'function')
    return value;
  const entries = Object.entries(value);
  const isFragile = Object.hasOwn(value, PROTO) || hasDataAsToJson(value);
  const escaped = escapedItems(entries) ?? (isFragile ? entries : undefined);
  return escaped ? new EscapedObject(escaped as unknown[][]) : value;
}

const hasDataAsToJson = (value: object): boolean =>
  Object.hasOwn(value, 'toJSON') && typeof Object(value).toJSON !== 'function';

/** Returns whether msgpackr threw because it called the data under the key `toJSON`. */
export const calledData = (thrown: unknown): boolean =>
  thrown instanceof TypeError && thrown.message.endsWith('toJSON is not a function');

/** Returns undefined if no item has fragile text. */
function escapedItems(items: readonly unknown[]): unknown[] | undefined {
  let escaped: unknown[] | undefined;
  for (let at = 0; at < items.length; at++) {
    const item = items[at];
    const sent = escapeFragileText(item);
    if (Object.is(sent, item)) continue;
    escaped ??= [...items];
    escaped[at] = sent;
  }
  return escaped;
}
