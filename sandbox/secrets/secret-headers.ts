/**
 * Inserts named secrets into a skill's request headers, only for a destination that passed the
 * egress check. A header names a secret as `{ secret }`, or by the placeholder `{{secret.NAME}}` in its text.
 */
import {
  type CapabilityGrants,
  type Failure,
  failure,
  type Result,
  success,
} from '../../contracts/index.ts';
import { type Destination, grantedTarget } from '../egress/egress.ts';
import { PLACEHOLDER, refuseMisspelt, refusePlaceholder } from './placeholders.ts';
import { awsCredentialsIn } from './secret.ts';
import type { Secrets } from './secret-store.ts';

export interface SecretValue {
  readonly secret: string;
  /** Text to put before the value, such as `Bearer `. */
  readonly prefix?: string;
}
export type WrittenHeaders = Readonly<Record<string, string | SecretValue>>;

/** A whole value of the query, which is no ordinary text even if no secret has its name. */
const PLACEHOLDER_IN_QUERY = /=(?:\{|%7B){2}secret\.([\w-]{1,64})(?:\}|%7D){2}(?:&|$)/i;
const BASIC = /^basic ([A-Za-z0-9+/]+=*)$/i;
/** Captures the secret, the region, the service and the signed headers. */
export const AWS_AUTHORIZATION = new RegExp(
  `^AWS4-HMAC-SHA256 Credential=${PLACEHOLDER.source}/\\d{8}/([\\w-]+)/([\\w.-]+)/aws4_request, ?SignedHeaders=([^,{]+), ?Signature=\\w+$`,
);

/**
 * With range headers, a service that echoes its input would return the secret in pieces too small
 * to redact.
 */
const RANGE_HEADERS: readonly string[] = ['range', 'if-range', 'request-range'];

/** A header's value, in which text alternates with the names of secrets. */
interface Template {
  readonly parts: readonly string[];
  /** The parts are the credentials of Basic authentication, which are sent in base64. */
  readonly isBasic?: boolean;
}

/** Returns the user and password of Basic authentication, and an empty text for any other value. */
const credentialsIn = (value: string): string =>
  Buffer.from(BASIC.exec(value)?.[1] ?? '', 'base64').toString('latin1');

function templateOf(value: string | SecretValue): Template {
  if (typeof value !== 'string') return { parts: [value.prefix ?? '', value.secret, ''] };
  const credentials = credentialsIn(value);
  const isBasic = PLACEHOLDER.test(credentials);
  return { parts: (isBasic ? credentials : value).split(PLACEHOLDER), isBasic };
}

/** Returns the secrets that a header's value names. */
export const namesIn = (value: string | SecretValue): readonly string[] =>
  templateOf(value).parts.filter((_, at) => at % 2 === 1);

/** Returns the headers in which secrets are inserted. Those of an AWS signature are replaced as a whole. */
function insertedIn(headers: WrittenHeaders): readonly [string, string | SecretValue][] {
  const all = lowerCased(headers);
  const { authorization, 'x-amz-security-token': _, ...others } = all;
  const isSigned = typeof authorization === 'string' && AWS_AUTHORIZATION.test(authorization);
  return Object.entries(isSigned ? others : all);
}

const lowerCased = (headers: WrittenHeaders): WrittenHeaders =>
  Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]));

/** Returns why the secrets named in a request cannot be used, regardless of destination. `inBody` has those of its body. */
export function refuseSecrets(
  url: string,
  headers: WrittenHeaders,
  inBody: readonly string[],
  granted: CapabilityGrants['secret'],
): Failure | undefined {
  const invalid = (reason: string) =>
    failure('HOST_CALL_INVALID', { capability: 'secret', reason });
  const inserted = insertedIn(headers);
  const textParts = (): string =>
    inserted
      .flatMap(([, value]) => templateOf(value).parts.filter((_, at) => at % 2 === 0))
      // OAuth clients percent-encode a password before they encode it in Base64.
      .flatMap((part) => [part, credentialsIn(part)])
      .join('\n');
  const stray =
    refusePlaceholder('the URL', () => url, granted) ??
    refusePlaceholder('an encoded part of a header', textParts, granted) ??
    refuseMisspelt('a header', textParts());
  if (stray) return stray;
  if (PLACEHOLDER_IN_QUERY.test(url))
    return invalid('a secret cannot be sent in a URL, and the query has a placeholder');
  const isRange = inserted.some(([name]) => RANGE_HEADERS.includes(name));
  if (isRange && (inBody.length > 0 || inserted.some(([, value]) => namesIn(value).length > 0)))
    return invalid(
      'a range request cannot use a secret, because a partial response could leak part of it',
    );
  const named = [...Object.values(headers).flatMap(namesIn), ...inBody];
  if (named.length >= SHOWN_MAX) return invalid(`a request can name ${SHOWN_MAX - 1} secrets`);
  const missing = named.find((name) => !granted?.names.includes(name));
  if (missing === undefined) return undefined;
  const reason = `${missing} was not granted, and the tenant has no secret of that name for this code`;
  return failure('CAPABILITY_DENIED', { capability: 'secret', reason });
}

export const unusable = (name: string, reason: string): Failure =>
  failure('SECRET_UNAVAILABLE', { name, reason });

/** Returns the value of a secret, if it may be used for this destination. Fails with SECRET_UNAVAILABLE. */
export function secretFor(
  name: string,
  { url, port }: Destination,
  secrets: Secrets | undefined,
): Result<string> {
  if (!secrets) return unusable(name, 'this node has no secrets');
  const found = secrets.find(name);
  if (!found.ok) return found;
  const target = `${url.hostname}:${port}`;
  if (!found.value.hosts.some((host) => grantedTarget(host, url.protocol) === target))
    return unusable(name, `it may not be sent to ${target}`);
  if (url.protocol !== 'https:' && found.value.plain !== true)
    return unusable(
      name,
      'it may only be sent over https; set `plain: true` on the secret to allow http',
    );
  return success(found.value.value);
}

/**
 * Returns the headers with secrets inserted and names in lower case. Call `refuseSecrets` first.
 * Fails with SECRET_UNAVAILABLE.
 */
export function filledHeaders(
  headers: WrittenHeaders,
  destination: Destination,
  secrets: Secrets | undefined,
): Result<Record<string, string>> {
  const filled = lowerCased(headers) as Record<string, string>;
  for (const [header, value] of insertedIn(headers)) {
    const { parts, isBasic } = templateOf(value);
    let text = '';
    for (const [at, part] of parts.entries()) {
      const piece = at % 2 === 0 ? success(part) : insertable(part, destination, secrets);
      if (!piece.ok) return piece;
      text += piece.value;
    }
    filled[header] = isBasic ? `Basic ${Buffer.from(text, 'latin1').toString('base64')}` : text;
  }
  return success(filled);
}

/** Like `secretFor`, for a value that is sent as it is. */
export const insertable: typeof secretFor = (name, destination, secrets) => {
  const value = secretFor(name, destination, secrets);
  return value.ok && awsCredentialsIn(value.value)
    ? unusable(
        name,
        'AWS credentials only sign requests; pass the placeholder as the access key ID',
      )
    : value;
};

/** A request that names this many secrets is refused regardless of policy. */
const SHOWN_MAX = 65;
/** Lists the secrets that a request names, as input to the policy. The headers have not been validated. */
export function secretsIn(headers: unknown, inBody: readonly string[]): readonly string[] {
  const values = typeof headers === 'object' && headers !== null ? Object.values(headers) : [];
  const inHeaders = values
    .filter((value) => typeof (value?.secret ?? value) === 'string')
    .flatMap(namesIn);
  return [...inHeaders, ...inBody].slice(0, SHOWN_MAX).map((name) => name.slice(0, 64));
}
