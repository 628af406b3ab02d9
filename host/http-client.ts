/**
 * The HTTP client for egress. It resolves names and connects to one given address, which the caller
 * has already checked. It uses no proxy, redirects, cookies or keep-alive, and bounds both time and
 * size.
 */
import { lookup } from 'node:dns/promises';
import { type ClientRequest, request as plainRequest, type RequestOptions } from 'node:http';
import { request as secureRequest } from 'node:https';
import { isIP } from 'node:net';
import type { SkeinError } from '../contracts/index.ts';

export interface HttpSend {
  readonly address: string;
  readonly port: number;
  /** The name that the server's certificate must match. */
  readonly hostname: string;
  readonly hostHeader: string;
  readonly secure: boolean;
  /** The trusted certificate authorities as PEM. Default: those of Node.js. */
  readonly ca?: string;
  readonly path: string;
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly timeoutMs: number;
  /** The maximum size of the response body. */
  readonly maxBytes: number;
  readonly signal: AbortSignal;
  /**
   * Receives each chunk of a 2xx response as it arrives. The reply still contains the whole body.
   */
  readonly onBody?: ((chunk: Uint8Array) => void) | undefined;
}

/** The outcome of an HTTP request. */
export type HttpReply = { readonly bytes: number } & (
  | {
      readonly kind: 'answered';
      readonly status: number;
      readonly headers: Readonly<Record<string, string>>;
      readonly body: string;
    }
  | { readonly kind: 'timeout' }
  | { readonly kind: 'failed'; readonly reason: string }
  /** A wrapper that meters egress has rejected the request. */
  | { readonly kind: 'refused'; readonly error: SkeinError }
  /** The response exceeded `maxBytes`. A retry would not help. */
  | { readonly kind: 'too-large' }
);

/** Resolves host names and sends HTTP requests to a given address. */
export interface HttpClient {
  /** Returns all addresses of a host. Rejects if there are none or the lookup takes over 5 s. */
  readonly resolve: (hostname: string) => Promise<readonly string[]>;
  /** Never rejects. */
  readonly send: (request: HttpSend) => Promise<HttpReply>;
}

const HEADER_BYTES_MAX = 16 * 1024;
const RESOLVE_MS = 5_000;
/**
 * A timer that fires this late means that this process was paused, not that the service is slow.
 */
const PAUSE_MS = 500;

/** The HTTP client that uses the real network. */
export const realHttpClient: HttpClient = {
  resolve: (hostname) =>
    new Promise((resolve, reject) => {
      const deadline = setTimeout(() => reject(new Error('the DNS lookup timed out')), RESOLVE_MS);
      lookup(hostname, { all: true, verbatim: true })
        .then((found) => resolve(found.map(({ address }) => address)), reject)
        .finally(() => clearTimeout(deadline));
    }),
  send: (request) =>
    new Promise((resolve) => {
      // The request was aborted during the DNS lookup, so nothing is sent.
      if (request.signal.aborted)
        return resolve({ kind: 'failed', reason: 'the request was aborted', bytes: 0 });
      const exchange = open(request);
      let bytes = Buffer.byteLength(request.body ?? '');
      const end = (reply: HttpReply): void => {
        clearTimeout(deadline);
        resolve(reply);
        exchange.destroy();
      };
      const fail = (reason: string) => end({ kind: 'failed', reason, bytes });
      let deadline: NodeJS.Timeout;
      let pausedMs = 0;
      const waitFor = (ms: number): void => {
        const dueMs = performance.now() + ms;
        deadline = setTimeout(() => {
          const lateMs = Math.round(performance.now() - dueMs);
          // This process was stopped or starved of CPU, so the response may have arrived unread.
          if (lateMs >= PAUSE_MS) {
            pausedMs += lateMs;
            return waitFor(PAUSE_MS);
          }
          if (pausedMs === 0) return end({ kind: 'timeout', bytes });
          fail(`this node was paused for ${pausedMs} ms while it waited for the response`);
        }, ms);
      };
      waitFor(request.timeoutMs);
      exchange.on('error', (error: NodeJS.ErrnoException) =>
        fail(error.code ?? 'the connection failed'),
      );
      exchange.on('response', (response) => {
        const chunks: Buffer[] = [];
        let received = 0;
        const isGood = Math.floor((response.statusCode ?? 0) / 100) === 2;
        response.on('error', () => fail('the response was cut off'));
        response.on('aborted', () => fail('the response was cut off'));
        response.on('data', (chunk: Buffer) => {
          received += chunk.length;
          bytes += chunk.length;
          if (received > request.maxBytes) end({ kind: 'too-large', bytes });
          else {
            chunks.push(chunk);
            if (isGood) request.onBody?.(chunk);
          }
        });
        response.on('end', () =>
          end({
            kind: 'answered',
            status: response.statusCode ?? 0,
            headers: flat(response.headers),
            body: Buffer.concat(chunks).toString('utf8'),
            bytes,
          }),
        );
      });
      exchange.end(request.body);
    }),
};

function open(request: HttpSend): ClientRequest {
  const { address, port, hostname, hostHeader, secure, path, method, signal, body } = request;
  // Node sends the body of a GET, HEAD or DELETE without a length, so the server would parse it as
  // another request.
  const framed = body === undefined ? {} : { 'content-length': String(Buffer.byteLength(body)) };
  const headers = { ...request.headers, ...framed };
  const options: RequestOptions & { servername?: string } = {
    host: address,
    port,
    path,
    method,
    headers: { ...headers, host: hostHeader, 'accept-encoding': 'identity' },
    agent: false,
    maxHeaderSize: HEADER_BYTES_MAX,
    signal,
    // The address is always numeric. If it ever were not, this prevents a lookup that bypasses the
    // egress guard.
    lookup: (_name, _options, done) => done(new Error('not a checked address'), '', 0),
  };
  if (!secure) return plainRequest(options);
  // SNI does not allow IP addresses. The certificate is then checked against the address that was
  // dialled.
  return secureRequest({ ...options, servername: isIP(hostname) ? '' : hostname, ca: request.ca });
}

const flat = (headers: NodeJS.Dict<string | string[]>): Record<string, string> =>
  Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [
      name,
      Array.isArray(value) ? value.join(', ') : (value ?? ''),
    ]),
  );
