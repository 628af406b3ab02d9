/** The nodes that a client talks to, and the credentials that it sends to them. */
import { defaultFetch } from './default-fetch.ts';
import { watchHandshakes } from './handshakes.ts';
import {
  errorIn,
  invalidArgument,
  isForeign,
  isNodeFailure,
  refuseUnknown,
  SkeinHttpError,
} from './http-error.ts';
import { TENANT_HEADER } from './protocol.ts';
import { RequestQueue } from './request-queue.ts';
import {
  REDIRECTS_MAX,
  redirectedBase,
  refusesIdInQuery,
  withIdInQuery,
} from './request-target.ts';

/** The options of {@link SkeinClient}. */
export interface ClientOptions {
  /** The base URL of the HTTP API, as printed by `skein serve`. */
  readonly url: string;
  /** An API key from `skein keys create`. It determines the tenant and the role. */
  readonly key: string;
  /** Defaults to the global `fetch`, or in Node.js to the proxy that `HTTPS_PROXY` or `HTTP_PROXY` names. */
  readonly fetch?: typeof globalThis.fetch;
}

/** The options of a {@link SkeinClient} that uses several nodes, or tokens. */
export interface ConnectionOptions {
  /** The base URLs of nodes of one cluster. The client uses the first, and the next after a failure. */
  readonly url: string | readonly string[];
  /** An API key. Give either this or `token`. */
  readonly key?: string;
  /** The tenant for which an admin key acts. Events then arrive as server-sent events. */
  readonly tenant?: string | undefined;
  /**
   * A token, or a function that fetches one. The function is called for each actor or run, and again
   * when its token has expired. If it throws a `TypeError`, as `fetch` does, it is retried.
   * For a run, `kind` is `skein/run` and `key` is its ID.
   */
  readonly token?:
    | string
    | ((actor: { readonly kind: string; readonly key: string }) => string | Promise<string>);
  /**
   * How actor events and streams are received. A browser opens only six HTTP connections to a node, so it
   * defaults to WebSockets and falls back to server-sent events, which are the default elsewhere.
   */
  readonly transport?: 'sse' | 'websocket';
  /** Defaults to the global `fetch`, or in Node.js to the proxy that `HTTPS_PROXY` or `HTTP_PROXY` names. */
  readonly fetch?: typeof globalThis.fetch;
}

export interface ActorAddress {
  readonly kind: string;
  readonly key: string;
}

export interface HttpRequest {
  readonly path: string;
  /** JSON text, which makes the request a POST. */
  readonly body?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | null;
}

type SingleRequest = HttpRequest & { readonly isRepeatable: boolean };

export interface OpenStream {
  readonly url: string;
  heardMs: number;
  readonly close: () => void;
}

const NO_CONTENT = 204;
const TOKENS_CACHED = 1_000;
/** A token function that returns this many unusable tokens in a row is not asked again. */
const TOKEN_ATTEMPTS = 3;

export class Connection {
  readonly urls: readonly string[];
  readonly transport: ConnectionOptions['transport'];
  readonly queue: RequestQueue;
  readonly #options: ConnectionOptions;
  readonly #tokens = new Map<string, Promise<string>>();
  /** The open subscriptions, each with its node and the time of its last message. */
  readonly streams = new Set<OpenStream>();
  #current = { index: 0 };
  #learned = {
    hasReachedSkein: false,
    /** The HTTPS URLs to which proxies have redirected the given ones. */
    upgrades: new Map<string, string>(),
    /** The URLs whose answers arrive with the `Cache-Control` that Skein sets. */
    marked: new Set<string>(),
  };

  /** `sibling` is the connection of another tenant of the same application. */
  constructor(options: ConnectionOptions, sibling?: Connection) {
    refuseUnknown('SkeinClient', options, ['url', 'key', 'tenant', 'token', 'transport', 'fetch']);
    const { url, key, token, transport } = options;
    const urls = [url].flat();
    if (urls.length === 0 || urls.some((each) => typeof each !== 'string'))
      throw invalidArgument('url', JSON.stringify(url), 'a URL or a list of URLs');
    if (key !== undefined && token !== undefined)
      throw invalidArgument('token', 'both a key and a token', 'one of them');
    if (transport !== undefined && transport !== 'sse' && transport !== 'websocket')
      throw invalidArgument('transport', String(transport), 'sse or websocket');
    if (transport === 'websocket' && typeof WebSocket === 'undefined')
      throw invalidArgument('transport', 'a runtime without WebSocket', 'sse');
    this.urls = urls.map((each) => each.replace(/\/$/, ''));
    // A WebSocket cannot send the header that names the tenant.
    this.transport = options.tenant === undefined ? transport : 'sse';
    this.#options = options;
    this.queue = new RequestQueue(sibling?.queue, watchHandshakes(this.urls));
    if (!sibling) return;
    this.#current = sibling.#current;
    this.#learned = sibling.#learned;
  }

  /** Returns a connection whose requests act for a tenant. Both fail over together. */
  forTenant(tenant: string): Connection {
    return new Connection({ ...this.#options, tenant }, this);
  }

  /** Returns a connection that uses tokens instead of this one's API key. Both fail over together. */
  withTokens(token: () => Promise<string>): Connection {
    const { key: _, tenant: __, ...options } = this.#options;
    return new Connection({ ...options, token }, this);
  }

  get hasApiKey(): boolean {
    return this.#options.key !== undefined;
  }

  /** The tenant for which an admin key acts. */
  get tenant(): string | undefined {
    return this.#options.tenant;
  }

  /** The node to use next. */
  get url(): string {
    return this.urls[this.#current.index] ?? '';
  }

  /** Whether Skein has answered any request. If not, the URL may be wrong. */
  get hasReachedSkein(): boolean {
    return this.#learned.hasReachedSkein;
  }

  /** Records an answer that did not pass through `sendTo`. */
  markReached(): void {
    this.#learned.hasReachedSkein = true;
  }

  /** Returns the base URL at which a node is reached, after any redirect to HTTPS. */
  baseOf(url: string): string {
    return this.#learned.upgrades.get(url) ?? url;
  }

  /** Moves to the next node, unless a concurrent request has done so already. */
  failOver(from: string): void {
    if (from === this.url) this.#current.index = (this.#current.index + 1) % this.urls.length;
  }

  /**
   * Makes the subscriptions of a node reconnect, if none has heard from it since a request that it
   * did not answer. They would otherwise wait for two missed heartbeats.
   */
  leaveIfSilent(url: string, sinceMs: number): void {
    const streams = [...this.streams].filter((stream) => stream.url === url);
    if (streams.every(({ heardMs }) => heardMs < sinceMs)) for (const { close } of streams) close();
  }

  /** Returns the API key, or the token for an actor. Concurrent callers share one fetch. */
  credentialFor(actor: ActorAddress): Promise<string> {
    const { key, token } = this.#options;
    if (typeof token !== 'function') return Promise.resolve(token ?? key ?? '');
    const name = nameOf(actor);
    const cached = this.#tokens.get(name);
    if (cached) return cached;
    const fetched = (async () => checkedToken(await token({ kind: actor.kind, key: actor.key })))();
    fetched.catch(() => this.discard(actor, fetched));
    const [oldest = ''] = this.#tokens.keys();
    if (this.#tokens.size >= TOKENS_CACHED) this.#tokens.delete(oldest);
    this.#tokens.set(name, fetched);
    return fetched;
  }

  /** Drops a result of `credentialFor`, unless it has been replaced already. */
  discard(actor: ActorAddress, credential: Promise<string>): void {
    if (this.#tokens.get(nameOf(actor)) === credential) this.#tokens.delete(nameOf(actor));
  }

  /** Calls the token function for an actor, although a token may be cached. */
  freshCredentialFor(actor: ActorAddress): Promise<string> {
    this.#tokens.delete(nameOf(actor));
    return this.credentialFor(actor);
  }

  /** Returns whether a fresh token may fix an error, after `refusals` tokens have been refused. */
  mayRenew({ code }: SkeinHttpError, refusals: number): boolean {
    const isStale = code === 'TOKEN_EXPIRED' || code === 'TOKEN_INVALID';
    return isStale && typeof this.#options.token === 'function' && refusals < TOKEN_ATTEMPTS;
  }

  /** Sends a request to one node. Rejects with a `SkeinHttpError`, or with the error of `fetch`. */
  async sendTo(url: string, credential: string, request: HttpRequest): Promise<Response> {
    const path = withIdInQuery(request.path);
    try {
      return await this.#exchange(url, credential, { ...request, path });
    } catch (thrown) {
      const isOldNode =
        path !== request.path &&
        thrown instanceof SkeinHttpError &&
        refusesIdInQuery({ code: thrown.code, detail: thrown.message });
      if (!isOldNode) throw thrown;
      return this.#exchange(url, credential, request);
    }
  }

  async #exchange(url: string, credential: string, request: HttpRequest): Promise<Response> {
    const { fetch, tenant } = this.#options;
    const { path, body, signal = null } = request;
    const headers = {
      authorization: `Bearer ${credential}`,
      ...(tenant !== undefined && { [TENANT_HEADER]: tenant }),
      ...request.headers,
    };
    const post = body === undefined ? {} : { method: 'POST', body };
    for (let base = this.baseOf(url), redirects = 0; ; redirects++) {
      const send = fetch ?? defaultFetch.bind(undefined, base);
      // `fetch` itself would follow a redirect with a GET, and without the credential.
      const response = await send(`${base}${path}`, {
        headers,
        signal,
        redirect: 'manual',
        ...post,
      });
      const next = redirectedBase(base, path, response.status, response.headers.get('location'));
      if (next === undefined || redirects === REDIRECTS_MAX)
        return this.#checked(base, response, body);
      await response.body?.cancel();
      if (/^http:/i.test(base) && next.startsWith('https:')) this.#learned.upgrades.set(url, next);
      base = next;
    }
  }

  async #checked(base: string, response: Response, sent: string | undefined): Promise<Response> {
    const answer = response.ok ? await this.#ownAnswer(base, response) : undefined;
    const error = answer ? undefined : await errorIn(response, base, sent);
    if (!isForeign(error)) this.markReached();
    if (answer) return answer;
    throw error;
  }

  /** Returns undefined for a success that is not from Skein, such as a proxy's maintenance page. */
  async #ownAnswer(base: string, response: Response): Promise<Response | undefined> {
    const { headers, status } = response;
    const type = headers.get('content-type') ?? '';
    if (status === NO_CONTENT || type.startsWith('text/event-stream')) return response;
    const { marked } = this.#learned;
    if (headers.get('cache-control')?.includes('no-store')) {
      if (type.startsWith('application/json')) marked.add(base);
    } else if (marked.has(base)) return undefined;
    if (type.startsWith('application/json')) return response;
    // A program's own `fetch` may leave out the type.
    const text = await response.text();
    return /^\s*(?:\{|(?:id|event|data):)/.test(text) ? new Response(text, response) : undefined;
  }

  /** Sends a request to the current node in its turn. If it is safe to repeat, each other node is tried once. */
  async send(request: SingleRequest): Promise<Response> {
    const { key, token } = this.#options;
    if (typeof token === 'function')
      throw invalidArgument(
        'token',
        'a request that is not made through `actor` or `stream`',
        'an API key',
      );
    const permit = await this.queue.enter({ signal: request.signal });
    try {
      const response = await this.#sendToAny(token ?? key ?? '', request);
      permit.answered();
      return response;
    } finally {
      permit.release();
    }
  }

  async #sendToAny(credential: string, request: SingleRequest): Promise<Response> {
    for (let left = request.isRepeatable ? this.urls.length : 1; ; left--) {
      const { url } = this;
      try {
        return await this.sendTo(url, credential, request);
      } catch (thrown) {
        if (request.signal?.aborted || !isNodeFailure(thrown)) throw thrown;
        this.failOver(url);
        if (left === 1) throw request.isRepeatable ? thrown : withoutRetryAdvice(thrown);
      }
    }
  }
}

/** An error of a proxy does not tell whether the node has acted on the request. */
function withoutRetryAdvice(thrown: unknown): unknown {
  return isForeign(thrown) ? Object.assign(thrown, { retryable: false }) : thrown;
}

const nameOf = ({ kind, key }: ActorAddress): string => `${kind}/${key}`;

function checkedToken(token: unknown): string {
  if (typeof token === 'string' && /^[\w.-]+$/.test(token.trim())) return token.trim();
  const found =
    typeof token === 'string' ? 'a string that is no token' : `a value of the type ${typeof token}`;
  throw invalidArgument(
    'token',
    `a function that returned ${found}`,
    'the text of a token, which is the field `token` of what createToken returns',
  );
}

/** Node.js gives these causes for a request that has not left the client. A browser gives none. */
const NOT_CONNECTED: ReadonlySet<unknown> = new Set(['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN']);
const codeIn = (thrown: unknown): unknown => Object(Object(thrown).cause).code;
export const wasNotSent = (thrown: unknown): boolean => NOT_CONNECTED.has(codeIn(thrown));

/** Describes why a node gave no response. `fetch` names neither the URL nor the cause in its message. */
export function connectionError(url: string, thrown: unknown, { aborted }: AbortSignal): Error {
  if (aborted) return new Error(`${url} did not answer`);
  const reason = codeIn(thrown) ?? Object(thrown).message;
  return new Error(`the connection to ${url} failed: ${reason}`, { cause: thrown });
}

/** Returns the error of a failed request, which is API_UNREACHABLE if no response has arrived. */
export function requestError(url: string, cause: unknown, signal: AbortSignal): SkeinHttpError {
  if (cause instanceof SkeinHttpError) return cause;
  const { message: detail } = connectionError(url, cause, signal);
  const problem = { code: 'API_UNREACHABLE', status: 503, detail, retryable: true };
  return Object.assign(new SkeinHttpError(problem), { cause });
}
