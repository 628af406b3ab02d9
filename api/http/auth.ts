/**
 * Authentication and authorisation for the HTTP API: host and origin checks, API keys, and the
 * policy check.
 */
import { X509Certificate } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { failure, type Result, type SkeinError, success } from '../../contracts/index.ts';
import type { ControlClient } from '../control/client.ts';
import type { ApiKeys, Caller } from './api-keys.ts';

/** The server settings that authentication depends on. */
export interface AuthSettings {
  readonly keys: Pick<ApiKeys, 'callerOf'>;
  readonly host: string;
  readonly names?: readonly string[];
  readonly tls?: { readonly cert: string } | undefined;
}

export const LOOPBACK: ReadonlySet<string> = new Set(['127.0.0.1', 'localhost', '::1']);

/** Rejects an unknown `Host` or `Origin`, which prevents DNS rebinding and cross-site requests. */
export function checkHostAndOrigin(
  { host = '', origin }: IncomingMessage['headers'],
  { host: own, names = [], tls }: AuthSettings,
): SkeinError | undefined {
  const known = (name: string | undefined): boolean =>
    name !== undefined &&
    (LOOPBACK.has(name) || name === own || names.includes(name) || isInCertificate(tls, name));
  const nameIn = (url: string) => URL.parse(url)?.hostname.replace(/^\[|\]$/g, '');
  if (!known(nameIn(`http://${host}`)))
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

/** Authenticates a request by its bearer token. Fails with API_KEY_REFUSED. */
export function authenticate(
  { authorization = '' }: IncomingMessage['headers'],
  { keys }: AuthSettings,
): Result<Caller> {
  const [, key] = /^Bearer +(\S+)$/i.exec(authorization) ?? [];
  const caller = key === undefined ? undefined : keys.callerOf(key);
  if (caller) return success(caller);
  const reason =
    key === undefined
      ? 'the Authorization header has no bearer token'
      : 'the key is unknown, expired or revoked';
  return failure('API_KEY_REFUSED', { reason });
}

/**
 * Checks a change against the node's policy and records it in the audit log. Fails with
 * POLICY_DENIED.
 */
export const permit = (
  {
    node,
    caller: { id, name, role, tenant },
  }: { readonly node: ControlClient; readonly caller: Caller },
  operation: string,
  on: string,
): Promise<Result<unknown>> =>
  node.post('/v1/queries', {
    kind: 'permit',
    operation,
    on,
    by: name,
    key: id,
    role,
    tenant,
  });
