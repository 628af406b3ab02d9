/** Sends the request of a `fetch` as an `http.request` host call, so that the policy of `ctx.http` applies. */

import type { HttpRequest, HttpResponse } from '../../../contracts/authoring/skill/index.ts';
import type { FetchHint, ResponsePart } from '../../../contracts/index.ts';
import { runOf, type StartedFetch } from './context.ts';
import { Doubt, type HostError } from './doubt.ts';
import type { AbortSignal } from './events.ts';
import { guardRefusalOf } from './guard-refusal.ts';
import { LiveBody } from './live-body.ts';

export interface Outgoing extends Pick<HttpRequest, 'url' | 'body' | 'encoding'> {
  readonly method: string;
  readonly headers: NonNullable<HttpRequest['headers']>;
  readonly redirect: 'follow' | 'manual' | 'error';
  readonly signal: AbortSignal | null;
}

/** The node builds the request that follows a redirect. */
interface Reply extends HttpResponse {
  readonly next?: { readonly request: HttpRequest; readonly hasBody: boolean };
}

/** A response, or with `live` only its head. */
export interface Incoming extends HttpResponse {
  readonly live?: LiveBody;
}

export function send({ redirect, signal, ...rest }: Outgoing): Promise<Incoming> {
  signal?.throwIfAborted();
  const run = runOf('fetch');
  const request: HttpRequest = {
    ...rest,
    redirect: redirect === 'follow' ? 'follow' : 'manual',
    // The node ends the request even if this code is not executing then.
    ...(signal?.endsMs === undefined ? {} : { timeoutMs: Math.max(1, signal.endsMs - Date.now()) }),
  };
  const doubt = new Doubt(run, request);
  let call = start(request, doubt.hint());
  const { seq } = call;
  /** Settles before the response if the request is aborted, or its body arrives in parts. */
  const early = signal || !run.keepsErrors ? Promise.withResolvers<Incoming>() : undefined;
  let live: LiveBody | undefined;

  /** A node of an earlier release has only `ctx.http`. */
  function start(hop: HttpRequest, hint: FetchHint): StartedFetch {
    const started = run.startFetch?.(hop, hint, run.keepsErrors ? undefined : onPart);
    return started ?? { seq: 0, response: run.ctx.http.request(hop) };
  }

  function onPart(part: ResponsePart): void {
    if (live || signal?.aborted) return live?.add(part);
    const head = part as HttpResponse;
    const body = new LiveBody(head.status, () => call.abort?.());
    live = body;
    doubt.resolve();
    response.then((whole) => body.complete(whole)).catch((error: unknown) => body.fail(error));
    early?.resolve({ ...head, live });
  }

  function onAbort(): void {
    if (live) live.abort(signal?.reason);
    else doubt.raise(seq, signal?.reason);
    call.abort?.();
    early?.reject(signal?.reason);
  }

  function onReply(reply: Reply): HttpResponse | Promise<HttpResponse> {
    // The caller has not seen a late reply, so it may still repeat the request.
    if (signal?.aborted) return reply;
    if (reply.next) {
      const body = reply.next.hasBody && { body: request.body };
      call = start({ ...reply.next.request, ...body }, {});
      return call.response.then(onReply, onError);
    }
    signal?.removeEventListener('abort', onAbort);
    doubt.resolve();
    return reply;
  }

  function onError(error: HostError): HttpResponse {
    signal?.removeEventListener('abort', onAbort);
    const reported = doubt.afterFailure(seq, error);
    const refusal = !live && guardRefusalOf(error);
    if (refusal) return refusal;
    const isNetwork = error.code === 'EGRESS_FAILED' || error.code === 'EGRESS_TIMEOUT';
    throw isNetwork && !run.keepsErrors ? asNetworkError(error) : reported;
  }

  signal?.addEventListener('abort', onAbort, { once: true });
  const response = call.response.then(onReply, onError);
  return early ? Promise.race([response, early.promise]) : response;
}

function causeCodeOf({ code, details: { reason = '' } = {} }: HostError): string | undefined {
  if (code === 'EGRESS_TIMEOUT') return 'ETIMEDOUT';
  if (reason.endsWith(' cannot be resolved')) return 'ENOTFOUND';
  return /^[A-Z0-9_]+$/.test(reason) ? reason : 'ECONNRESET';
}

/**
 * Gives an error the form that it has in Node.js, by which libraries recognise a network error. It keeps its
 * `code`, and its identity, through which the run reports the failed call if nothing catches it.
 */
function asNetworkError(error: HostError): Error {
  const cause = Object.assign(new Error(error.message), { code: causeCodeOf(error) });
  const values = { name: 'TypeError', message: 'fetch failed', cause };
  for (const [key, value] of Object.entries(values))
    Object.defineProperty(error, key, { value, writable: true, configurable: true });
  return Object.setPrototypeOf(error, TypeError.prototype);
}
