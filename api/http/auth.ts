/** Who comes in by HTTP: by which name, with which key, and how many at once with how much. */
import { X509Certificate } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { failure, type Result, type SkeinError, success } from '../../contracts/index.ts';
import type { ControlClient } from '../control/client.ts';
import type { ApiKeys, Caller } from './api-keys.ts';

/** What the entrance has to know of the server. */
export interface Entrance {
  readonly keys: Pick<ApiKeys, 'callerOf'>;
  readonly host: string;
  readonly names?: readonly string[];
  readonly tls?: { readonly cert: string } | undefined;
}

export const LOOPBACK: ReadonlySet<string> = new Set(['127.0.0.1', 'localhost', '::1']);

/** Pages of others may not ask in the name of whoever looks at them, nor by a name of theirs that leads here. */
export function strangerIn(
  { host = '', origin }: IncomingMessage['headers'],
  { host: own, names = [], tls }: Entrance,
): SkeinError | undefined {
  const known = (name: string | undefined): boolean =>
    name !== undefined &&
    (LOOPBACK.has(name) || name === own || names.includes(name) || isCertified(tls, name));
  const nameIn = (url: string) => URL.parse(url)?.hostname.replace(/^\[|\]$/g, '');
  if (!known(nameIn(`http://${host}`)))
    return failure('STRANGER_REFUSED', { header: 'Host', found: host.slice(0, 100) }).error;
  if (origin !== undefined && !known(nameIn(origin)))
    return failure('STRANGER_REFUSED', { header: 'Origin', found: origin.slice(0, 100) }).error;
  return undefined;
}

/** Whoever asks by a name of the certificate has found whom they meant. */
function isCertified(tls: Entrance['tls'], name: string): boolean {
  if (!tls) return false;
  const certificate = new X509Certificate(tls.cert);
  return (isIP(name) ? certificate.checkIP(name) : certificate.checkHost(name)) !== undefined;
}

/** Failure: API_KEY_REFUSED. */
export function callerIn(
  { authorization = '' }: IncomingMessage['headers'],
  { keys }: Entrance,
): Result<Caller> {
  const [, key] = /^Bearer +(\S+)$/i.exec(authorization) ?? [];
  const caller = key === undefined ? undefined : keys.callerOf(key);
  if (caller) return success(caller);
  const reason = key === undefined ? 'there is none' : 'it opens nothing here, or not any more';
  return failure('API_KEY_REFUSED', { reason });
}

/** Whoever changes something is judged by the policy of the node, and on its audit log. Failure: POLICY_DENIED. */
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
