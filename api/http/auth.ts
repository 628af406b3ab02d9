/**
 * Authentication and authorisation for the HTTP API: host and origin checks, API keys, actor
 * tokens, and the policy check.
 */
import { X509Certificate } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { ActorMessage } from '../../actors/index.ts';
import {
  type CorrelationId,
  type Failure,
  failure,
  type Result,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import { WEBSOCKET_PROTOCOL } from '../client/protocol.ts';
import type { ControlClient } from '../control/client.ts';
import { ACTOR_CALLS_PATH, isUnknownRoute } from '../control/protocol.ts';
import { type ActorTokens, isActorToken } from './actor-tokens.ts';
import type { ApiKeys, Caller } from './api-keys.ts';
import { LOOPBACK } from './listen-address.ts';
import { isSessionToken } from './login/session-cache.ts';

/** The server settings that authentication depends on. */
export interface AuthSettings {
  readonly keys: Pick<ApiKeys, 'callerOf'> & {
    /** Prepares `callerOf` for a key that only the node knows. */
    readonly loadKey?: (key?: string) => Promise<Result<unknown> | undefined>;
  };
  readonly host: string;
  readonly names?: readonly string[];
  readonly tls?: { readonly cert: string } | undefined;
  readonly behindProxy?: boolean;
}

/** Learns the result of authenticating a request, and returns the one that counts, possibly after a delay. */
export type WatchCredential = (
  request: Pick<IncomingMessage, 'headers'> & Partial<Pick<IncomingMessage, 'socket'>>,
  caller: Result<Caller>,
) => Result<Caller> | Promise<Result<Caller>>;

const nameIn = (url: string): string | undefined =>
  URL.parse(url)?.hostname.replace(/^\[|\]$/g, '');

/** Nearly every request has the same `Host` as the one before it. */
let lastHost: { readonly header?: string; readonly name?: string | undefined } = {};

/** Rejects an unknown `Host` or `Origin`, which prevents DNS rebinding and cross-site requests. */
export function checkHostAndOrigin(
  { host = '', origin }: IncomingMessage['headers'],
  { host: own, names = [], tls, behindProxy }: AuthSettings,
): SkeinError | undefined {
  const known = (name: string | undefined): boolean =>
    name !== undefined &&
    (LOOPBACK.has(name) || name === own || names.includes(name) || isInCertificate(tls, name));
  if (host !== lastHost.header) lastHost = { header: host, name: nameIn(`http://${host}`) };
  const hostName = lastHost.name;
  // Proxies and probes address a node by its IP address, which DNS rebinding cannot produce.
  const isByAddress = behindProxy === true && isIP(hostName ?? '') !== 0;
  if (!isByAddress && !known(hostName))
    return failure('STRANGER_REFUSED', { header: 'Host', found: host.slice(0, 100) }).error;
  if (origin !== undefined && !known(nameIn(origin)))
    return failure('STRANGER_REFUSED', { header: 'Origin', found: origin.slice(0, 100) }).error;
  return undefined;
}

/** The names in the server's certificate are accepted too. */
function isInCertificate(tls: AuthSettings['tls'], name: string): boolean {
  if (!tls) return false;
  const certificate = new X509Certificate(tls.cert);
  return (isIP(name) ? certificate.checkIP(name) : certificate.checkHost(name)) !== undefined;
}

/** Returns the bearer token of a request, or the credential that a WebSocket offers as a subprotocol. */
export function bearerOf(headers: IncomingMessage['headers']): string | undefined {
  const [, bearer] = /^Bearer +(\S+)$/i.exec(headers.authorization ?? '') ?? [];
  if (bearer !== undefined) return bearer;
  const offers = headers['sec-websocket-protocol']?.split(/\s*,\s*/);
  return offers?.find((offer) => offer !== WEBSOCKET_PROTOCOL);
}

/** An EventSource cannot set headers, so its token is in the URL. */
function tokenInUrl({ url = '' }: Pick<IncomingMessage, 'url'>): string | undefined {
  return new URLSearchParams(/\?.*/.exec(url)?.[0]).get('token') ?? undefined;
}

export const hasActorToken = (request: IncomingMessage): boolean =>
  isActorToken(bearerOf(request.headers) ?? tokenInUrl(request));

/**
 * Authenticates a request by its API key or actor token. Fails with API_KEY_REFUSED, or as
 * `ActorTokens.callerOf` does.
 */
export async function identify(
  request: Pick<IncomingMessage, 'url' | 'headers'>,
  settings: AuthSettings,
  tokens: ActorTokens,
): Promise<Result<Caller>> {
  const bearer = bearerOf(request.headers);
  const token = bearer ?? tokenInUrl(request);
  if (!isActorToken(token))
    return (await loadKey(request.headers, settings)) ?? authenticate(request.headers, settings);
  const caller = await tokens.callerOf(token);
  if (!caller.ok || bearer !== undefined || caller.value.scope?.methods?.length === 0)
    return caller;
  const reason = 'proxies log URLs, so a token in the URL must be created with `methods: []`';
  return failure('TOKEN_INVALID', { reason });
}

/** Must precede the first `authenticate` or `holderOfKey` of a request. Fails if the node is needed and unavailable. */
export async function loadKey(
  headers: IncomingMessage['headers'],
  { keys }: AuthSettings,
): Promise<Failure | undefined> {
  const loaded = await keys.loadKey?.(bearerOf(headers));
  return loaded?.ok === false ? loaded : undefined;
}

/**
 * Authenticates a request by its API key. Fails with API_KEY_REFUSED, or with ROLE_MISSING for the
 * key of a worker, which no route of the API may see.
 */
export function authenticate(
  headers: IncomingMessage['headers'],
  settings: AuthSettings,
): Result<Caller> {
  const caller = holderOfKey(headers, settings);
  return caller.ok && caller.value.role === 'worker'
    ? failure('ROLE_MISSING', { role: 'reader', has: 'worker' })
    : caller;
}

/** Returns the holder of a request's API key, whatever its role. Fails with API_KEY_REFUSED. */
export function holderOfKey(
  headers: IncomingMessage['headers'],
  { keys }: AuthSettings,
): Result<Caller> {
  const key = bearerOf(headers);
  const caller = key === undefined ? undefined : keys.callerOf(key);
  if (caller) return success(caller);
  if (key === undefined)
    return failure('API_KEY_REFUSED', { reason: 'the Authorization header has no bearer token' });
  const reason = isSessionToken(key)
    ? 'the session has expired or was revoked; log in again'
    : 'the key is unknown, expired or revoked';
  return failure('API_KEY_REFUSED', { reason });
}

interface Asker {
  readonly node: ControlClient;
  readonly caller: Caller;
}

/** The longest target that the audit log records. */
const TARGET_LENGTH_MAX = 600;

export const apiCallOf = ({ id, name, role, tenant }: Caller, operation: string, on: string) => ({
  operation,
  on,
  by: name,
  key: id,
  role,
  tenant,
});

/** Names the key under whose policy a job acts on each run. */
export function jobCallerOf(
  caller: Caller,
): Omit<ReturnType<typeof apiCallOf>, 'operation' | 'on'> {
  const { operation: _, on: __, ...key } = apiCallOf(caller, '', '');
  return key;
}

/**
 * Checks a change against the node's policy and records it in the audit log. Fails with
 * POLICY_DENIED.
 */
export const permit = (
  { node, caller }: Asker,
  operation: string,
  on: string,
): Promise<Result<unknown>> =>
  node.postFrequent('/v1/queries', { kind: 'permit', ...apiCallOf(caller, operation, on) });

/** Checks a message to an actor like `permit` and sends it, in one request to the node. */
export async function askPermitted(
  asker: Asker,
  operation: string,
  message: ActorMessage,
  correlationId?: CorrelationId,
): Promise<Result<unknown>> {
  const { node, caller } = asker;
  const on = `${message.skill}/${message.key}`.slice(0, TARGET_LENGTH_MAX);
  const call = apiCallOf(caller, operation, on);
  const reply = await node.postFrequent(ACTOR_CALLS_PATH, { call, message, correlationId });
  if (reply.ok || !isUnknownRoute(reply.error)) return reply;
  // The node is of an earlier release.
  const permitted = await permit(asker, operation, on);
  return permitted.ok ? node.postFrequent('/v1/actors', message) : permitted;
}
