import type { ContextOf, HttpResponse } from 'skein/skill';

/** Calls a tool of an MCP server over Streamable HTTP (https://modelcontextprotocol.io). */
interface Server {
  url: string;
  /** The name of a secret that is sent as a bearer token. */
  secret?: string;
}

interface Input extends Server {
  tool: string;
  arguments?: object;
}

interface Part {
  type: string;
  text?: string;
}

interface ToolResult {
  resultType?: string;
  structuredContent?: unknown;
  content?: Part[];
  isError?: boolean;
}

interface Message {
  id?: number | null;
  result?: object;
  error?: { code: number; message: string };
}

interface Schema {
  properties?: Record<string, Schema>;
  'x-mcp-header'?: string;
}

interface Page {
  tools?: { name: string; inputSchema?: Schema }[];
  nextCursor?: string | null;
}

type Context = ContextOf<'http'>;
type Parse = (json: string) => unknown;
type Fields = Record<string, string>;

/** The revision without a handshake, which is tried first. */
const STATELESS_VERSION = '2026-07-28';
const HANDSHAKE_VERSION = '2025-06-18';
const CLIENT = { name: 'skein', version: '1' };
const HEADER_MISMATCH = -32_020;
const REDIRECTS_MAX = 3;
const PAGES_MAX = 100;

/**
 * Calls one tool. Returns its structured content if it has any, as `result` unless it is an object.
 * Otherwise returns its text parts joined as `text`, plus all parts as `content` if some are not text.
 */
export default async function callTool(
  { tool, arguments: given = {}, ...server }: Input,
  ctx: Context,
) {
  const called = await inSession(server, ctx, (session) => session.callTool(tool, given));
  const { resultType = 'complete', structuredContent: structured, content: parts = [] } = called;
  if (resultType !== 'complete')
    throw new Error(`${tool} returned a result of type ${resultType}, which is not supported`);
  const text = parts.flatMap((part) => part.text ?? []).join('\n');
  if (called.isError) throw new Error(text || `${tool} failed`);
  if (structured !== undefined && structured !== null)
    return typeof structured === 'object' && !Array.isArray(structured)
      ? structured
      : { result: structured };
  return parts.every(({ type }) => type === 'text') ? { text } : { text, content: parts };
}

/** Returns the pages of a server's tool list, unchecked. */
export const listTools = (server: Server, ctx: Context): Promise<object[]> =>
  inSession(server, ctx, (session) => session.listTools());

async function inSession<T>(
  server: Server,
  ctx: Context,
  work: (session: Session) => Promise<T>,
): Promise<T> {
  const session = new Session(server, ctx);
  try {
    await session.open();
    return await work(session);
  } finally {
    await session.close();
  }
}

/** The requests to one server, in the revision that it supports. */
class Session {
  #url: string;
  #headers: Record<string, string | { secret: string; prefix: string }>;
  #ctx: Context;
  #isStateless = true;
  #lastId = 0;

  constructor({ url, secret }: Server, ctx: Context) {
    this.#url = url;
    this.#ctx = ctx;
    this.#headers = {
      'content-type': 'application/json',
      accept: 'application/json, text/event-stream',
      ...(secret === undefined ? {} : { authorization: { secret, prefix: 'Bearer ' } }),
    };
  }

  async open(): Promise<void> {
    const probe = await this.#request('server/discover', {});
    const { supportedVersions } = Object(probe.message?.result);
    if (Array.isArray(supportedVersions) && supportedVersions.includes(STATELESS_VERSION)) return;
    this.#isStateless = false;
    const hello = { protocolVersion: HANDSHAKE_VERSION, capabilities: {}, clientInfo: CLIENT };
    const opened = await this.#request('initialize', hello);
    const { protocolVersion = HANDSHAKE_VERSION } = Object(resultOf(opened));
    const id = opened.response.headers['mcp-session-id'];
    this.#headers['mcp-protocol-version'] = protocolVersion;
    if (id !== undefined) this.#headers['mcp-session-id'] = id;
    const response = await this.#post({ method: 'notifications/initialized' }, {});
    if (response.status >= 300) throw httpError(response);
  }

  /** Ending the session is best effort, because the server can also expire it. */
  async close(): Promise<void> {
    if (!this.#headers['mcp-session-id']) return;
    await this.#ctx.http
      .request({ url: this.#url, method: 'DELETE', headers: this.#headers })
      .catch(() => undefined);
  }

  async callTool(name: string, given: object): Promise<ToolResult> {
    const params = { name, arguments: given };
    const named: Fields = this.#isStateless ? { 'mcp-name': headerValue(name) } : {};
    const reply = await this.#request('tools/call', params, named);
    if (!this.#isStateless || reply.message?.error?.code !== HEADER_MISMATCH)
      return resultOf(reply);
    // The tool has not run. Its schema names the arguments that must be repeated in headers.
    const tools = (await this.listTools()).flatMap((page) => page.tools ?? []);
    const schema = tools.find((tool) => tool.name === name)?.inputSchema;
    const headers = { ...named, ...argumentHeaders(schema, given) };
    return resultOf(await this.#request('tools/call', params, headers));
  }

  /** A cursor is valid only in the session that returned it. */
  async listTools(): Promise<Page[]> {
    const pages: Page[] = [];
    for (let params = {}; pages.length < PAGES_MAX;) {
      const page: Page = resultOf(await this.#request('tools/list', params));
      pages.push(page);
      if (typeof page.nextCursor !== 'string') return pages;
      params = { cursor: page.nextCursor };
    }
    throw new Error(`the server's tool list has more than ${PAGES_MAX} pages`);
  }

  async #request(method: string, params: object, headers: Fields = {}): Promise<Reply> {
    const id = ++this.#lastId;
    const _meta = {
      'io.modelcontextprotocol/protocolVersion': STATELESS_VERSION,
      'io.modelcontextprotocol/clientInfo': CLIENT,
      'io.modelcontextprotocol/clientCapabilities': {},
    };
    const routing = { 'mcp-protocol-version': STATELESS_VERSION, 'mcp-method': method };
    const response = this.#isStateless
      ? await this.#post({ id, method, params: { ...params, _meta } }, { ...routing, ...headers })
      : await this.#post({ id, method, params }, headers);
    // A bound in a tool's schema, such as the largest 64-bit integer, must remain a number.
    const parse = method === 'tools/call' ? parseKeepingDigits : JSON.parse;
    return { response, message: responseIn(response.body, id, parse) };
  }

  /** Follows only redirects that keep the method and the origin, and remembers their target. */
  async #post(message: { method: string; id?: number; params?: object }, headers: Fields) {
    for (let redirects = 0; ; redirects++) {
      const response = await this.#ctx.http.request({
        url: this.#url,
        method: 'POST',
        headers: { ...this.#headers, ...headers },
        // A server of an older revision may answer the probe with any status.
        failWhenUnwell: message.method !== 'server/discover',
        until: 'json-rpc-response',
        body: JSON.stringify({ jsonrpc: '2.0', ...message }),
        timeoutMs: 60_000,
      });
      const { location } = response.headers;
      if (![307, 308].includes(response.status) || location === undefined) return response;
      const target = withinOrigin(this.#url, location);
      if (target === undefined || redirects === REDIRECTS_MAX) return response;
      this.#url = target;
    }
  }
}

/** Resolves a location, unless it has another origin. A built-in skill has no `URL` class. */
function withinOrigin(url: string, location: string): string | undefined {
  const [, origin = '', folder = '/'] = /^(\w+:\/\/[^/?#]+)([^?#]*\/)?/.exec(url) ?? [];
  if (location.toLowerCase().startsWith(`${origin.toLowerCase()}/`)) return location;
  if (/^([\w+.-]+:|\/\/)/.test(location)) return undefined;
  return location.startsWith('/') ? origin + location : origin + folder + location;
}

interface Reply {
  response: HttpResponse;
  message: Message | undefined;
}

function resultOf({ response, message }: Reply): object {
  if (response.status >= 300) throw httpError(response);
  if (message?.error) throw new Error(`the server returned an error: ${message.error.message}`);
  if (!message?.result) throw new Error("the server's response has no result for the request");
  return message.result;
}

function httpError({ status, headers, body }: HttpResponse): Error {
  const failed = `the server responded with HTTP ${status}`;
  if (headers.location !== undefined)
    return new Error(`${failed}, a redirect to ${headers.location}; use that URL if you trust it`);
  // An HTML error page would only clutter the message.
  return new Error(body.startsWith('<') ? failed : `${failed}: ${body.slice(0, 300)}`);
}

/**
 * Finds the response with this ID in a JSON body or among server-sent events. The server's own
 * requests may have the same ID, and an error has none if the server could not read the request.
 */
function responseIn(body: string, id: number, parse: Parse): Message | undefined {
  const texts = /^\s*[{[]/.test(body) ? [body] : eventData(body);
  return texts
    .flatMap((text) => messagesIn(text, parse))
    .filter((each) => each !== null)
    .find((each) => (each.id === id && each.result) || (each.error && (each.id ?? id) === id));
}

function messagesIn(text: string, parse: Parse): (Message | null)[] {
  try {
    return [parse(text.trim()) as Message].flat();
  } catch {
    // Events without JSON keep the connection alive.
    return [];
  }
}

/** Keeps a number that would be rounded as a string. An unbundled skill cannot import the node's parser. */
const parseKeepingDigits = (json: string): unknown =>
  JSON.parse(json, (_key, value: unknown, { source = '' }: { source?: string } = {}) =>
    typeof value === 'number' && isRounded(source, value) ? source : value,
  );

const significantDigits = (literal: string): string =>
  /[1-9](\d*[1-9])?/.exec(literal.replace(/[eE].*|\./g, ''))?.[0] ?? '';

function isRounded(literal: string, value: number): boolean {
  const digits = significantDigits(literal);
  if (digits === significantDigits(String(value))) return false;
  if (digits.length > 17 || Math.abs(value) > Number.MAX_SAFE_INTEGER) return true;
  // A fraction may be a longer spelling of the same double.
  return digits !== significantDigits(value.toPrecision(digits.length));
}

/**
 * Returns the data of each server-sent event. Only CR and LF end a line, unlike in JavaScript.
 * This does not use `eventsource-parser`: `skein skills import` copies this file into skill folders
 * that have no npm dependencies, and a bundled copy would be unreadable.
 */
function eventData(stream: string): string[] {
  const events = stream
    .replace(/^\uFEFF/, '')
    .replace(/\r\n?/g, '\n')
    .split('\n\n');
  return events.map((event) =>
    event
      .split('\n')
      .filter((line) => line.startsWith('data:'))
      .map((line) => line.slice('data:'.length))
      .join('\n'),
  );
}

/** Returns the headers for the arguments that a schema marks with `x-mcp-header`. */
function argumentHeaders(schema: Schema | undefined, value: unknown): Fields {
  if (value === undefined || value === null) return {};
  const name = schema?.['x-mcp-header'];
  if (name !== undefined) return { [`mcp-param-${name}`]: headerValue(String(value)) };
  const nested = Object.entries(schema?.properties ?? {}).map(([key, property]) =>
    argumentHeaders(property, Object(value)[key]),
  );
  return Object.assign({}, ...nested);
}

/** Encodes a text that a header cannot carry unchanged. */
function headerValue(text: string): string {
  if (/^[ -~]+$/.test(text) && text === text.trim() && !text.startsWith('=?base64?')) return text;
  return `=?base64?${base64(text)}?=`;
}

const BASE64_DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

/** Encodes the UTF-8 bytes of a text. A built-in skill has neither `btoa` nor `TextEncoder`. */
function base64(text: string): string {
  const bits = encodeURIComponent(text).replace(/%(..)|./g, (character, hex) =>
    (hex ? Number.parseInt(hex, 16) : character.charCodeAt(0)).toString(2).padStart(8, '0'),
  );
  const digits = bits.replace(/.{1,6}/g, (six) =>
    BASE64_DIGITS.charAt(Number.parseInt(six.padEnd(6, '0'), 2)),
  );
  return digits.padEnd(Math.ceil(digits.length / 4) * 4, '=');
}
