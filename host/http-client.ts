/**
 * The real HTTP client of egress: it resolves names and dials one given address. It decides nothing: who calls it has
 * checked the address. No proxy, no redirect, no cookie, no connection kept; time and bytes are bounded.
 */
import { lookup } from 'node:dns/promises';
import { type ClientRequest, request as plainRequest, type RequestOptions } from 'node:http';
import { request as secureRequest } from 'node:https';
import { isIP } from 'node:net';
import type { SkeinError } from '../contracts/index.ts';

export interface HttpSend {
  readonly address: string;
  readonly port: number;
  /** The name that the certificate must bear. */
  readonly hostname: string;
  readonly hostHeader: string;
  readonly secure: boolean;
  /** PEM: who vouches for the certificate. Default: the authorities of Node. */
  readonly ca?: string;
  readonly path: string;
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly timeoutMs: number;
  /** Of the answer's body. */
  readonly maxBytes: number;
  readonly signal: AbortSignal;
  /** Of an answer with a 2xx status, piece by piece as it comes; the whole comes all the same. */
  readonly onBody?: ((chunk: Uint8Array) => void) | undefined;
}

/** What became of a request. */
export type HttpReply = { readonly bytes: number } & (
  | {
      readonly kind: 'answered';
      readonly status: number;
      readonly headers: Readonly<Record<string, string>>;
      readonly body: string;
    }
  | { readonly kind: 'timeout' }
  | { readonly kind: 'failed'; readonly reason: string }
  /** Whoever counts what is sent lets no more of it through. */
  | { readonly kind: 'refused'; readonly error: SkeinError }
  /** The answer has more than `maxBytes`, as it would have the next time. */
  | { readonly kind: 'too-large' }
);

/** Looks names up and makes HTTP requests to one address. */
export interface HttpClient {
  /** Every address of a name. Rejects when there is none, or none within 5 s. */
  readonly resolve: (hostname: string) => Promise<readonly string[]>;
  /** Never rejects. */
  readonly send: (request: HttpSend) => Promise<HttpReply>;
}

const HEADER_BYTES_MAX = 16 * 1024;
const RESOLVE_MS = 5_000;
/** A timer that is later than this says something about this process, not about the service. */
const STANDSTILL_MS = 500;

/** Requests over the network of this machine. */
export const realHttpClient: HttpClient = {
  resolve: (hostname) =>
    new Promise((resolve, reject) => {
      const deadline = setTimeout(() => reject(new Error('no answer in time')), RESOLVE_MS);
      lookup(hostname, { all: true, verbatim: true })
        .then((found) => resolve(found.map(({ address }) => address)), reject)
        .finally(() => clearTimeout(deadline));
    }),
  send: (request) =>
    new Promise((resolve) => {
      // Given up while its address was looked up: no byte leaves.
      if (request.signal.aborted) return resolve({ kind: 'failed', reason: 'given up', bytes: 0 });
      const exchange = open(request);
      let bytes = Buffer.byteLength(request.body ?? '');
      const end = (reply: HttpReply): void => {
        clearTimeout(deadline);
        resolve(reply);
        exchange.destroy();
      };
      const fail = (reason: string) => end({ kind: 'failed', reason, bytes });
      let deadline: NodeJS.Timeout;
      let stoodStillMs = 0;
      const waitFor = (ms: number): void => {
        const dueMs = performance.now() + ms;
        deadline = setTimeout(() => {
          const lateMs = Math.round(performance.now() - dueMs);
          // This process was stopped, or got no processor: an answer may be here, unread.
          if (lateMs >= STANDSTILL_MS) {
            stoodStillMs += lateMs;
            return waitFor(STANDSTILL_MS);
          }
          if (stoodStillMs === 0) return end({ kind: 'timeout', bytes });
          fail(`this node stood still for ${stoodStillMs} ms while it waited for the answer`);
        }, ms);
      };
      waitFor(request.timeoutMs);
      exchange.on('error', (error: NodeJS.ErrnoException) => fail(error.code ?? 'no connection'));
      exchange.on('response', (response) => {
        const chunks: Buffer[] = [];
        let received = 0;
        const isGood = Math.floor((response.statusCode ?? 0) / 100) === 2;
        response.on('error', () => fail('the answer broke off'));
        response.on('aborted', () => fail('the answer broke off'));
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
  // Node writes the body of a GET, HEAD or DELETE without saying where it ends: whoever reads it takes it for another request.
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
    // The address is numeric: were it ever not, no name would be looked up behind the guard's back.
    lookup: (_name, _options, done) => done(new Error('not a checked address'), '', 0),
  };
  if (!secure) return plainRequest(options);
  // No address may be the name of a server: its certificate is held to the address that was dialled.
  return secureRequest({ ...options, servername: isIP(hostname) ? '' : hostname, ca: request.ca });
}

const flat = (headers: NodeJS.Dict<string | string[]>): Record<string, string> =>
  Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [
      name,
      Array.isArray(value) ? value.join(', ') : (value ?? ''),
    ]),
  );
