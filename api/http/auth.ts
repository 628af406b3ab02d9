/** Who comes in by HTTP: by which name, with which key, and how many at once with how much. */
import { X509Certificate } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { isIP } from 'node:net';
import {
  type Failure,
  failure,
  type Result,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import type { ControlClient } from '../control/client.ts';
import type { BodyBound } from '../control/socket.ts';
import type { ApiKeys, Caller } from './api-keys.ts';

/** What the entrance has to know of the server. */
export interface Entrance {
  readonly keys: Pick<ApiKeys, 'callerOf'>;
  readonly host: string;
  readonly names?: readonly string[];
  readonly tls?: { readonly cert: string };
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

/** Of one tenant, those that listen or wait among them. */
const REQUESTS_MAX = 1_000;
/** Of all requests that are not answered yet. */
const BODIES_BYTES = 128 * 1024 * 1024;

/** Keeps one tenant from taking all the room, and all of them from taking all the memory. */
export class Crowd {
  readonly #open = new Map<string, number>();
  /** Of bodies, by tenant. */
  readonly #bytes = new Map<string, number>();

  /** Counts a request until it is answered. Failure: QUOTA_EXCEEDED. */
  enter({ tenant }: Pick<Caller, 'tenant'>, response: ServerResponse): Failure | undefined {
    const open = this.#open.get(tenant) ?? 0;
    if (open >= REQUESTS_MAX)
      return failure('QUOTA_EXCEEDED', { tenant, quota: 'requests at once', limit: REQUESTS_MAX });
    this.#open.set(tenant, open + 1);
    response.once('close', () => {
      const left = (this.#open.get(tenant) ?? 1) - 1;
      if (left === 0) this.#open.delete(tenant);
      else this.#open.set(tenant, left);
    });
    return undefined;
  }

  /** How much of a body may come. Failure: OVERLOADED, when all together, or those of this tenant, are too large. */
  bound(
    { tenant }: Pick<Caller, 'tenant'>,
    response: ServerResponse,
    mostBytes: number,
  ): BodyBound {
    let taken = 0;
    const add = (bytes: number): void => {
      taken += bytes;
      const own = (this.#bytes.get(tenant) ?? 0) + bytes;
      if (own === 0) this.#bytes.delete(tenant);
      else this.#bytes.set(tenant, own);
    };
    response.once('close', () => add(-taken));
    const take = (bytes: number): Failure | undefined => {
      add(bytes);
      const all = [...this.#bytes.values()].reduce((sum, each) => sum + each, 0);
      const own = this.#bytes.get(tenant) ?? 0;
      if (all <= BODIES_BYTES && own <= BODIES_BYTES / 2) return undefined;
      return failure('OVERLOADED', { reason: 'requests that are open are too large together' });
    };
    return { mostBytes, take };
  }
}

/** Values in one request: more hold up whoever looks at them. */
const VALUES_MAX = 200_000;
/** Lists in lists: whoever looks at them calls himself for each. */
const DEPTH_MAX = 200;

/** Failure: ARGUMENT_INVALID. */
export function refuseMany(body: unknown): Failure | undefined {
  const refused = (found: string, expected: string) =>
    failure('ARGUMENT_INVALID', { argument: 'body', found, expected });
  // Level by level.
  for (let level = [body], seen = 0, depth = 0; level.length > 0; depth++) {
    seen += level.length;
    if (seen > VALUES_MAX)
      return refused(`more than ${VALUES_MAX} values`, 'fewer: much data goes as text');
    if (depth > DEPTH_MAX) return refused(`more than ${DEPTH_MAX} levels`, 'fewer');
    level = level.flatMap((each) => (typeof each === 'object' && each ? Object.values(each) : []));
  }
  return undefined;
}
