/**
 * Inserts named secrets into a skill's request headers, only for a destination that passed the
 * egress check.
 */
import {
  type CapabilityGrants,
  type Failure,
  failure,
  type Result,
  success,
} from '../../contracts/index.ts';
import { type Destination, grantedTarget } from '../egress/egress.ts';
import type { Secrets } from './secret-store.ts';

export interface SecretValue {
  readonly secret: string;
  /** Text to put before the value, such as `Bearer `. */
  readonly prefix?: string;
}
export type WrittenHeaders = Readonly<Record<string, string | SecretValue>>;

/**
 * With range headers, a service that echoes its input would return the secret in pieces too small
 * to redact.
 */
const RANGE_HEADERS: readonly string[] = ['range', 'if-range', 'request-range'];

/** Returns why the secrets named in the headers cannot be used, regardless of destination. */
export function refuseSecrets(
  headers: WrittenHeaders,
  granted: CapabilityGrants['secret'],
): Failure | undefined {
  const named = Object.values(headers).flatMap((value) =>
    typeof value === 'string' ? [] : [value.secret],
  );
  const names = Object.keys(headers).map((name) => name.toLowerCase());
  if (named.length > 0 && names.some((name) => RANGE_HEADERS.includes(name))) {
    const reason =
      'a range request cannot use a secret, because a partial response could leak part of it';
    return failure('HOST_CALL_INVALID', { capability: 'secret', reason });
  }
  const missing = named.find((name) => !granted?.names.includes(name));
  if (missing === undefined) return undefined;
  const reason = `${missing} was not granted`;
  return failure('CAPABILITY_DENIED', { capability: 'secret', reason });
}

/**
 * Returns the headers with secrets inserted and names in lower case. Call `refuseSecrets` first.
 * Fails with SECRET_UNAVAILABLE.
 */
export function filledHeaders(
  headers: WrittenHeaders,
  { url, port }: Destination,
  secrets: Secrets | undefined,
): Result<Record<string, string>> {
  const filled: Record<string, string> = {};
  for (const [header, value] of Object.entries(headers)) {
    if (typeof value === 'string') {
      filled[header.toLowerCase()] = value;
      continue;
    }
    const { secret: name, prefix = '' } = value;
    const refused = (reason: string) => failure('SECRET_UNAVAILABLE', { name, reason });
    if (!secrets) return refused('this node has no secrets');
    const found = secrets.find(name);
    if (!found.ok) return found;
    const target = `${url.hostname}:${port}`;
    if (!found.value.hosts.some((host) => grantedTarget(host, url.protocol) === target)) {
      return refused(`it may not be sent to ${target}`);
    }
    if (url.protocol !== 'https:' && found.value.plain !== true) {
      return refused(
        'it may only be sent over https; set `plain: true` in the secrets file to allow http',
      );
    }
    filled[header.toLowerCase()] = `${prefix}${found.value.value}`;
  }
  return success(filled);
}

/** A request with this many headers is refused regardless of policy. */
const SHOWN_MAX = 65;
/** Lists the secrets that a request names, as input to the policy. */
export const secretsIn = (headers: unknown): readonly string[] =>
  typeof headers !== 'object' || headers === null
    ? []
    : Object.values(headers)
        .flatMap((value) => (typeof value?.secret === 'string' ? [value.secret.slice(0, 64)] : []))
        .slice(0, SHOWN_MAX);
