/**
 * The HTTP client for egress. It resolves names and connects to given addresses, which the caller
 * has already checked. It uses no redirects or cookies, and bounds both time and size.
 */
import { lookup } from 'node:dns/promises';
import type { IncomingMessage } from 'node:http';
import type { FaultScope } from '../contracts/index.ts';
import { keepNewest, type SkeinError } from '../contracts/index.ts';
import { type BodyBuffer, BodyBuffers } from './body-buffers.ts';
import { ConnectionPool } from './connection-pool.ts';
import { BodyTooLarge, DecompressionError, decompressed } from './content-encoding.ts';
import { type Connections, exchange } from './http-exchange.ts';
import { originOf, ProxyError, proxyFor, proxyResolves } from './proxy-settings.ts';
import { responseText } from './response-text.ts';

/** Stands for the address of a name that only the proxy can resolve. It is never dialled. */
export const RESOLVED_BY_PROXY = 'resolved by the proxy';

/** One request, to an address that the egress rules have allowed. */
export interface HttpSend {
  readonly address: string;
  /** Further checked addresses, for when `address` does not accept the connection. */
  readonly otherAddresses?: readonly string[];
  readonly port: number;
  /** The name that the server's certificate must match. */
  readonly hostname: string;
  readonly hostHeader: string;
  readonly secure: boolean;
  /** The trusted certificate authorities as PEM. Default: those of Node.js and `SSL_CERT_*`. */
  readonly ca?: string;
  readonly path: string;
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  readonly timeoutMs: number;
  /** The maximum size of the response body, after decompression. */
  readonly maxBytes: number;
  readonly signal: AbortSignal;
  /** Requests of the same tenant share connections. By default a request has its own. */
  readonly tenant?: string;
  /** The workflow, actor kind and tenant that send the request, for the scopes of injected faults. */
  readonly sender?: FaultScope;
  /** Is asked with the size that the body has reached. If it resolves to false, the body is too large. */
  readonly mayReceive?: (bytes: number) => Promise<boolean>;
  /**
   * Receives each decompressed chunk of a 2xx response as it arrives. The reply still contains the
   * whole body.
   */
  readonly onBody?: ((chunk: Uint8Array) => void) | undefined;
  /** Receives the head of a 2xx response, before its body. */
  readonly onHead?: ((head: HttpHead) => void) | undefined;
  /** Ends the body after a chunk for which it returns true, although the server may send more. */
  readonly isLastChunk?: ((chunk: Uint8Array) => boolean) | undefined;
}

/** The outcome of an HTTP request. */
export type HttpReply = { readonly bytes: number } & (
  | {
      readonly kind: 'answered';
      readonly status: number;
      readonly statusText?: string;
      readonly headers: Readonly<Record<string, string>>;
      /** The value of each `Set-Cookie` header, which `headers` joins with commas. */
      readonly cookies?: readonly string[];
      /** The decoded text. If `isBinary` is set, invalid bytes are replaced with U+FFFD. */
      readonly body: string;
      /** The decompressed bytes, if they differ from `body` in UTF-8. */
      readonly raw?: Uint8Array;
      /** The body is not text, or is not valid in its charset. */
      readonly isBinary?: true;
    }
  /** `isUnsent` proves that the server has not received the request. */
  | { readonly kind: 'timeout'; readonly isUnsent?: true }
  | { readonly kind: 'failed'; readonly reason: string; readonly isUnsent?: true }
  /** A wrapper that meters egress has rejected the request. */
  | { readonly kind: 'refused'; readonly error: SkeinError }
  /** The response exceeded `maxBytes`. A retry would not help. */
  | { readonly kind: 'too-large' }
);

/** What precedes the body of a response. */
export type HttpHead = Pick<
  Extract<HttpReply, { kind: 'answered' }>,
  'status' | 'statusText' | 'headers' | 'cookies'
>;

/** Resolves host names and sends HTTP requests to a given address. */
export interface HttpClient {
  /**
   * Returns all addresses of a host. Rejects if there are none or the lookup takes over 5 s, unless
   * the operator lets the proxy for `url` resolve names. The address is then RESOLVED_BY_PROXY.
   */
  readonly resolve: (hostname: string, url?: URL) => Promise<readonly string[]>;
  /** Never rejects. */
  readonly send: (request: HttpSend) => Promise<HttpReply>;
}

const TENANTS_MAX = 1_000;
const ABORTED = 'the request was aborted';
const RESOLVE_MS = 5_000;
/**
 * A timer that fires this late means that this process was paused, not that the service is slow.
 */
const PAUSE_MS = 500;

type Lookup = (hostname: string) => Promise<readonly string[]>;

const systemLookup: Lookup = (hostname) =>
  new Promise((resolve, reject) => {
    const deadline = setTimeout(() => reject(new Error('the DNS lookup timed out')), RESOLVE_MS);
    lookup(hostname, { all: true, verbatim: true })
      .then((found) => resolve(found.map(({ address }) => address)), reject)
      .finally(() => clearTimeout(deadline));
  });

/** Creates a client for the real network, with the proxy and certificate variables of `env`. */
export function createHttpClient(env: NodeJS.ProcessEnv, lookUp = systemLookup): HttpClient {
  const pool: Connections = new ConnectionPool();
  const tenants = new Map<string, BodyBuffers>();
  return {
    resolve: (hostname, url) =>
      lookUp(hostname).catch((thrown: unknown) => {
        if (!url || !proxyFor(originOf(url), [], env)) throw thrown;
        if (proxyResolves(env)) return [RESOLVED_BY_PROXY];
        throw new ProxyError(
          `${hostname} cannot be resolved, so its address cannot be checked; if only the proxy can resolve it, set SKEIN_PROXY_RESOLVES=1`,
        );
      }),
    send: (request) => {
      const { tenant = '' } = request;
      const buffers = tenants.get(tenant) ?? new BodyBuffers();
      keepNewest(tenants, tenant, buffers, TENANTS_MAX);
      return send(request, env, pool, buffers);
    },
  };
}

/** The HTTP client that uses the real network. */
export const realHttpClient: HttpClient = createHttpClient(process.env);

async function send(
  request: HttpSend,
  env: NodeJS.ProcessEnv,
  pool: Connections,
  buffers: BodyBuffers,
): Promise<HttpReply> {
  // The request was aborted during the DNS lookup, so nothing is sent.
  if (request.signal.aborted) return { kind: 'failed', reason: ABORTED, isUnsent: true, bytes: 0 };
  const { address, otherAddresses = [], tenant } = request;
  const addresses = address === RESOLVED_BY_PROXY ? [] : [address, ...otherAddresses];
  const connection = new AbortController();
  const close = (): void => connection.abort();
  request.signal.addEventListener('abort', close);
  const deadline = new Deadline(request.timeoutMs, close);
  const count = { bytes: Buffer.byteLength(request.body ?? '') };
  let isConnected = false;
  const onConnected = (): void => {
    isConnected = true;
  };
  let response: IncomingMessage | undefined;
  const { signal } = connection;
  const buffer = buffers.open(signal);
  try {
    const reuse = tenant === undefined ? undefined : { pool, tenant };
    response = await exchange({ ...request, addresses, signal, onConnected, reuse }, env);
    return await read(response, request, count, buffer, signal);
  } catch (thrown) {
    const { bytes } = count;
    if (thrown instanceof BodyTooLarge) return { kind: 'too-large', bytes };
    const unsent = isConnected ? {} : ({ isUnsent: true } as const);
    if (deadline.hasPassed && deadline.pausedMs === 0) return { kind: 'timeout', bytes, ...unsent };
    if (request.signal.aborted) return { kind: 'failed', reason: ABORTED, bytes, ...unsent };
    const reason = deadline.hasPassed
      ? `this node was paused for ${deadline.pausedMs} ms while it waited for the response`
      : failureReason(thrown, response !== undefined);
    return { kind: 'failed', reason, bytes, ...unsent };
  } finally {
    deadline.cancel();
    buffer.release();
    request.signal.removeEventListener('abort', close);
    close();
  }
}

function failureReason(thrown: unknown, hasResponse: boolean): string {
  if (thrown instanceof ProxyError || thrown instanceof DecompressionError) return thrown.message;
  if (hasResponse) return 'the response was cut off';
  return (thrown as NodeJS.ErrnoException).code ?? 'the connection failed';
}

/** A timeout that does not count the time for which this process was paused. */
class Deadline {
  hasPassed = false;
  pausedMs = 0;
  readonly #onPassed: () => void;
  #timer: NodeJS.Timeout | undefined;

  constructor(ms: number, onPassed: () => void) {
    this.#onPassed = onPassed;
    this.#waitFor(ms);
  }

  cancel(): void {
    clearTimeout(this.#timer);
  }

  #waitFor(ms: number): void {
    const dueMs = performance.now() + ms;
    this.#timer = setTimeout(() => {
      const lateMs = Math.round(performance.now() - dueMs);
      // This process was stopped or starved of CPU, so the response may have arrived unread.
      if (lateMs >= PAUSE_MS) {
        this.pausedMs += lateMs;
        return this.#waitFor(PAUSE_MS);
      }
      this.hasPassed = true;
      this.#onPassed();
    }, ms);
  }
}

/** Reads the body, and adds its decompressed size to `count`. */
async function read(
  response: IncomingMessage,
  { maxBytes, onHead, onBody, isLastChunk, mayReceive }: HttpSend,
  count: { bytes: number },
  buffer: BodyBuffer,
  signal: AbortSignal,
): Promise<HttpReply> {
  const status = response.statusCode ?? 0;
  const headers = flat(response.headers);
  // A range of a compressed body cannot be decompressed alone.
  const plain =
    status === 206 ? undefined : decompressed(response, maxBytes, headers['content-encoding']);
  const cookies = response.headers['set-cookie'];
  const head = {
    status,
    statusText: response.statusMessage ?? '',
    headers,
    ...(cookies && { cookies }),
  };
  const isOk = status >= 200 && status < 300;
  const { 'content-encoding': _, ...plainHeaders } = headers;
  if (isOk) onHead?.(plain ? { ...head, headers: plainHeaders } : head);
  const chunks: Buffer[] = [];
  let received = 0;
  for await (const chunk of plain ?? response) {
    received += chunk.length;
    count.bytes += chunk.length;
    if (received > maxBytes || (await mayReceive?.(received)) === false) throw new BodyTooLarge();
    await buffer.grow(received);
    chunks.push(chunk);
    if (isOk) onBody?.(chunk);
    if (isLastChunk?.(chunk)) break;
  }
  // A body without a length ends when its connection closes, which an abort also causes.
  signal.throwIfAborted();
  await buffer.complete();
  if (plain && received > 0) {
    delete headers['content-encoding'];
    delete headers['content-length'];
  }
  const raw = Buffer.concat(chunks);
  const { text, isExact } = responseText(raw, headers['content-type']);
  return {
    kind: 'answered',
    ...head,
    // Decoding binary data is slow, and only error messages need that.
    get body() {
      return text ?? raw.toString();
    },
    ...(isExact ? {} : { raw }),
    ...(text === undefined ? { isBinary: true } : {}),
    bytes: count.bytes,
  };
}

const flat = (headers: NodeJS.Dict<string | string[]>): Record<string, string> =>
  Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [
      name,
      Array.isArray(value) ? value.join(', ') : (value ?? ''),
    ]),
  );
