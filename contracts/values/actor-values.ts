/**
 * The JSON form of the values that actors exchange and store. Actors of earlier releases may hold JSON that looks like
 * the form of `encodeValue`, and it must stay as it is. So JSON always stands for itself here, and only a value that is
 * more than JSON is encoded, as a whole: `{ "$skein": "Value", "value": FORM }`. The sandbox has its own copy of this
 * (sandbox/guest/actor-values.ts). This module is bundled into the client.
 */
import { DEPTH_MAX } from './plain-json.ts';
import { decodeValue, encodeValue, VALUE_TAG } from './rich-values.ts';

export { UnsupportedValueError } from './rich-values.ts';

/** Returns whether some JSON is the form of a value that is more than JSON. */
export const isPacked = (json: unknown): json is { readonly value: unknown } =>
  typeof json === 'object' &&
  json !== null &&
  VALUE_TAG in json &&
  json[VALUE_TAG] === 'Value' &&
  'value' in json &&
  Object.keys(json).length === 2;

/** Returns the value that an actor's JSON stands for. */
export const unpackValue = (json: unknown): unknown =>
  isPacked(json) ? decodeValue(json.value) : json;

/**
 * Returns the form of a value that has a `Date`, `Map`, `Set`, `BigInt`, bytes or an error in it, and any other value
 * itself, which the caller must still check as JSON.
 * @throws UnsupportedValueError
 */
export const packValue = (value: unknown): unknown =>
  isPacked(value) || richnessOf(value, 0) === 'rich'
    ? { [VALUE_TAG]: 'Value', value: encodeValue(value) }
    : value;

const RICH_CLASSES = [Date, Map, Set, Uint8Array, ArrayBuffer, Error];

/** A value that is too deep may have a cycle, so the search ends there. */
function richnessOf(value: unknown, depth: number): 'rich' | 'too-deep' | undefined {
  if (typeof value === 'bigint') return 'rich';
  if (typeof value !== 'object' || value === null) return undefined;
  if (depth === DEPTH_MAX) return 'too-deep';
  if (RICH_CLASSES.some((each) => value instanceof each)) return 'rich';
  for (const member of Object.values(value)) {
    const found = richnessOf(member, depth + 1);
    if (found) return found;
  }
  return undefined;
}
