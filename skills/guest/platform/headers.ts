/** `Headers` of the Fetch Standard. A value can also be a reference to a secret. */
import type { SecretHeader } from '../../../contracts/authoring/skill/index.ts';
import { defineInterface, isIterable, isObject, liveEntries } from './web-idl.ts';

export type HeadersInit = Iterable<readonly [string, unknown]> | Readonly<Record<string, unknown>>;

export const TOKEN = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/;

const isSecret = (value: unknown): value is SecretHeader => isObject(value) && 'secret' in value;

function keyOf(name: unknown): string {
  if (!TOKEN.test(`${name}`)) throw new TypeError(`"${name}" is an invalid header name`);
  return `${name}`.toLowerCase();
}

function textOf(key: string, value: unknown): string {
  if (isSecret(value)) return '[secret]';
  const text = `${value}`.replace(/^[\t\n\r ]+|[\t\n\r ]+$/g, '');
  if (!/[\0\r\n\u0100-\uffff]/.test(text)) return text;
  throw new TypeError(
    `the value of header ${key} has a line break, NUL or a character beyond U+00FF`,
  );
}

const combined = (key: string, values: readonly string[]): string =>
  values.join(key === 'cookie' ? '; ' : ', ');

/** Returns the headers in the form that `ctx.http` accepts. */
export let sentHeaders: (headers: Headers) => Record<string, string | SecretHeader>;
/** Returns headers that cannot be changed. The node has validated them, or has masked a secret in them. */
export let immutableHeaders: (pairs: Iterable<readonly [string, string]>) => Headers;
/** Returns a copy that is immutable if the original is. */
export let cloneHeaders: (headers: Headers) => Headers;

export class Headers {
  readonly #values = new Map<string, readonly string[]>();
  readonly #secrets = new Map<string, SecretHeader>();
  #sorted: (readonly [string, string])[] | undefined;
  #isImmutable = false;

  static {
    sentHeaders = (headers) =>
      Object.fromEntries(
        Array.from(headers.#values, ([key, values]) => [
          key,
          headers.#secrets.get(key) ?? combined(key, values),
        ]),
      );
    immutableHeaders = (pairs) => {
      const headers = new Headers();
      for (const [name, value] of pairs) headers.#add(name.toLowerCase(), value);
      headers.#isImmutable = true;
      return headers;
    };
    cloneHeaders = (headers) =>
      headers.#isImmutable ? immutableHeaders(headers) : new Headers(headers);
  }

  constructor(init?: HeadersInit | null) {
    if (init === undefined || init === null) return;
    if (!isObject(init)) throw new TypeError('headers must be an object or a list of pairs');
    const secrets = #secrets in init ? init.#secrets : undefined;
    for (const each of isIterable(init) ? init : Object.entries(init)) {
      const pair = isIterable(each) ? [...each] : [];
      if (pair.length !== 2) throw new TypeError('a header must be a pair of name and value');
      const key = keyOf(pair[0]);
      this.#append(key, secrets?.get(key) ?? pair[1]);
    }
  }

  append(name: string, value: unknown): void {
    this.#append(keyOf(name), value);
  }

  set(name: string, value: unknown): void {
    this.#set(keyOf(name), value);
  }

  delete(name: string): void {
    this.#delete(keyOf(name));
  }

  get(name: string): string | null {
    const key = keyOf(name);
    const values = this.#values.get(key);
    return values ? combined(key, values) : null;
  }

  has(name: string): boolean {
    return this.#values.has(keyOf(name));
  }

  getSetCookie(): string[] {
    return [...(this.#values.get('set-cookie') ?? [])];
  }

  forEach(each: (value: string, name: string, headers: Headers) => void, self?: unknown): void {
    for (const [name, value] of this) each.call(self, value, name, this);
  }

  keys() {
    return this.entries().map(([name]) => name);
  }

  values() {
    return this.entries().map(([, value]) => value);
  }

  entries() {
    return liveEntries(() => this.#list());
  }

  [Symbol.iterator]() {
    return this.entries();
  }

  #list(): readonly (readonly [string, string])[] {
    this.#sorted ??= [...this.#values]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .flatMap(([key, values]) =>
        (key === 'set-cookie' ? values : [combined(key, values)]).map(
          (value) => [key, value] as const,
        ),
      );
    return this.#sorted;
  }

  #append(key: string, value: unknown): void {
    if (this.#secrets.has(key))
      throw new TypeError(`header ${key} is a secret, so no value can be appended to it`);
    if (isSecret(value)) this.#set(key, value);
    else this.#add(key, textOf(key, value));
  }

  #set(key: string, value: unknown): void {
    const text = textOf(key, value);
    this.#delete(key);
    this.#add(key, text);
    if (isSecret(value)) this.#secrets.set(key, value);
  }

  #add(key: string, text: string): void {
    this.#beforeChange();
    this.#values.set(key, [...(this.#values.get(key) ?? []), text]);
  }

  #delete(key: string): void {
    this.#beforeChange();
    this.#values.delete(key);
    this.#secrets.delete(key);
  }

  #beforeChange(): void {
    if (this.#isImmutable)
      throw new TypeError('these headers are immutable; change a copy, new Headers(headers)');
    this.#sorted = undefined;
  }
}
defineInterface(Headers, 'Headers');
