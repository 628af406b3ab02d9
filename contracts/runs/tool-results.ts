/**
 * The JSON form of a tool's result. A tool has had its effect by the time it returns, so class
 * instances become plain data instead of failing the call. docs/reference/values.md states the rule.
 */

import type { Json } from '../errors/outcome.ts';
import { encodeLikelyPlain } from '../values/encode-plain.ts';
import { encodeValue, UnsupportedValueError } from '../values/rich-values.ts';

const DEPTH_MAX = 60;
/** Entities that all refer to each other have more paths than any result could hold. */
const CYCLES_MAX = 100_000;
/** An object with one of these methods delivers its data later, if at all. */
const LAZY_METHODS = ['then', 'pipe', 'arrayBuffer', 'next', Symbol.asyncIterator];

/**
 * Returns the JSON form of a tool's result. A part that is not data is replaced by a text that names
 * it, such as `[not stored: a cycle]`.
 * @throws UnsupportedValueError if the result as a whole is not data, such as a stream
 */
export function encodeToolResult(value: unknown): Json {
  try {
    return encodeLikelyPlain(value);
  } catch {
    return encodeValue(new DataCopier().copy(value));
  }
}

class DataCopier {
  readonly #parents: object[] = [];
  #cycles = 0;

  copy(value: unknown): unknown {
    if (typeof value === 'string') return value.toWellFormed();
    if (typeof value === 'function' || typeof value === 'symbol')
      return this.#notStored(`a ${typeof value}`);
    if (typeof value !== 'object' || value === null) return value;
    if (this.#parents.includes(value)) {
      if (++this.#cycles > CYCLES_MAX)
        throw new UnsupportedValueError('', `a value with over ${CYCLES_MAX} cycles`);
      return this.#notStored('a cycle');
    }
    if (this.#parents.length >= DEPTH_MAX)
      return this.#notStored(`a value nested over ${DEPTH_MAX} levels`);
    if (Object.prototype.toString.call(value) === '[object Response]') {
      const { ok, status, statusText } = value as Response;
      return { ok, status, statusText, body: '[not stored: the body of a Response]' };
    }
    const unreadable = describeUnreadable(value);
    if (unreadable) return this.#notStored(unreadable);
    this.#parents.push(value);
    try {
      return this.#object(value);
    } finally {
      this.#parents.pop();
    }
  }

  #notStored(found: string): string {
    if (this.#parents.length === 0) throw new UnsupportedValueError('', found);
    return `[not stored: ${found}]`;
  }

  #object(value: object): unknown {
    const list = (items: Iterable<unknown>) => Array.from(items, (item) => this.copy(item));
    if (value instanceof Uint8Array || value instanceof ArrayBuffer) return value;
    if (value instanceof Date) return new Date(value.getTime());
    if (value instanceof Set) return new Set(list(value));
    if (value instanceof Map)
      return new Map(Array.from(value, ([key, item]) => [this.copy(key), this.copy(item)]));
    if (value instanceof RegExp) return String(value);
    if (Array.isArray(value)) return list(value);
    if (value instanceof Error) {
      const keys = ['name', 'message', 'cause', 'errors', ...Object.keys(value)];
      return Object.assign(new Error(), this.#record(value, keys));
    }
    const json = hasMethod(value, 'toJSON') ? value.toJSON() : value;
    if (json !== value) return this.copy(json);
    if (isPlain(value)) return this.#record(value, Object.keys(value));
    const keys = keysOf(value);
    // A page of results is iterable too, but its fields have more than its items.
    const isCollection = ArrayBuffer.isView(value) || Object.keys(value).length === 0;
    return isCollection && isIterable(value) ? list(value) : this.#record(value, keys);
  }

  #record(owner: object, keys: readonly string[]): object {
    return Object.fromEntries(keys.map((key) => [key.toWellFormed(), this.#member(owner, key)]));
  }

  #member(owner: object, key: string): unknown {
    try {
      const member: unknown = Reflect.get(owner, key);
      // A getter may have created this promise, whose rejection nothing else would handle.
      if (member instanceof Promise) member.catch(() => undefined);
      if (typeof member === 'function') return undefined;
      return isInternal(owner, key, member)
        ? this.#notStored('a private field')
        : this.copy(member);
    } catch (thrown) {
      if (thrown instanceof UnsupportedValueError) throw thrown;
      return this.#notStored('a property that threw');
    }
  }
}

/** A field such as `_client` leads to a library's connections and credentials. */
const isInternal = (owner: object, key: string, member: unknown): boolean =>
  /^_(?!id$)/.test(key) &&
  !isPlain(owner) &&
  typeof member === 'object' &&
  member !== null &&
  !(member instanceof Date);

/** Returns a description of an object whose data cannot be read now. */
function describeUnreadable(value: object): string | undefined {
  if (isPlain(value) || hasMethod(value, 'toJSON')) return undefined;
  if (value instanceof Error || value instanceof ArrayBuffer) return undefined;
  if (value instanceof Promise) return 'a Promise that lacks an await';
  const hasFields = Object.keys(value).length > 0;
  // The list pages of SDKs can fetch more, and have their data in fields.
  const isLazy = !hasFields && LAZY_METHODS.some((name) => hasMethod(value, name));
  const isOpaque = !hasFields && !isIterable(value) && keysOf(value).length === 0;
  const isConnection = hasMethod(value, 'emit') && hasMethod(value, 'on');
  return isLazy || isOpaque || isConnection
    ? `an instance of ${value.constructor?.name || 'a class'}`
    : undefined;
}

/** Returns the names of an instance's own properties and of the getters of its classes. */
function keysOf(instance: object): readonly string[] {
  const keys = Object.keys(instance);
  for (let level = instance; !isPlain(level);) {
    level = Object.getPrototypeOf(level);
    for (const [key, { get }] of Object.entries(Object.getOwnPropertyDescriptors(level)))
      if (get) keys.push(key);
  }
  return keys;
}

function isPlain(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

const hasMethod = <Name extends PropertyKey>(
  value: object,
  name: Name,
): value is Record<Name, () => unknown> => typeof Reflect.get(value, name) === 'function';

const isIterable = (value: object): value is Iterable<unknown> => hasMethod(value, Symbol.iterator);
