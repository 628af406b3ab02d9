/**
 * The only network access of a provider's client: requests to the configured URL, through the
 * egress guard. The URL and the credentials that an SDK chooses are ignored.
 */
import {
  type Failure,
  failure,
  LIMITS,
  type LlmModel,
  parseVerbatim,
  type TraceHeaders,
} from '../../../contracts/index.ts';
import { postJson, redactor, type ServiceParts, statusFailure } from '../../../sandbox/index.ts';
import { EventReader } from './event-reader.ts';
import { reportedError } from './reported-error.ts';

export const ANSWER_BYTES = LIMITS.hostCallResultBytes / 2;
/** Each streamed chunk wraps about one word in several hundred bytes. */
export const STREAM_BYTES = 32 * ANSWER_BYTES;

export interface ConnectionOptions {
  readonly service: string;
  readonly settings: LlmModel;
  readonly timeoutMs: number;
  readonly maxBytes: number;
  readonly signal: AbortSignal | undefined;
  readonly traceHeaders: TraceHeaders | undefined;
}

/** Adapts what servers really send to what an SDK accepts. */
export interface Dialect {
  /** Parses a response body. The default keeps the digits of every number. */
  readonly parse?: (body: string) => unknown;
  /** Adjusts a response body or an event in place. An event is dropped if this returns false. */
  readonly normalize: (value: Record<string, unknown>) => boolean;
}

/** Adds the operator's headers. Both the operator and the SDK may ask for beta features. */
function withConfigured(
  own: Readonly<Record<string, string>>,
  { headers = {} }: LlmModel,
): Record<string, string> {
  const all = new Headers(own);
  for (const [name, value] of Object.entries(headers))
    if (name.toLowerCase() === 'anthropic-beta') all.append(name, value);
    else all.set(name, value);
  return Object.fromEntries(all);
}

export class ModelConnection {
  readonly #options: ConnectionOptions;
  readonly #parts: ServiceParts;
  readonly #closed = new AbortController();
  /** Why the request failed. It takes precedence over whatever the SDK throws as a result. */
  failure: Failure | undefined;
  /** The body of a response that should have been a stream. Some servers ignore `stream`. */
  wholeBody: string | undefined;
  /** The stream has ended with `[DONE]`. */
  isDone = false;

  constructor(options: ConnectionOptions, parts: ServiceParts) {
    this.#options = options;
    this.#parts = parts;
  }

  /** Returns the `fetch` for an SDK. If `wholeBody` is set, it returns that and sends nothing. */
  fetchFor(
    dialect: Dialect,
    isStream = false,
  ): (url: unknown, init?: RequestInit) => Promise<Response> {
    return async (_url, { body, headers } = {}) => {
      const own = [...new Headers(headers)].filter(([name]) => name.startsWith('anthropic-'));
      const send = (onBody?: (chunk: Uint8Array) => void) =>
        this.post(String(body), Object.fromEntries(own), onBody);
      if (isStream && this.wholeBody === undefined)
        return new Response(await this.#openStream(send, dialect));
      const value = Object((dialect.parse ?? parseVerbatim)(this.wholeBody ?? (await send())));
      this.#throwIfError(value, false);
      dialect.normalize(value);
      return Response.json(value);
    };
  }

  /** Sends the request and returns the redacted body. On failure, sets `failure` and rejects. */
  async post(
    json: string,
    ownHeaders: Readonly<Record<string, string>> = {},
    onBody?: (chunk: Uint8Array) => void,
  ): Promise<string> {
    const { service, settings, timeoutMs, maxBytes, traceHeaders, signal: given } = this.#options;
    const headers = { ...traceHeaders, ...withConfigured(ownHeaders, settings) };
    const signal = AbortSignal.any([this.#closed.signal, ...(given ? [given] : [])]);
    const name = settings.secretHeader ?? (settings.api === 'anthropic' ? 'x-api-key' : undefined);
    const key = name === undefined ? {} : { secretIn: { name: name.toLowerCase(), prefix: '' } };
    const body = settings.body
      ? JSON.stringify({ ...settings.body, ...Object(parseVerbatim(json)) })
      : json;
    // Some servers keep the connection open after the last event.
    const isLastChunk = (): boolean => this.isDone;
    const options = { ...key, body, headers, timeoutMs, maxBytes, signal, onBody, isLastChunk };
    const posted = await postJson(service, settings, options, this.#parts);
    if (posted.ok) return posted.value;
    if (this.#closed.signal.aborted) throw new Error('the connection was closed');
    return this.#fail(posted);
  }

  /** Returns the failure for a request that the model cannot honour. Nothing has been sent. */
  unsupported(reason: string): Failure {
    return failure('SERVICE_REFUSED', { service: this.#options.service, reason, status: 400 });
  }

  /** Fails the request because its answer is too large. */
  overflow(): never {
    const { service } = this.#options;
    const reason = `the response exceeds ${ANSWER_BYTES} bytes`;
    return this.#fail(failure('SERVICE_REFUSED', { service, reason, mayCost: true }));
  }

  /** Fails the request because its stream has no proper end. */
  truncated(): never {
    const { service } = this.#options;
    const reason = 'the response stream ended early';
    return this.#fail(failure('SERVICE_FAILED', { service, reason, mayCost: true }));
  }

  /** Aborts the request if it is still open. */
  close(): void {
    this.#closed.abort();
  }

  #fail(failed: Failure): never {
    this.failure ??= failed;
    throw new Error(failed.error.message);
  }

  /** Resolves at the first event. Rejects if the response has none, and then sets `wholeBody`. */
  #openStream(
    send: (onBody: (chunk: Uint8Array) => void) => Promise<string>,
    dialect: Dialect,
  ): Promise<ReadableStream<Uint8Array>> {
    const opened = Promise.withResolvers<ReadableStream<Uint8Array>>();
    let events: ReadableStreamDefaultController<Uint8Array>;
    const stream = new ReadableStream<Uint8Array>({
      start: (controller) => {
        events = controller;
      },
    });
    let hasEvents = false;
    const reader = new EventReader((event) => {
      if (event === '[DONE]') this.isDone = true;
      else {
        this.#throwIfError(event, hasEvents);
        if (!dialect.normalize(event)) return;
        events.enqueue(Buffer.from(`data: ${JSON.stringify(event)}\n\n`));
      }
      hasEvents = true;
      opened.resolve(stream);
    });
    const abandon = (thrown: unknown): void => {
      this.close();
      events.error(thrown);
      opened.reject(thrown);
    };
    const onBody = (chunk: Uint8Array): void => {
      try {
        reader.take(chunk);
      } catch (thrown) {
        abandon(thrown);
      }
    };
    const finish = (body: string): void => {
      if (this.#closed.signal.aborted) return;
      reader.end();
      if (hasEvents) return events.close();
      this.wholeBody = body;
      opened.reject(new Error('the response is not a stream'));
    };
    send(onBody).then(finish).catch(abandon);
    return opened.promise;
  }

  /** An error that comes before any part of an answer costs nothing, like an error status. */
  #throwIfError(value: Record<string, unknown>, hasEvents: boolean): void {
    const reported = reportedError(value);
    if (!reported) return;
    const { error, status } = reported;
    const hasBegun = hasEvents || Boolean(Object(value.choices)[0]?.message?.content);
    const failed = statusFailure(this.#options.service, {
      status,
      body: redactor(this.#parts.secrets.values())(JSON.stringify({ error })),
      summary: 'it reported an error',
    });
    const details = { ...failed.error.details, ...(hasBegun ? { mayCost: true } : {}) };
    this.#fail({ ok: false, error: { ...failed.error, details } as Failure['error'] });
  }
}
