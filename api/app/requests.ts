/** Sends the requests of an application, and repeats them while nodes are unavailable or busy. */
import { inEmptyContext } from '../../host/async-context.ts';
import { type Connection, connectionError, isNodeFailure } from '../client/connection.ts';
import { requestBody, SkeinHttpError } from '../client/http-error.ts';
import { keyHeader } from '../client/request-parts.ts';
import { abortAfter, backoffMs, pause } from '../client/waiting.ts';
import { Slots } from './concurrency-limit.ts';

const DEFAULT_TIMEOUT_MS = 60_000;
/** A node that is silent for this long is left for the next. The limit doubles for a slow request. */
const FIRST_ATTEMPT_MS = 5_000;
const ATTEMPT_MAX_MS = 60_000;
/** A burst waits in the application, because a gateway takes 1,000 open requests of a tenant. */
const REQUESTS_MAX = 64;
const HELD_REQUESTS_MAX = 256;

/** A request that is safe to repeat: it only reads, or it has an idempotency key or a caller's ID. */
export interface AppRequest {
  readonly path: string;
  /** Makes the request a POST. */
  readonly body?: object;
  readonly idempotencyKey?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  /** How long a healthy node may hold the request before it answers. */
  readonly holdMs?: number;
  /** The request is repeated until this aborts, and not only for the app's `timeoutMs`. */
  readonly until?: AbortSignal;
  /** Called with each error after which the request is repeated. */
  readonly onRetry?: (error: SkeinHttpError) => void;
}

export const appClosed = (): SkeinHttpError =>
  new SkeinHttpError({
    code: 'APP_CLOSED',
    status: 409,
    detail: 'the application has closed its connection; its runs continue',
    retryable: false,
  });

export const newIdempotencyKey = (): string => `auto-${crypto.randomUUID()}`;

export class Requests {
  readonly timeoutMs: number;
  readonly #connection: Connection;
  readonly #key: string;
  readonly #slots = new Slots(REQUESTS_MAX);
  /** Held requests have slots of their own, because they may wait for a request that comes later. */
  readonly #heldSlots = new Slots(HELD_REQUESTS_MAX);
  readonly #open = new Set<Promise<unknown>>();
  /** Set while every attempt fails with an error that is worth a retry. */
  #outage: { readonly error: SkeinHttpError; readonly sinceMs: number } | undefined;
  #isClosed = false;

  constructor(connection: Connection, key: string, timeoutMs = DEFAULT_TIMEOUT_MS) {
    this.#connection = connection;
    this.#key = key;
    this.timeoutMs = timeoutMs;
  }

  /** Resolves to the JSON of the response. Rejects with a `SkeinHttpError`, or with the reason of `until`. */
  async send<Answer>(request: AppRequest): Promise<Answer> {
    if (this.#isClosed) throw appClosed();
    // In the context of a page, the `fetch` of Next.js may answer from a cache.
    const answer = inEmptyContext(() => this.#repeat(request));
    this.#open.add(answer);
    return (await answer.finally(() => this.#open.delete(answer))) as Answer;
  }

  /** Refuses new requests, and resolves when the open ones have settled. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled(this.#open);
  }

  async #repeat(request: AppRequest): Promise<unknown> {
    const { path, holdMs = 0, until } = request;
    const body = request.body && requestBody(request.body);
    const headers = { ...request.headers, ...keyHeader(request.idempotencyKey) };
    const calledMs = until ? Number.POSITIVE_INFINITY : performance.now();
    let deadlineMs = calledMs + this.timeoutMs;
    const leftMs = (): number => deadlineMs - performance.now();
    let attemptMs = Math.min(FIRST_ATTEMPT_MS, this.timeoutMs);

    const attempt = async (queuedMs: number): Promise<unknown> => {
      until?.throwIfAborted();
      // The time in the queue counts only if an outage has lasted throughout, so that a large burst succeeds.
      const outage = this.#outage;
      if (outage && performance.now() - Math.max(calledMs, outage.sinceMs) >= this.timeoutMs) {
        deadlineMs = 0;
        throw outage.error;
      }
      deadlineMs += performance.now() - queuedMs;
      const { url } = this.#connection;
      const controller = new AbortController();
      const { signal } = controller;
      const abort = (): void => controller.abort();
      until?.addEventListener('abort', abort);
      try {
        const sent = this.#connection.sendTo(url, this.#key, { path, body, headers, signal });
        const limitMs = holdMs + Math.min(attemptMs, Math.max(FIRST_ATTEMPT_MS, leftMs()));
        const answer = await abortAfter(limitMs, controller, sent.then(jsonOf));
        this.#outage = undefined;
        return answer;
      } catch (thrown) {
        until?.throwIfAborted();
        if (signal.aborted) attemptMs = Math.min(ATTEMPT_MAX_MS, attemptMs * 2);
        throw this.#failed(url, thrown, signal);
      } finally {
        until?.removeEventListener('abort', abort);
      }
    };

    for (let failures = 0; ; failures++)
      try {
        const queuedMs = performance.now();
        return await (holdMs > 0 ? this.#heldSlots : this.#slots).use(() => attempt(queuedMs));
      } catch (thrown) {
        if (until?.aborted || !(thrown instanceof SkeinHttpError) || !thrown.retryable)
          throw thrown;
        const delayMs = backoffMs(failures) + (thrown.retryAfterMs ?? 0);
        if (delayMs >= leftMs()) throw thrown;
        request.onRetry?.(thrown);
        await pause(delayMs, until);
      }
  }

  #failed(url: string, thrown: unknown, signal: AbortSignal): SkeinHttpError {
    const error = thrown instanceof SkeinHttpError ? thrown : unreachable(url, thrown, signal);
    // An update that is still being handled says nothing about the node.
    if (isNodeFailure(error) && error.code !== 'ASK_TIMEOUT') this.#connection.failOver(url);
    const sinceMs = this.#outage?.sinceMs ?? performance.now();
    this.#outage = error.retryable && error.code !== 'ASK_TIMEOUT' ? { error, sinceMs } : undefined;
    return error;
  }
}

const jsonOf = (response: Response): Promise<unknown> => response.json();

function unreachable(url: string, cause: unknown, signal: AbortSignal): SkeinHttpError {
  const { message: detail } = connectionError(url, cause, signal);
  const problem = { code: 'API_UNREACHABLE', status: 503, detail, retryable: true };
  return Object.assign(new SkeinHttpError(problem), { cause });
}
