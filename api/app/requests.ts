/** Sends the requests of an application, and repeats them while nodes are unavailable or busy. */
import { inEmptyContext } from '../../host/async-context.ts';
import { type Connection, type HttpRequest, requestError } from '../client/connection.ts';
import { isNodeFailure, requestBody, SkeinHttpError } from '../client/http-error.ts';
import { TENANT_HEADER } from '../client/protocol.ts';
import { keyHeader, traceHeaders } from '../client/request-parts.ts';
import type { Permit } from '../client/request-queue.ts';
import { abortAfter, backoffMs } from '../client/waiting.ts';
import type { NodeSockets, RunAddress } from './node-sockets.ts';
import { SOCKET_BODY_LENGTH_MAX, type SocketCall, TOO_LARGE } from './request-socket.ts';
import { newIdempotencyKey } from './start-keys.ts';

const DEFAULT_TIMEOUT_MS = 60_000;
/** A node that is silent for this long is left for the next. The limit doubles for a slow request. */
const FIRST_ATTEMPT_MS = 5_000;
const ATTEMPT_MAX_MS = 60_000;
const LANE = { name: 'requests', limit: 64 };
/** Held requests have a lane of their own, because they may wait for a request that comes later. */
const HELD_LANE = { name: 'held requests', limit: 256 };
/** The waits for results must not queue behind updates, each of which may be held for long. */
const RESULTS_LANE = { name: 'held results', limit: 64 };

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
  /** Set if a request socket can carry the request. */
  readonly onSocket?: Pick<SocketCall, 'onOutput' | 'answerIfMoved'> & {
    readonly address: RunAddress | undefined;
  };
}

/** One attempt of a request. */
interface Sent {
  readonly url: string;
  readonly answer: Promise<unknown>;
  /** Releases what the attempt holds, after it has been aborted. */
  readonly cancel?: () => void;
}

export const appClosed = (): SkeinHttpError =>
  new SkeinHttpError({
    code: 'APP_CLOSED',
    status: 409,
    detail: 'the application has closed its connection; its runs continue',
    retryable: false,
  });

export class Requests {
  readonly timeoutMs: number;
  readonly #connection: Connection;
  readonly #key: string;
  readonly #sockets: () => NodeSockets | undefined;
  readonly #open = new Set<Promise<unknown>>();
  #isClosed = false;

  constructor(
    connection: Connection,
    key: string,
    timeoutMs = DEFAULT_TIMEOUT_MS,
    sockets: () => NodeSockets | undefined = () => undefined,
  ) {
    this.#sockets = sockets;
    this.#connection = connection;
    this.#key = key;
    this.timeoutMs = timeoutMs;
  }

  /** Resolves to the JSON of the response. Rejects with a `SkeinHttpError`, or with the reason of `until`. */
  async send<Answer>(request: AppRequest): Promise<Answer> {
    if (this.#isClosed) throw appClosed();
    const headers = { ...(request.body && traceHeaders()), ...request.headers };
    // In the context of a page, the `fetch` of Next.js may answer from a cache.
    return (await this.track(
      inEmptyContext(() => this.#repeat({ ...request, headers })),
    )) as Answer;
  }

  /** Returns the idempotency key for a start that has no ID. */
  newStartKey(): string {
    return this.#sockets()?.keysFor(this.#connection.tenant)?.next() ?? newIdempotencyKey();
  }

  /** Makes `close` wait for a call. */
  track<Answer>(answer: Promise<Answer>): Promise<Answer> {
    this.#open.add(answer);
    return answer.finally(() => this.#open.delete(answer));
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

    const attempt = async (permit: Permit, isFirst: boolean): Promise<unknown> => {
      until?.throwIfAborted();
      // The time in the queue counts only if an outage has lasted throughout, so that a large burst succeeds.
      const outage = permit.outageSince(calledMs, this.timeoutMs);
      if (outage) {
        deadlineMs = 0;
        throw outage;
      }
      const controller = new AbortController();
      const { signal } = controller;
      const abort = (): void => controller.abort();
      until?.addEventListener('abort', abort);
      // A retry goes by HTTP, which fails over from one URL to the next.
      const {
        url,
        answer: sent,
        cancel,
      } = (isFirst && this.#sendOnSocket(request, body, headers, signal)) ||
      this.#sendByHttp({ path, body, headers, signal });
      try {
        const limitMs = holdMs + Math.min(attemptMs, Math.max(FIRST_ATTEMPT_MS, leftMs()));
        const answer = await abortAfter(limitMs, controller, sent);
        permit.answered();
        return answer;
      } catch (thrown) {
        cancel?.();
        until?.throwIfAborted();
        if (signal.aborted) attemptMs = Math.min(ATTEMPT_MAX_MS, attemptMs * 2);
        throw this.#failed(permit, url, requestError(url, thrown, signal));
      } finally {
        until?.removeEventListener('abort', abort);
      }
    };

    const { queue } = this.#connection;
    const isHeld = holdMs > 0;
    const kind = routeOf(path);
    const heldLane = kind === 'runs/result' ? RESULTS_LANE : HELD_LANE;
    const lane = isHeld ? heldLane : LANE;
    for (let failures = 0; ; failures++) {
      const queuedMs = performance.now();
      const isAccepted = failures > 0 || until !== undefined;
      const permit = await queue.enter({ lane, kind, isHeld, isAccepted, signal: until });
      deadlineMs += performance.now() - queuedMs;
      try {
        // The permit is released before a retry, because a request that is behind may lift the refusal.
        return await attempt(permit, failures === 0).finally(permit.release);
      } catch (thrown) {
        if (until?.aborted || !(thrown instanceof SkeinHttpError) || !thrown.retryable)
          throw thrown;
        const delayMs = backoffMs(failures) + (thrown.retryAfterMs ?? 0);
        if (delayMs >= leftMs()) throw thrown;
        request.onRetry?.(thrown);
        const failedMs = performance.now();
        if (await queue.retries.wait(delayMs, deadlineMs, until)) continue;
        // If the outage has ended, the request has only waited behind other retries, so it gets a last attempt.
        if (!isNodeFailure(thrown) || queue.answeredMs <= failedMs) throw thrown;
      }
    }
  }

  #sendByHttp(request: HttpRequest, url = this.#connection.url): Sent {
    return { url, answer: this.#connection.sendTo(url, this.#key, request).then(jsonOf) };
  }

  #sendOnSocket(
    { path, onSocket }: AppRequest,
    body: string | undefined,
    given: SocketCall['headers'],
    signal: AbortSignal,
  ): Sent | undefined {
    if (!onSocket || (body?.length ?? 0) > SOCKET_BODY_LENGTH_MAX) return undefined;
    const { tenant, url: usualUrl } = this.#connection;
    const { address, onOutput, answerIfMoved } = onSocket;
    const sockets = this.#sockets();
    const isStart = body !== undefined;
    const mayGoToOwner = !isStart || sockets?.maySpreadStarts(tenant);
    const chosen = sockets?.choose(mayGoToOwner ? address : undefined, tenant, usualUrl);
    if (!chosen) return undefined;
    const headers = tenant === undefined ? given : { ...given, [TENANT_HEADER]: tenant };
    const sent = chosen.socket.send({
      path,
      body,
      headers,
      onOutput,
      answerIfMoved,
      run: chosen.run,
    });
    const { url } = chosen;
    const answer = sent.body.then((json) =>
      json === TOO_LARGE ? this.#sendByHttp({ path, headers: given, signal }, url).answer : json,
    );
    return { url, answer, cancel: sent.cancel };
  }

  #failed(permit: Permit, url: string, error: SkeinHttpError): SkeinHttpError {
    // An update that is still being handled says nothing about the node.
    const isAnswer = !error.retryable || error.code === 'ASK_TIMEOUT';
    if (isAnswer) permit.answered();
    else permit.failed(error);
    if (!isAnswer && isNodeFailure(error)) this.#connection.failOver(url);
    return error;
  }
}

/** Names the route of a path without its IDs: `/v1/runs/ID/signal` becomes `runs/signal`. */
function routeOf(path: string): string {
  const [, , collection, , action = ''] = path.replace(/\?.*/, '').split('/');
  return `${collection}/${action}`;
}

const jsonOf = (response: Response): Promise<unknown> => response.json();
