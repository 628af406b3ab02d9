/**
 * The `http` capability: `ctx.http.request({ url, method, headers, body, timeoutMs, redirect })`
 * returns `{ status, headers, body }`. The node sends the request to the address that passed the
 * egress check. A redirect is returned as it is, together with the next request if the skill wants
 * it followed.
 */
import { failure, type Json, LIMITS, type Result, success } from '../../contracts/index.ts';
import { smaller } from '../../contracts/schemas.ts';
import type { HttpClient } from '../../host/index.ts';
import { isWrappedBase64 } from '../base64.ts';
import { checkEgress, DEFAULT_PORTS, type HttpGrant, refuseUrl } from '../egress/egress.ts';
import { isRetryableStatus, retryAfterMs } from '../egress/retry-after.ts';
import { redactor } from '../secrets/redact.ts';
import { filledHeaders, refuseSecrets, secretsIn } from '../secrets/secret-headers.ts';
import type { HostEffects } from './backends.ts';
import {
  type Capability,
  type CapabilityCall,
  malformed,
  RESOURCE_ID_MAX,
  resourceId,
} from './capability.ts';
import { bodyOf, type GuestRequest, isGuestRequest } from './http-request.ts';
import { guestCookies, guestResponse } from './http-response.ts';
import { jsonRpcResponseDetector } from './json-rpc-stream.ts';
import { nextRequest, withFinalUrl } from './redirects.ts';

const TIMEOUT_MS = 10_000;
const HEADER_NAME = /^[!#$%&'*+.^_`|~0-9A-Za-z-]{1,100}$/;
const HEADER_VALUE = /^[\t\u0020-\u007e\u00a0-\u00ff]{0,4096}$/;
/** Only the node may set headers that control routing, message length or the connection. */
const NODE_HEADERS =
  /^(host|connection|keep-alive|te|trailer|transfer-encoding|upgrade|content-length|expect|accept-encoding|via|forwarded|x-forwarded-.*|proxy-.*)$/;

const METHODS = ['GET', 'HEAD'];
/** The response is JSON-escaped inside a frame, which can double its size. */
const ANSWER_BYTES = LIMITS.hostCallResultBytes / 2;

export const http: Capability<'http'> = {
  effective: (asked, granted) => {
    if (!asked || !granted) return undefined;
    const methods: readonly string[] = asked.methods ?? METHODS;
    // A manifest that requests `*` gets the granted hosts. A grant has no wildcard.
    const hosts = asked.hosts.includes('*') ? granted.hosts : asked.hosts;
    return {
      hosts: hosts.filter((host) => granted.hosts.includes(host)),
      methods: methods.filter((method) => granted.methods.includes(method)),
      ...smaller('maxBytes', asked.maxBytes, granted.maxBytes),
      ...(granted.privateAddresses ? { privateAddresses: true } : {}),
    };
  },
  lacks: 'network access for skills',
  refuse: ({ args: [request] }, grant, { secret }) => {
    if (!isGuestRequest(request)) {
      const fields =
        'url, method?, headers?, body?, encoding?, timeoutMs?, redirect?, failWhenUnwell?, until?, listCookies?';
      return malformed('http', `the argument must be { ${fields} }`);
    }
    const { url, method = 'GET', headers = {}, body, encoding } = request;
    const problem = headerProblem(headers);
    if (problem) return malformed('http', problem);
    const refused = (reason: string) =>
      failure('EGRESS_REFUSED', { url: url.slice(0, 200), reason });
    if (!grant.methods.includes(method))
      return refused(`method ${JSON.stringify(method.slice(0, 20))} is not granted`);
    if (body !== undefined && METHODS.includes(method))
      return malformed('http', `a ${method} request cannot have a body`);
    if (encoding && !isWrappedBase64(body ?? ''))
      return malformed('http', 'the body is not valid base64');
    const { maxBytes = LIMITS.hostCallArgumentBytes } = grant;
    if (Buffer.byteLength(bodyOf(request) ?? '') > maxBytes)
      return refused(`the body exceeds the granted limit of ${maxBytes} bytes`);
    return refuseUrl(url, grant) ?? refuseSecrets(headers, secret);
  },
  serve: (call, grant, client, { effects }) => serveHttp(call, grant, client, effects),
  actionOf: ({ args: [request] }) => {
    const { url: text = '', method = 'GET', headers } = Object(request) as Partial<GuestRequest>;
    const url = typeof text === 'string' && text.length < RESOURCE_ID_MAX ? URL.parse(text) : null;
    const port = url && (url.port === '' ? (DEFAULT_PORTS[url.protocol] ?? 0) : Number(url.port));
    return {
      /** The scheme's default port is omitted, as it is in grants. */
      resource: { type: 'Host', id: resourceId(url?.host) },
      attributes: {
        method: resourceId(method),
        scheme: url?.protocol.slice(0, -1) ?? '',
        port: port ?? 0,
        path: resourceId(url?.pathname),
        secrets: secretsIn(headers),
      },
    };
  },
};

async function serveHttp(
  call: CapabilityCall,
  grant: HttpGrant,
  client: HttpClient,
  { secret: secrets, clock }: HostEffects,
): Promise<Result<Json>> {
  const request = call.args[0] as GuestRequest;
  const { url, method = 'GET', timeoutMs = TIMEOUT_MS } = request;
  const destination = await checkEgress(url, grant, client.resolve);
  if (!destination.ok) return destination;
  const { url: target, ...where } = destination.value;
  const headers = filledHeaders(request.headers ?? {}, destination.value, secrets);
  if (!headers.ok) return headers;
  const redact = redactor(secrets?.values() ?? []);
  const answerBytesMax = Math.min(grant.maxBytes ?? ANSWER_BYTES, ANSWER_BYTES);
  // A skill that sets `traceparent` continues another trace, to which `tracestate` does not belong.
  const traced = 'traceparent' in headers.value ? {} : call.traceHeaders;
  const body = bodyOf(request);
  const reply = await client.send({
    ...where,
    secure: target.protocol === 'https:',
    hostHeader: target.host,
    path: `${target.pathname}${target.search}`,
    method,
    headers: { ...traced, ...keyFor(method, call.idempotencyKey), ...headers.value },
    ...(body === undefined ? {} : { body }),
    timeoutMs,
    ...(request.until ? { isLastChunk: jsonRpcResponseDetector() } : {}),
    maxBytes: answerBytesMax,
    signal: call.signal,
  });
  call.onEgress(reply.bytes);
  switch (reply.kind) {
    case 'refused':
      return { ok: false, error: reply.error };
    case 'timeout':
      return failure('EGRESS_TIMEOUT', { url: target.href, timeoutMs });
    case 'too-large': {
      const url = target.href.slice(0, 200);
      return failure('EGRESS_TOO_LARGE', { url, maxBytes: answerBytesMax });
    }
    case 'failed':
      return failure('EGRESS_FAILED', { url: target.href, reason: redact(reply.reason) });
    case 'answered': {
      const response = guestResponse(reply, redact);
      const { status, headers } = response;
      const delayMs = retryAfterMs(headers, clock?.wallMs());
      // For most APIs a conflict is a result that the skill handles, unless the server asks for a retry.
      const isTemporary = status === 409 ? delayMs !== undefined : isRetryableStatus(status);
      if (request.failWhenUnwell && isTemporary) {
        const retryAfter = delayMs === undefined ? {} : { retryAfterMs: delayMs };
        return failure('HTTP_STATUS', { url: target.href, status, ...retryAfter });
      }
      const next = nextRequest(request, target, { status, headers });
      if (!next.ok) return next;
      const cookies = request.listCookies && { cookies: guestCookies(reply, redact) };
      return success({
        ...response,
        headers: withFinalUrl(headers, request),
        ...cookies,
        ...(next.value ? { next: { ...next.value } } : {}),
      });
    }
  }
}

function headerProblem(headers: NonNullable<GuestRequest['headers']>): string | undefined {
  for (const [name, value] of Object.entries(headers)) {
    if (!HEADER_NAME.test(name)) return 'a header name contains invalid characters';
    const text = typeof value === 'string' ? value : (value.prefix ?? '');
    if (!HEADER_VALUE.test(text)) return `header ${name} contains invalid characters`;
    if (NODE_HEADERS.test(name.toLowerCase())) return `header ${name} is set by the node`;
  }
  return undefined;
}

/** Safe methods (RFC 9110) change nothing, so they need no idempotency key. */
const SAFE_METHODS: readonly string[] = ['GET', 'HEAD'];

/** Lets a service deduplicate retries of a request (draft-ietf-httpapi-idempotency-key-header). */
const keyFor = (method: string, key: string | undefined): Record<string, string> =>
  key === undefined || SAFE_METHODS.includes(method) ? {} : { 'idempotency-key': `"${key}"` };
