/** The client with which commands reach the HTTP API of a node on another machine. */
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { createParser } from 'eventsource-parser';
import {
  ERROR_TABLE,
  type ErrorCode,
  type Failure,
  failure,
  type Result,
  reasonOf,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import { proxyToNode, realPorts, requestVia } from '../../host/index.ts';
import { CONTENT_TOO_LARGE, describeForeign } from '../client/foreign-answers.ts';
import { REDIRECTS_MAX, redirectedBase } from '../client/request-target.ts';
import { REMOTE_CONTROL_PATH } from './protocol.ts';

export interface RemoteApiOptions {
  /** The base URL, without a trailing slash. */
  readonly url: string;
  /** Empty for a route that needs no credential. */
  readonly key: string;
  /** PEM texts: the trusted authorities, and the client's certificate and private key. */
  readonly tls: { readonly ca?: string; readonly cert?: string; readonly key?: string };
}

export interface SendOptions {
  /** Called once the node may have received the request. */
  readonly onSent?: (() => void) | undefined;
  /** Aborts the request. */
  readonly signal?: AbortSignal | undefined;
}

const CONNECT_MS = 10_000;
/** Explains the usual mistakes. The patterns match the scheme, the error's code and its message. */
const HINTS: readonly (readonly [RegExp, (message: string) => string])[] = [
  [/ EPROTO .*wrong version number/, () => 'it does not use TLS; try http://'],
  [/^http ECONNRESET socket hang up/, (message) => `${message}; if it uses TLS, try https://`],
  [
    /certificate required/,
    () => 'it requires a client certificate; set SKEIN_CLIENT_CERT and SKEIN_CLIENT_KEY',
  ],
  [
    / (UNABLE_TO_VERIFY_LEAF_SIGNATURE|\w*SELF_SIGNED_CERT)/,
    (message) => `${message.split(';', 1)}; set SKEIN_CA_FILE to the certificate of its authority`,
  ],
];

/** Sends requests with an API key. */
export class RemoteApi {
  readonly url: string;
  readonly #options: RemoteApiOptions;
  /** Differs from `url` after a redirect to HTTPS. */
  #base: string;

  constructor(options: RemoteApiOptions) {
    this.url = options.url;
    this.#base = options.url;
    this.#options = options;
  }

  /** Calls an operation of the public API. Fails with API_UNREACHABLE or the operation's error. */
  call<T>(method: 'GET' | 'POST', path: string, body?: object): Promise<Result<T>> {
    return this.#exchange(method, path, JSON.stringify(body), {}, async (response) => {
      if (!isOfType(response, 'application/json')) return this.#notSkein(response);
      return success(JSON.parse(await text(response)) as T);
    });
  }

  /** Sends a request of the control protocol, and passes each line of the response to `onLine`. */
  control(
    { method, path, body }: { method: string; path: string; body: string | undefined },
    onLine: (line: string) => void,
    options: SendOptions,
  ): Promise<Result<void>> {
    const sent = JSON.stringify({ method, path, body: body && JSON.parse(body) });
    return this.#exchange('POST', REMOTE_CONTROL_PATH, sent, options, async (response) => {
      if (!isOfType(response, 'text/event-stream')) return this.#notSkein(response);
      const parser = createParser({ onEvent: ({ data }) => onLine(data) });
      for await (const chunk of response.setEncoding('utf8')) parser.feed(chunk);
      return response.complete ? success(undefined) : this.unreachable('the connection was closed');
    });
  }

  /** Returns the headers and TLS options with which another client authenticates like this one. */
  credentials(): RemoteApiOptions['tls'] & { readonly headers: Record<string, string> } {
    const { key, tls } = this.#options;
    return { ...tls, headers: key === '' ? {} : { authorization: `Bearer ${key}` } };
  }

  /** Returns the error that a response with a failure status reports. */
  async failureOf(response: IncomingMessage): Promise<Failure> {
    if (!isOfType(response, 'application/problem+json')) return this.#notSkein(response);
    const problem = JSON.parse(await text(response)) as Problem;
    return Object.hasOwn(ERROR_TABLE, problem.code)
      ? { ok: false, error: errorOf(problem) }
      : this.unreachable(`it answered ${problem.code}: ${problem.detail}`);
  }

  /** Returns API_UNREACHABLE for an error of the connection. */
  failureOfThrown(thrown: unknown): Failure {
    const { code, message } = thrown as NodeJS.ErrnoException;
    const text = `${this.url.split(':', 1)} ${code} ${message}`;
    const hint = HINTS.find(([pattern]) => pattern.test(text))?.[1];
    return this.unreachable(hint?.(message) ?? (message || reasonOf(thrown)));
  }

  unreachable(reason: string): Failure {
    return failure('API_UNREACHABLE', { url: this.url, reason });
  }

  async #exchange<T>(
    method: string,
    path: string,
    body: string | undefined,
    options: SendOptions,
    read: (response: IncomingMessage) => Promise<Result<T>>,
  ): Promise<Result<T>> {
    try {
      const response = await this.#follow(method, path, body, options);
      const { statusCode = 0 } = response;
      if (statusCode === CONTENT_TOO_LARGE) return this.#tooLarge(response, body);
      const isSuccess = statusCode >= 200 && statusCode < 300;
      return await (isSuccess ? read(response) : this.failureOf(response));
    } catch (thrown) {
      return this.failureOfThrown(thrown);
    }
  }

  /** Repeats a redirected request with its method, if that sends the key to no other host. */
  async #follow(
    method: string,
    path: string,
    body: string | undefined,
    options: SendOptions,
  ): Promise<IncomingMessage> {
    for (let base = this.#base, redirects = 0; ; redirects++) {
      const response = await this.#send(method, base, path, body, options);
      const next = redirectedBase(base, path, response.statusCode ?? 0, response.headers.location);
      if (next === undefined || redirects === REDIRECTS_MAX) return response;
      response.destroy();
      if (base.startsWith('http:') && next.startsWith('https:')) this.#base = next;
      base = next;
    }
  }

  async #send(
    method: string,
    base: string,
    path: string,
    body: string | undefined,
    { onSent, signal }: SendOptions,
  ): Promise<IncomingMessage> {
    const credentials = this.credentials();
    const headers = {
      ...credentials.headers,
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
    };
    const url = `${base}${path}`;
    const proxy = await proxyToNode(base, this.#options.tls, signal);
    const isSecure = url.startsWith('https:');
    return new Promise((resolve, reject) => {
      const sent = requestVia(proxy, url, { ...credentials, method, headers, signal }, resolve);
      const timeout = realPorts.timers.after(CONNECT_MS, () =>
        sent.destroy(new Error(`no connection within ${CONNECT_MS / 1_000} s`)),
      );
      const onConnected = (): void => {
        timeout.cancel();
        onSent?.();
      };
      sent.once('socket', (socket) => {
        if (sent.reusedSocket) onConnected();
        else socket.once(isSecure ? 'secureConnect' : 'connect', onConnected);
      });
      sent.on('error', (error) => {
        timeout.cancel();
        reject(error);
      });
      sent.end(body);
    });
  }

  #notSkein(response: IncomingMessage): Failure {
    return this.unreachable(discard(response));
  }

  /** A repeat would be refused too, so this is no outage. */
  #tooLarge(response: IncomingMessage, sent: string | undefined): Failure {
    const message = `at ${this.url}, ${discard(response, sent)}`;
    return {
      ok: false,
      error: errorOf({ code: 'ARGUMENT_INVALID', detail: message, retryable: false }),
    };
  }
}

/** Closes an answer that is not from Skein, and describes it. */
function discard(response: IncomingMessage, sent?: string): string {
  response.destroy();
  const { statusCode: status = 0, statusMessage: statusText = '', headers } = response;
  return describeForeign({ status, statusText, location: headers.location, sent });
}

interface Problem {
  readonly code: ErrorCode;
  readonly detail: string;
  readonly retryable: boolean;
}

const isOfType = ({ headers }: IncomingMessage, type: string): boolean =>
  headers['content-type']?.startsWith(type) ?? false;

const errorOf = ({ code, detail, retryable }: Problem): SkeinError =>
  ({ code, message: String(detail), retryable, details: {} }) as SkeinError;
