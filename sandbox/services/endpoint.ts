/**
 * Posts JSON to an endpoint that the operator has configured. As with a skill's request, it passes
 * the egress check, connects to the checked address, inserts the secret and redacts it from the
 * response. Redirects are not followed.
 */
import { type Clock, failure, LIMITS, type Result, success } from '../../contracts/index.ts';
import type { HttpClient } from '../../host/index.ts';
import { checkEgress, type Destination } from '../egress/egress.ts';
import { retryAfterMs } from '../egress/retry-after.ts';
import { redactor } from '../secrets/redact.ts';
import { filledHeaders } from '../secrets/secret-headers.ts';
import type { Secrets } from '../secrets/secret-store.ts';
import { statusFailure } from './error-response.ts';

/** The dependencies of a client for an operator-configured service. */
export interface ServiceParts {
  readonly http: HttpClient;
  readonly secrets: Secrets;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
}

export interface Endpoint {
  readonly url: string;
  readonly secret?: string;
  readonly privateAddresses?: boolean;
}

export interface PostOptions {
  readonly headers?: Readonly<Record<string, string>>;
  /** The header that carries the secret. Defaults to `Authorization: Bearer`. */
  readonly secretIn?: { readonly name: string; readonly prefix: string };
  readonly body: string;
  readonly timeoutMs: number;
  readonly maxBytes: number;
  /** Aborts the request. */
  readonly signal?: AbortSignal | undefined;
  /** Receives the response body as it streams in, without redaction. */
  readonly onBody?: ((chunk: Uint8Array) => void) | undefined;
  /** Stops reading the response after a chunk for which it returns true. */
  readonly isLastChunk?: ((chunk: Uint8Array) => boolean) | undefined;
}

/**
 * Resolves a service's host and applies the egress check. Fails with SERVICE_FAILED or
 * SERVICE_REFUSED.
 */
export async function destinationOf(
  service: string,
  url: string,
  { privateAddresses = false }: Pick<Endpoint, 'privateAddresses'>,
  http: Pick<HttpClient, 'resolve'>,
): Promise<Result<Destination>> {
  const grant = { hosts: [new URL(url).host], methods: ['POST'], privateAddresses };
  const checked = await checkEgress(url, grant, http.resolve);
  if (checked.ok) return checked;
  const { code, details } = checked.error;
  const { reason = code } = details as { readonly reason?: string };
  // A service has no grant; the operator configures it in the effects file.
  const explanation = reason.replace('the grant does', 'its entry in the --effects file does');
  const why = code === 'EGRESS_FAILED' ? 'SERVICE_FAILED' : 'SERVICE_REFUSED';
  return failure(why, { service, reason: explanation });
}

const BEARER = { name: 'authorization', prefix: 'Bearer ' } as const;

/**
 * Returns the body of a 2xx response. Fails with SERVICE_FAILED or SERVICE_BUSY (both retryable),
 * SERVICE_REFUSED or SECRET_UNAVAILABLE.
 */
export async function postJson(
  service: string,
  { url, secret, privateAddresses }: Endpoint,
  {
    body,
    headers,
    timeoutMs,
    maxBytes,
    onBody,
    isLastChunk,
    secretIn: { name: header, prefix } = BEARER,
    signal = new AbortController().signal,
  }: PostOptions,
  { http, secrets, clock }: ServiceParts,
): Promise<Result<string>> {
  const refused = (reason: string, mayCost = false) =>
    failure('SERVICE_REFUSED', { service, reason, ...(mayCost ? { mayCost } : {}) });
  const failed = (reason: string, mayCost = false) =>
    failure('SERVICE_FAILED', { service, reason, ...(mayCost ? { mayCost } : {}) });
  if (!URL.canParse(url)) return refused('its URL is not valid');
  const destination = await destinationOf(service, url, { privateAddresses }, http);
  if (!destination.ok) return destination;
  const found = secret === undefined ? undefined : secrets.find(secret);
  if (found?.ok === false) return found;
  // A secret that lists hosts is restricted to them. One that lists none may go to any endpoint
  // that the operator names it for.
  const isBound = secret !== undefined && (found?.value.hosts.length ?? 0) > 0;
  const named = isBound ? { [header]: { secret, prefix } } : undefined;
  const filled = filledHeaders(named ?? {}, destination.value, secrets);
  if (!filled.ok) return filled;
  const own = found && !isBound ? { [header]: `${prefix}${found.value.value}` } : filled.value;
  const { url: target, ...where } = destination.value;
  const reply = await http.send({
    ...where,
    secure: target.protocol === 'https:',
    hostHeader: target.host,
    path: `${target.pathname}${target.search}`,
    method: 'POST',
    headers: {
      'content-type': 'application/json',
      accept: 'application/json',
      ...headers,
      ...own,
    },
    body,
    timeoutMs,
    maxBytes,
    onBody,
    isLastChunk,
    signal,
  });
  if (reply.kind === 'timeout') return failed(`no response within ${timeoutMs} ms`, true);
  const redact = redactor(secrets.values());
  if (reply.kind === 'too-large')
    return refused(`its response is larger than ${maxBytes} bytes`, true);
  if (reply.kind === 'failed') return failed(redact(reply.reason), !reply.isUnsent);
  if (reply.kind === 'refused') return { ok: false, error: reply.error };
  if (reply.status >= 200 && reply.status < 300) return success(redact(reply.body));
  const delayMs = retryAfterMs(reply.headers, clock.wallMs());
  return statusFailure(service, { status: reply.status, body: redact(reply.body), delayMs });
}

/** A sliding-window rate limit on calls per minute. */
export class RateLimiter {
  readonly #atMs: number[] = [];
  readonly #perMinute: number;

  constructor(perMinute: number = LIMITS.serviceCallsPerMinute) {
    this.#perMinute = perMinute;
  }

  /** Counts a call. Fails with SERVICE_BUSY. */
  admit(service: string, nowMs: number): Result<void> {
    while ((this.#atMs[0] ?? nowMs) <= nowMs - MINUTE_MS) this.#atMs.shift();
    if (this.#atMs.length >= this.#perMinute) {
      // The delay lasts until the whole window is free, because other callers would compete for a
      // single free slot.
      const retryAfterMs = Math.ceil((this.#atMs.at(-1) ?? nowMs) + MINUTE_MS - nowMs);
      return failure('SERVICE_BUSY', { service, limit: this.#perMinute, retryAfterMs });
    }
    this.#atMs.push(nowMs);
    return success(undefined);
  }

  /** Refunds the last admitted call, which was never delivered. */
  refund(): void {
    this.#atMs.pop();
  }
}

const MINUTE_MS = 60_000;
