/**
 * The `http` capability: `ctx.http.request({ url, method, headers, body, timeoutMs, redirect })`
 * returns `{ status, headers, body }`. The node sends the request to the address that passed the
 * egress check. A redirect is returned as it is, together with the next request if the skill wants
 * it followed.
 */
import { hash } from 'node:crypto';
import { failure, isSafeMethod, type Json, LIMITS, type Result } from '../../contracts/index.ts';
import { smaller } from '../../contracts/schemas.ts';
import type { HttpClient, HttpHead } from '../../host/index.ts';
import { isWrappedBase64 } from '../base64.ts';
import { checkEgress, DEFAULT_PORTS, type HttpGrant, refuseUrl } from '../egress/egress.ts';
import { signedForAws } from '../secrets/aws-signature.ts';
import { redactor } from '../secrets/redact.ts';
import { filledBody, namesInBody, refuseStrayPlaceholder } from '../secrets/secret-body.ts';
import { filledHeaders, refuseSecrets, secretsIn } from '../secrets/secret-headers.ts';
import type { HostEffects } from './backends.ts';
import {
  type Capability,
  type CapabilityCall,
  malformed,
  RESOURCE_ID_MAX,
  resourceId,
} from './capability.ts';
import { bodyBytesOf, timeoutMsOf } from './http-limits.ts';
import { bodyOf, type GuestRequest, isGuestRequest } from './http-request.ts';
import { failureOf, headOf, markUnsent, resultOf } from './http-result.ts';
import { jsonRpcResponseDetector } from './json-rpc-stream.ts';

/** The default of `ctx.http`. That of `fetch` is the limit of the grant. */
const TIMEOUT_MS = 10_000;
/** A timeout signal aborts its `fetch` first, unless the code cannot execute, as in a paused run. */
const SIGNAL_LEAD_MS = 1_000;
const HEADER_NAME = /^[!#$%&'*+.^_`|~0-9A-Za-z-]{1,100}$/;
const HEADER_VALUE = /^[\t\u0020-\u007e\u0080-\u00ff]{0,16384}$/;
/** Only the node sets these. Like a browser, `fetch` drops them. */
const CONNECTION_HEADERS =
  /^(host|connection|keep-alive|te|trailer|transfer-encoding|content-length|expect|accept-encoding)$/i;
/** A request without these would mean something else, so they are always refused. */
const ROUTING_HEADERS = /^(upgrade|via|forwarded|x-forwarded-.*|proxy-.*)$/i;

const METHODS = ['GET', 'HEAD'];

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
      ...smaller('timeoutMs', asked.timeoutMs, granted.timeoutMs),
      ...(granted.privateAddresses ? { privateAddresses: true } : {}),
      ...(granted.privateHosts && { privateHosts: granted.privateHosts }),
      ...(granted.tenantSecrets ? { tenantSecrets: true } : {}),
    };
  },
  lacks: 'network access for skills',
  refuse: ({ args: [request], fetch }, grant, { secret }) => {
    if (!isGuestRequest(request)) {
      const fields =
        'url, method?, headers?, body?, encoding?, timeoutMs?, redirect?, failWhenUnwell?, until?, listCookies?';
      return malformed('http', `the argument must be { ${fields} }`);
    }
    const { url, method = 'GET', body, encoding } = request;
    const headers = headersOf(request, fetch !== undefined);
    const problem = headerProblem(headers);
    if (problem) return malformed('http', problem);
    if (!fetch && (request.timeoutMs ?? 0) > LIMITS.fetchMsMax)
      return malformed('http', `timeoutMs must be at most ${LIMITS.fetchMsMax}`);
    const refused = (reason: string) =>
      failure('EGRESS_REFUSED', { url: url.slice(0, 200), reason });
    if (!grant.methods.includes(method))
      return refused(`method ${JSON.stringify(method.slice(0, 20))} is not granted`);
    if (body !== undefined && isSafeMethod(method))
      return malformed('http', `a ${method} request cannot have a body`);
    if (encoding && !isWrappedBase64(body ?? ''))
      return malformed('http', 'the body is not valid base64');
    const maxBytes = bodyBytesOf(grant);
    const content = bodyOf(request);
    if (Buffer.byteLength(content ?? '') > maxBytes)
      return refused(`the body exceeds the granted limit of ${maxBytes} bytes (http.maxBytes)`);
    return (
      refuseUrl(url, grant) ??
      refuseSecrets(url, headers, namesInBody(content, headers), secret) ??
      refuseStrayPlaceholder(content, headers, secret)
    );
  },
  serve: (call, grant, client, { effects }) => serveHttp(call, grant, client, effects),
  forReview: (args) => {
    const { body = '', ...request } = args[0] as GuestRequest;
    if (body.length <= LIMITS.hostCallArgumentBytes) return args;
    return [{ ...request, body: { length: body.length, sha256: hash('sha256', body) } }];
  },
  actionOf: ({ args: [request] }) => {
    const { url: text = '', method = 'GET', headers } = Object(request) as Partial<GuestRequest>;
    const url = typeof text === 'string' && text.length < RESOURCE_ID_MAX ? URL.parse(text) : null;
    const inBody = isGuestRequest(request)
      ? namesInBody(bodyOf(request), request.headers ?? {})
      : [];
    const port = url && (url.port === '' ? (DEFAULT_PORTS[url.protocol] ?? 0) : Number(url.port));
    return {
      /** The scheme's default port is omitted, as it is in grants. */
      resource: { type: 'Host', id: resourceId(url?.host) },
      attributes: {
        method: resourceId(method),
        scheme: url?.protocol.slice(0, -1) ?? '',
        port: port ?? 0,
        path: resourceId(url?.pathname),
        secrets: secretsIn(headers, inBody),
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
  const { url, method = 'GET' } = request;
  const isFetch = call.fetch !== undefined;
  const destination = await checkEgress(url, grant, client.resolve);
  if (!destination.ok) return markUnsent(destination, request);
  const { url: target, ...where } = destination.value;
  const content = filledBody(bodyOf(request), request.headers ?? {}, destination.value, secrets);
  if (!content.ok) return content;
  const body = content.value;
  const filled = filledHeaders(headersOf(request, isFetch), destination.value, secrets);
  if (!filled.ok) return filled;
  const unsigned = { method, headers: filled.value, body, nowMs: clock?.wallMs() };
  const headers = await signedForAws(unsigned, destination.value, secrets);
  if (!headers.ok) return headers;
  const redact = redactor(secrets?.values() ?? []);
  // A skill that sets `traceparent` continues another trace, to which `tracestate` does not belong.
  const traced = 'traceparent' in headers.value ? {} : call.traceHeaders;
  const key = keyFor(method, call.fetch?.key ?? call.idempotencyKey);
  const wantedMs = isFetch
    ? (request.timeoutMs ?? Infinity) + SIGNAL_LEAD_MS
    : (request.timeoutMs ?? TIMEOUT_MS);
  const limits = {
    timeoutMs: Math.min(wantedMs, timeoutMsOf(grant)),
    maxBytes: bodyBytesOf(grant),
  };
  const { live } = call;
  const sent = { request, target, grant, redact, isFetch };
  const onHead = (head: HttpHead): void =>
    live?.open(head, () => headOf(head, sent), secrets?.values() ?? []);
  const reply = await client.send({
    ...where,
    ...limits,
    secure: target.protocol === 'https:',
    hostHeader: target.host,
    path: `${target.pathname}${target.search}`,
    method,
    headers: { ...(isFetch && { accept: '*/*' }), ...traced, ...key, ...headers.value },
    ...(body === undefined ? {} : { body }),
    ...(request.until ? { isLastChunk: jsonRpcResponseDetector() } : {}),
    ...(live && { onHead, onBody: live.take }),
    signal: call.signal,
    tenant: call.tenant,
  });
  live?.close();
  call.onEgress(reply.bytes);
  if (reply.kind === 'answered') return resultOf(reply, { ...sent, nowMs: clock?.wallMs() });
  const isUnsent = 'isUnsent' in reply;
  const isKnown = live?.hasBegun || ((isUnsent || isSafeMethod(method)) && !request.hops);
  if (call.signal.aborted && isKnown)
    return failure('RUN_CANCELLED', { reason: 'the request was aborted' });
  const failed = failureOf(reply, { url: target.href, ...limits }, redact);
  return isUnsent ? markUnsent(failed, request) : failed;
}

const headersOf = ({ headers = {} }: GuestRequest, isFetch: boolean): typeof headers =>
  isFetch
    ? Object.fromEntries(Object.entries(headers).filter(([name]) => !CONNECTION_HEADERS.test(name)))
    : headers;

function headerProblem(headers: NonNullable<GuestRequest['headers']>): string | undefined {
  for (const [name, value] of Object.entries(headers)) {
    if (!HEADER_NAME.test(name)) return 'a header name contains invalid characters';
    const text = typeof value === 'string' ? value : (value.prefix ?? '');
    if (!HEADER_VALUE.test(text)) return `header ${name} contains invalid characters`;
    if (CONNECTION_HEADERS.test(name) || ROUTING_HEADERS.test(name))
      return `header ${name} is set by the node`;
  }
  return undefined;
}

/** Lets a service deduplicate retries of a request (draft-ietf-httpapi-idempotency-key-header). */
const keyFor = (method: string, key: string | undefined): Record<string, string> =>
  key === undefined || isSafeMethod(method) ? {} : { 'idempotency-key': `"${key}"` };

/** Returns the span attributes of an HTTP request that has got a response. */
export function httpSpanAttributes(name: string, result: Result<Json>): Record<string, number> {
  const response = name.startsWith('http.') && result.ok ? result.value : null;
  const status =
    typeof response === 'object' && response && 'status' in response && response.status;
  return typeof status === 'number' ? { 'http.response.status_code': status } : {};
}
