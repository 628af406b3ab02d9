/**
 * Implements `fetch` over `ctx.http`, so the same policy applies to both. Bodies are buffered
 * whole, and a body stream has one chunk.
 */

import { fromBase64 } from '@exodus/bytes/base64.js';
import { utf8fromStringLoose, utf8toString, utf8toStringLoose } from '@exodus/bytes/utf8.js';
import type { HttpRequest, HttpResponse } from '../../skill.ts';
import type { AbortSignal } from './events.ts';
import { Blob, bytesOf, FormData, multipartOf } from './form-data.ts';
import { DOMException } from './language.ts';
import { send } from './send.ts';

export { Blob, FormData };

/**
 * Defined in sandbox builds. In tests this file runs in Node's realm, which has its own URL
 * classes.
 */
declare const IN_SANDBOX: true;
declare const require: (name: 'whatwg-url') => typeof import('whatwg-url');
type URL = InstanceType<typeof import('whatwg-url').URL>;

/**
 * Loads the URL parser lazily. It takes as long as the rest of a small call, and most calls do not
 * need it.
 */
const urls = () => (typeof IN_SANDBOX === 'undefined' ? globalThis : require('whatwg-url'));

const HOST = String.raw`(?:(?!xn--)[a-z][a-z0-9-]*\.)*(?!xn--)[a-z][a-z0-9]*|127\.0\.0\.1`;
/**
 * Matches URLs that are already normalised: a plain host name or loopback, no default port, no dot
 * segments, and nothing to percent-encode.
 */
const PLAIN_URL = new RegExp(
  `^(?:http:\\/\\/(?:${HOST})(?::(?!80\\/)[1-9]\\d{0,3})?|https:\\/\\/(?:${HOST})(?::(?!443\\/)[1-9]\\d{0,3})?)` +
    `(?:\\/(?!\\.)[\\w.~!$&()*+,;=:@-]*)+(?:\\?[\\w.~!$&()*+,;=:@\\/?-]*)?$`,
);

/**
 * Normalises a URL by the WHATWG standard.
 * @throws TypeError for an invalid URL
 */
export const hrefOf = (url: string): string =>
  PLAIN_URL.test(url) ? url : new (urls().URL)(url).href;

type HeadersInit = Headers | Iterable<readonly [string, string]> | Readonly<Record<string, string>>;

const NAME = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/;

/** A reference to a secret. The node substitutes the value, so the skill never sees it. */
interface SecretValue {
  readonly secret: string;
  readonly prefix?: string;
}
const isSecret = (value: unknown): value is SecretValue =>
  typeof value === 'object' && value !== null && 'secret' in value;

export class Headers {
  readonly #values = new Map<string, string>();
  readonly #secrets = new Map<string, SecretValue>();

  constructor(init?: HeadersInit | null) {
    if (!init) return;
    if (init instanceof Headers) for (const pair of init.#secrets) this.set(...pair);
    const pairs = Symbol.iterator in init ? init : Object.entries(init);
    for (const [name, value] of pairs as Iterable<readonly [string, string]>)
      if (!this.#secrets.has(name)) this.append(name, value);
  }

  append(name: string, value: unknown): void {
    if (this.#secrets.has(String(name).toLowerCase()))
      throw new TypeError(`header ${name} is a secret, which takes nothing beside it`);
    const before = this.get(name);
    this.set(name, before === null || isSecret(value) ? value : `${before}, ${value}`);
  }

  set(name: string, value: unknown): void {
    if (!NAME.test(name)) throw new TypeError(`"${name}" is no name of a header`);
    const key = name.toLowerCase();
    this.delete(key);
    if (isSecret(value)) this.#secrets.set(key, value);
    this.#values.set(key, isSecret(value) ? '[secret]' : String(value).trim());
  }

  /** @internal The headers in the form that `ctx.http` accepts. */
  get sent(): Readonly<Record<string, string | SecretValue>> {
    return Object.fromEntries([...this.#values, ...this.#secrets]);
  }

  get = (name: string): string | null => this.#values.get(String(name).toLowerCase()) ?? null;
  has = (name: string): boolean => this.#values.has(String(name).toLowerCase());
  delete = (name: string): void => {
    for (const each of [this.#values, this.#secrets]) each.delete(String(name).toLowerCase());
  };
  /** A comma separates two cookies only before a name, and not within a date. */
  getSetCookie = (): string[] => this.get('set-cookie')?.split(/, (?=[^\s,;=]+=)/) ?? [];
  forEach(each: (value: string, name: string, headers: Headers) => void, self?: unknown): void {
    for (const [name, value] of this) each.call(self, value, name, this);
  }
  keys = () => [...this.#values.keys()].sort().values();
  values = () => [...this].map(([, value]) => value).values();
  entries = () => [...this.#values].sort(([a], [b]) => (a < b ? -1 : 1)).values();
  [Symbol.iterator] = this.entries;
}

type BodyInit = unknown;

interface Piece {
  readonly done: boolean;
  readonly value: Uint8Array | undefined;
}

/** A readable stream that yields the whole body as one chunk. */
class WholeBody {
  locked = false;
  readonly #read: () => Promise<Uint8Array>;
  #isOver = false;

  constructor(read: () => Promise<Uint8Array>) {
    this.#read = read;
  }

  getReader() {
    if (this.locked) throw new TypeError('the body is locked: it has a reader');
    this.locked = true;
    const releaseLock = (): void => {
      this.locked = false;
    };
    return { read: this.#next, cancel: this.cancel, releaseLock };
  }

  cancel = async (): Promise<void> => {
    this.#isOver = true;
  };

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    const { value } = await this.#next();
    if (value) yield value;
  }

  #next = async (): Promise<Piece> => {
    if (this.#isOver) return { done: true, value: undefined };
    this.#isOver = true;
    return { done: false, value: await this.#read() };
  };
}

type SentBody = Pick<HttpRequest, 'body' | 'encoding'>;

/** The content of a body. Each form is computed when it is read. */
class Content {
  readonly text: () => string;
  readonly bytes: () => Uint8Array;
  /** Returns the body in the form that `ctx.http` accepts. */
  readonly sent: () => SentBody;

  constructor(
    text: () => string,
    bytes = (): Uint8Array => utf8fromStringLoose(text()),
    sent = (): SentBody => ({ body: text() }),
  ) {
    this.text = text;
    this.bytes = bytes;
    this.sent = sent;
  }

  static ofText = (text: string): Content => new Content(() => text);
  static ofBytes = (bytes: Uint8Array): Content =>
    new Content(
      () => utf8toStringLoose(bytes).replace(/^\ufeff/, ''),
      () => bytes.slice(),
      () => sentBodyOf(bytes),
    );
}

const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

/** Importing the library's encoder would change a shared chunk, and so the hashes of other skills. */
function toBase64(bytes: Uint8Array): string {
  const codes = new Uint8Array(4 * Math.ceil(bytes.length / 3)).fill('='.charCodeAt(0));
  for (let at = 0; 6 * at < 8 * bytes.length; at++) {
    const first = Math.floor((6 * at) / 8);
    const pair = ((bytes[first] ?? 0) << 8) | (bytes[first + 1] ?? 0);
    codes[at] = BASE64.charCodeAt((pair >> (10 - ((6 * at) % 8))) & 63);
  }
  return utf8toString(codes);
}

function sentBodyOf(bytes: Uint8Array): SentBody {
  try {
    return { body: utf8toString(bytes) };
  } catch {
    return { body: toBase64(bytes), encoding: 'base64' };
  }
}

/** The body handling shared by Request and Response. */
class Body {
  readonly headers: Headers;
  bodyUsed = false;
  #whole: WholeBody | undefined;
  readonly #content: Content | null;

  constructor(given: BodyInit, headers: HeadersInit | null | undefined) {
    this.headers = new Headers(headers);
    const { content, type } = contentOf(given);
    this.#content = content;
    if (type && !this.headers.has('content-type')) this.headers.set('content-type', type);
  }

  get body(): WholeBody | null {
    if (this.#content === null) return null;
    this.#whole ??= new WholeBody(() => this.bytes());
    return this.#whole;
  }

  /** Returns the body without consuming it, for cloning and sending. */
  protected get kept(): Content | null {
    return this.#content;
  }

  #consume(): Content {
    if (this.bodyUsed) throw new TypeError('Body is unusable: it was read already');
    this.bodyUsed = this.#content !== null;
    return this.#content ?? Content.ofText('');
  }

  text = async (): Promise<string> => this.#consume().text();
  json = async (): Promise<unknown> => JSON.parse(await this.text());
  bytes = async (): Promise<Uint8Array> => this.#consume().bytes();
  arrayBuffer = async (): Promise<ArrayBuffer> =>
    (await this.bytes()).slice().buffer as ArrayBuffer;
  blob = async (): Promise<Blob> =>
    new Blob([await this.bytes()], { type: this.headers.get('content-type') ?? '' });
  formData = async (): Promise<FormData> => {
    const form = new FormData();
    for (const [name, value] of new (urls().URLSearchParams)(await this.text()))
      form.append(name, value);
    return form;
  };
}

const FORM = 'application/x-www-form-urlencoded;charset=UTF-8';

function contentOf(body: BodyInit): { readonly content: Content | null; readonly type?: string } {
  if (body === undefined || body === null) return { content: null };
  if (body instanceof Content) return { content: body };
  if (Object.prototype.toString.call(body) === '[object URLSearchParams]')
    return { content: Content.ofText(String(body)), type: FORM };
  if (body instanceof FormData) {
    if ([...body.values()].some((value) => value instanceof Blob))
      return contentOf(multipartOf(body));
    const fields = new (urls().URLSearchParams)([...body] as [string, string][]);
    return { content: Content.ofText(fields.toString()), type: FORM };
  }
  if (body instanceof Blob) return { content: Content.ofBytes(body.content), type: body.type };
  if (body instanceof ArrayBuffer || ArrayBuffer.isView(body))
    return { content: Content.ofBytes(bytesOf(body)) };
  return { content: Content.ofText(String(body)), type: 'text/plain;charset=UTF-8' };
}

function receivedContent({ body, encoding, originalBase64 }: HttpResponse): Content {
  if (encoding === 'base64') return Content.ofBytes(fromBase64(body));
  if (originalBase64 === undefined) return Content.ofText(body);
  const bytes = (): Uint8Array => {
    if (originalBase64 !== null) return fromBase64(originalBase64);
    throw new TypeError(
      'the original bytes of this text are too large or contain a secret; read it with text()',
    );
  };
  return new Content(() => body, bytes);
}

export interface RequestInit {
  readonly method?: string;
  readonly headers?: HeadersInit;
  readonly body?: BodyInit;
  readonly redirect?: 'follow' | 'manual' | 'error';
  readonly signal?: AbortSignal | null;
}

export class Request extends Body {
  readonly url: string;
  readonly method: string;
  readonly redirect: 'follow' | 'manual' | 'error';
  readonly signal: AbortSignal | null;

  constructor(input: Request | URL | string, init: RequestInit = {}) {
    const from = input instanceof Request ? input : undefined;
    super(init.body ?? from?.kept, init.headers ?? from?.headers);
    this.url = from?.url ?? hrefOf(String(input));
    this.method = (init.method ?? from?.method ?? 'GET').toUpperCase();
    this.redirect = init.redirect ?? from?.redirect ?? 'follow';
    this.signal = init.signal ?? from?.signal ?? null;
    if (this.kept !== null && (this.method === 'GET' || this.method === 'HEAD'))
      throw new TypeError(`a ${this.method} has no body`);
  }

  /** @internal */
  get sent(): SentBody {
    return this.kept?.sent() ?? {};
  }

  clone = (): Request => new Request(this);
}

export interface ResponseInit {
  readonly status?: number;
  readonly statusText?: string;
  readonly headers?: HeadersInit;
}

export class Response extends Body {
  readonly status: number;
  readonly statusText: string;
  readonly url: string = '';
  readonly type = 'default';
  readonly redirected: boolean = false;

  constructor(body?: BodyInit, { status = 200, statusText = '', headers }: ResponseInit = {}) {
    super(body, headers);
    this.status = status;
    this.statusText = statusText;
  }

  static json(value: unknown, init: ResponseInit = {}): Response {
    const headers = new Headers(init.headers);
    if (!headers.has('content-type')) headers.set('content-type', 'application/json');
    return new Response(JSON.stringify(value), { ...init, headers });
  }

  static error = (): Response => new Response(null, { status: 0 });

  get ok(): boolean {
    return this.status >= 200 && this.status < 300;
  }

  clone(): Response {
    const { status, statusText, headers, url, redirected } = this;
    return Object.assign(new Response(this.kept, { status, statusText, headers }), {
      url,
      redirected,
    });
  }
}

export async function fetch(
  input: Request | URL | string,
  init: RequestInit = {},
): Promise<Response> {
  const request = new Request(input, init);
  const { signal, url, method, redirect, sent } = request;
  const response = await send({
    url,
    method,
    headers: request.headers.sent,
    ...sent,
    redirect,
    signal,
  });
  const { status } = response;
  const { 'skein-final-url': finalUrl, ...headers } = response.headers;
  if (redirect === 'error' && status >= 300 && status < 400)
    throw new DOMException(
      `${url} redirects, and the request sets redirect: 'error'`,
      'NetworkError',
    );
  return Object.assign(new Response(receivedContent(response), { status, headers }), {
    url: finalUrl ?? url,
    redirected: finalUrl !== undefined,
  });
}
