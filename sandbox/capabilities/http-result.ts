import {
  type Failure,
  failure,
  type Json,
  type ResponsePart,
  type Result,
  success,
  valueIn,
} from '../../contracts/index.ts';
import type { HttpHead, HttpReply } from '../../host/index.ts';
import type { HttpGrant } from '../egress/egress.ts';
import { isRetryableStatus, retryAfterMs } from '../egress/retry-after.ts';
import type { Redact } from '../secrets/redact.ts';
import { encodedBytesOf } from './http-limits.ts';
import { FETCH_REDIRECTS_MAX, type GuestRequest } from './http-request.ts';
import { guestCookies, guestResponse } from './http-response.ts';
import { nextRequest, withFinalUrl } from './redirects.ts';

interface Sent {
  readonly request: GuestRequest;
  readonly target: URL;
  readonly grant: HttpGrant;
  readonly redact: Redact;
  readonly isFetch: boolean;
  readonly nowMs: number | undefined;
}

export function resultOf(
  reply: Extract<HttpReply, { kind: 'answered' }>,
  { request, target, grant, redact, isFetch, nowMs }: Sent,
): Result<Json> {
  const response = guestResponse(reply, redact, encodedBytesOf(grant));
  const { status, headers } = response;
  const delayMs = retryAfterMs(headers, nowMs);
  // For most APIs a conflict is a result that the skill handles, unless the server asks for a retry.
  const isTemporary = status === 409 ? delayMs !== undefined : isRetryableStatus(status);
  if (request.failWhenUnwell && isTemporary) {
    const retryAfter = delayMs === undefined ? {} : { retryAfterMs: delayMs };
    return failure('HTTP_STATUS', { url: target.href, status, ...retryAfter });
  }
  const next = nextRequest(request, target, response, isFetch ? FETCH_REDIRECTS_MAX : undefined);
  if (!next.ok) return next;
  const listsCookies = request.listCookies || (isFetch && reply.cookies);
  return success({
    ...response,
    headers: withFinalUrl(headers, request),
    ...(isFetch && reply.statusText && { statusText: redact(reply.statusText) }),
    ...(listsCookies && { cookies: guestCookies(reply, redact) }),
    ...(next.value ? { next: { ...next.value } } : {}),
  });
}

/** Returns the first part of a 2xx response that is still arriving. */
export const headOf = (head: HttpHead, sent: Omit<Sent, 'nowMs'>): ResponsePart =>
  valueIn(
    resultOf({ kind: 'answered', ...head, body: '', bytes: 0 }, { ...sent, nowMs: undefined }),
  ) as ResponsePart;

export function failureOf(
  reply: Exclude<HttpReply, { kind: 'answered' }>,
  { url, timeoutMs, maxBytes }: { url: string; timeoutMs: number; maxBytes: number },
  redact: Redact,
): Failure {
  switch (reply.kind) {
    case 'refused':
      return { ok: false, error: reply.error };
    case 'timeout':
      return failure('EGRESS_TIMEOUT', { url, timeoutMs });
    case 'too-large':
      return failure('EGRESS_TOO_LARGE', { url: url.slice(0, 200), maxBytes });
    case 'failed':
      return failure('EGRESS_FAILED', { url, reason: redact(reply.reason) });
  }
}

/** After a redirect, a server has received the request, whatever became of the next one. */
export function markUnsent(failed: Failure, { hops }: GuestRequest): Failure {
  const { error } = failed;
  if (hops || error.code === 'EGRESS_REFUSED') return failed;
  return {
    ok: false,
    error: { ...error, details: { ...error.details, isUnsent: true } },
  } as Failure;
}
