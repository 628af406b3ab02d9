/**
 * The JSON form of a thrown value. Unlike `encodeValue`, it refuses nothing: class instances become plain
 * data, credentials are replaced, and a part that cannot be stored is left out alone. This module is
 * bundled into workflows.
 */
import {
  isCredential,
  isCredentialHeader,
  REDACTED,
  withoutCredentials,
} from '../text/credentials.ts';
import { decodeValue, encodeValue, VALUE_TAG } from '../values/rich-values.ts';
import { trimmedValue } from '../values/trimmed-value.ts';
import type { Json } from './outcome.ts';

/** The most characters of JSON for a thrown value, which several events store. */
export const THROWN_LENGTH_MAX = 32 * 1024;
const MESSAGE_LENGTH_MAX = 8_000;
const DEPTH_MAX = 24;
/** An error can refer to a whole heap, so the work is bounded. Its unit is one character. */
const WORK_MAX = 512 * 1024;
const WORK_PER_VALUE = 32;
/** One member may use this share of the remaining work, so that the members after it are still read. */
const MEMBER_SHARE = 0.75;
/** These are the only parts that are kept of a request, a response or a socket. */
const HTTP_PARTS = [
  'method',
  'url',
  'status',
  'statusCode',
  'statusText',
  'headers',
  'body',
  'data',
];

interface Place {
  readonly name: string;
  readonly parents: readonly object[];
  /** The work that must be left for later values. */
  readonly reserved: number;
}

type Entry = readonly [key: unknown, value: unknown];

/** Returns the JSON form of a thrown value, or undefined if no part of it can be stored. Never throws. */
export function encodeThrown(thrown: unknown): Json | undefined {
  const json = new ThrownEncoder().encode(thrown, { name: '', parents: [], reserved: 0 });
  return json === undefined ? undefined : trimmedValue(json, THROWN_LENGTH_MAX);
}

/** Returns the error that a skill or an actor threw, given the details of its SKILL_THREW. */
export function thrownBySkill(details: unknown): unknown {
  const { name, message, status, properties } = details as Readonly<Record<string, unknown>>;
  const value = {
    ...(status !== undefined && { status }),
    ...(properties as object),
    name,
    message,
  };
  return decodeValue({ [VALUE_TAG]: 'Error', value });
}

class ThrownEncoder {
  #workLeft = WORK_MAX;

  encode(value: unknown, place: Place): Json | undefined {
    this.#workLeft -= WORK_PER_VALUE;
    try {
      if (typeof value === 'function' || typeof value === 'symbol') return undefined;
      if (typeof value === 'string')
        return this.#takes(value.length) ? withoutCredentials(value).toWellFormed() : undefined;
      if (typeof value !== 'object' || value === null) return encodeValue(value);
      const { parents } = place;
      if (parents.length >= DEPTH_MAX || parents.includes(value)) return undefined;
      return this.#object(value, { ...place, parents: [...parents, value] });
    } catch {
      // A proxy, an iterator or `toJSON` has thrown.
      return undefined;
    }
  }

  #takes(length: number): boolean {
    if (length > THROWN_LENGTH_MAX) return false;
    this.#workLeft -= length;
    return true;
  }

  #object(value: object, place: Place): Json | undefined {
    if (Array.isArray(value)) return this.#list(value, place);
    if (isError(value)) return { [VALUE_TAG]: 'Error', value: this.#error(value, place) };
    if (value instanceof Date) return encodeValue(new Date(value.getTime()));
    if (value instanceof Set) return { [VALUE_TAG]: 'Set', value: this.#list(value, place) };
    if (value instanceof Map) return { [VALUE_TAG]: 'Map', value: this.#pairs(value, place) };
    if (value instanceof Uint8Array || value instanceof ArrayBuffer)
      return this.#takes(value.byteLength) ? bytesWithoutCredentials(value) : undefined;
    if (value instanceof RegExp) return this.encode(String(value), place);
    if (value instanceof Promise || ArrayBuffer.isView(value)) return undefined;
    const prototype: unknown = Object.getPrototypeOf(value);
    return prototype === null || Object.getPrototypeOf(prototype) === null
      ? this.#record(entriesOf(value, Object.keys(value)), place)
      : this.#instance(value, place);
  }

  #instance(value: object, place: Place): Json | undefined {
    if (
      hasMethod(value, 'emit') ||
      hasMethod(value, 'arrayBuffer') ||
      hasMethod(value, 'getReader')
    ) {
      const parts = this.#pairs(entriesOf(value, HTTP_PARTS), place);
      return parts.length > 0 ? Object.fromEntries(parts) : undefined;
    }
    const replaced = hasMethod(value, 'toJSON') ? value.toJSON() : value;
    if (replaced !== value) return this.encode(replaced, place);
    // `Headers`, `URLSearchParams` and `FormData` have no properties of their own.
    if (hasMethod(value, 'append') && hasMethod(value, 'entries'))
      return this.#record(value.entries() as Iterable<Entry>, place);
    return this.#record(publicEntriesOf(value, Object.keys(value)), place);
  }

  /** The stack is left out, because it would reveal the paths of one process to another. */
  #error(error: object, place: Place): Json {
    const keys = new Set([
      'code',
      'cause',
      'errors',
      ...Object.getOwnPropertyNames(error),
      ...gettersOf(error),
    ]);
    for (const key of ['name', 'message', 'stack', VALUE_TAG, '__proto__']) keys.delete(key);
    const text = (key: string, otherwise: string): Json =>
      this.encode(String(read(error, key) ?? otherwise).slice(0, MESSAGE_LENGTH_MAX), place) ??
      otherwise;
    return {
      name: text('name', 'Error'),
      message: text('message', ''),
      ...Object.fromEntries(this.#pairs(publicEntriesOf(error, keys), place)),
    };
  }

  #list(items: Iterable<unknown>, place: Place): Json {
    const list: Json[] = [];
    for (const item of items) {
      if (this.#workLeft <= place.reserved) break;
      const shown = isCredentialHeader(item, place.name) ? REDACTED : item;
      list.push(this.encode(shown, this.#below(place, '')) ?? null);
    }
    return list;
  }

  #record(entries: Iterable<Entry>, place: Place): Json {
    const pairs = this.#pairs(entries, place);
    const isAmbiguous = pairs.some(([key]) => key === VALUE_TAG || key === '__proto__');
    return isAmbiguous ? { [VALUE_TAG]: 'Object', value: pairs } : Object.fromEntries(pairs);
  }

  #pairs(entries: Iterable<Entry>, place: Place): [Json, Json][] {
    const pairs: [Json, Json][] = [];
    for (const [key, member] of entries) {
      if (this.#workLeft <= place.reserved) break;
      const name = typeof key === 'string' ? key : '';
      const below = this.#below(place, name);
      const encodedKey = this.encode(key, below);
      if (encodedKey === undefined || member === undefined || !name.isWellFormed()) continue;
      const mayBeSecret =
        typeof member === 'string' || (typeof member === 'object' && member !== null);
      const json =
        mayBeSecret && isCredential(name, place.name) ? REDACTED : this.encode(member, below);
      if (json !== undefined) pairs.push([encodedKey, json]);
    }
    return pairs;
  }

  #below({ parents, reserved }: Place, name: string): Place {
    return { name, parents, reserved: this.#workLeft - (this.#workLeft - reserved) * MEMBER_SHARE };
  }
}

/** An error of another realm is no instance of this realm's `Error`. */
const isError = (value: object): boolean =>
  value instanceof Error || Object.prototype.toString.call(value) === '[object Error]';

const hasMethod = <Name extends string>(
  value: object,
  name: Name,
): value is Record<Name, () => unknown> => typeof read(value, name) === 'function';

function read(object: object, key: string): unknown {
  try {
    const value: unknown = Reflect.get(object, key);
    // A getter may have created this promise, whose rejection nothing else would handle.
    if (value instanceof Promise) value.catch(() => undefined);
    return value;
  } catch {
    return undefined;
  }
}

function* entriesOf(object: object, keys: Iterable<string>): Iterable<readonly [string, unknown]> {
  for (const key of keys) yield [key, read(object, key)];
}

/** Objects in the private fields of a class are the internals of a library. */
function* publicEntriesOf(object: object, keys: Iterable<string>): Iterable<Entry> {
  for (const [key, member] of entriesOf(object, keys))
    if (typeof member !== 'object' || !/^_(?!id$)/.test(key)) yield [key, member];
}

/** Returns the names of the getters that an object inherits. In a frozen context, one with `originalValue` stands for a built-in method. */
function gettersOf(object: object, depth = 0): readonly string[] {
  const prototype: object | null = Object.getPrototypeOf(object);
  if (prototype === null || depth === DEPTH_MAX) return [];
  const members = Object.entries(Object.getOwnPropertyDescriptors(prototype));
  return [
    ...members.flatMap(([key, { get }]) => (get && !('originalValue' in get) ? key : [])),
    ...gettersOf(prototype, depth + 1),
  ];
}

/** A client may keep the body or the head of its request as bytes. */
function bytesWithoutCredentials(bytes: Uint8Array | ArrayBuffer): Json {
  const text = String.fromCharCode(...new Uint8Array(bytes));
  return withoutCredentials(text) === text ? encodeValue(bytes) : REDACTED;
}
