/**
 * Signs a request with AWS Signature Version 4. An SDK signs with a placeholder as its access key, and
 * the node replaces that signature, for the region, service and headers that the SDK chose.
 */
import { hash } from 'node:crypto';
import { type Result, success } from '../../contracts/index.ts';
import type { Destination } from '../egress/egress.ts';
import { awsCredentialsIn } from './secret.ts';
import { AWS_AUTHORIZATION, secretFor, unusable } from './secret-headers.ts';
import type { Secrets } from './secret-store.ts';

const BODY_HASH = 'x-amz-content-sha256';
const SHA256 = /^[0-9a-f]{64}$/;

export interface UnsignedRequest {
  readonly method: string;
  /** The names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array | undefined;
  readonly nowMs: number | undefined;
}

/** Returns the headers, with a new signature if they ask for one. Fails with SECRET_UNAVAILABLE. */
export async function signedForAws(
  { method, headers, body, nowMs }: UnsignedRequest,
  destination: Destination,
  secrets: Secrets | undefined,
): Promise<Result<Readonly<Record<string, string>>>> {
  const { authorization = '', 'x-amz-security-token': _, ...given } = headers;
  const [, name, region, service, listed = ''] = AWS_AUTHORIZATION.exec(authorization) ?? [];
  if (name === undefined) return success(headers);
  const value = secretFor(name, destination, secrets);
  if (!value.ok) return value;
  const credentials = awsCredentialsIn(value.value);
  if (!credentials)
    return unusable(name, 'to sign AWS requests, its value must be aws:KEY_ID:SECRET_KEY[:TOKEN]');
  // The SDK has hashed the body before a secret was inserted into it.
  const isHashed = body !== undefined && SHA256.test(given[BODY_HASH] ?? '');
  const others = isHashed ? { ...given, [BODY_HASH]: hash('sha256', body) } : given;
  const names = listed.split(';');
  const { AwsV4Signer } = await import('aws4fetch');
  const signed = await new AwsV4Signer({
    ...credentials,
    method,
    region,
    service,
    url: destination.url.href,
    headers: Object.entries(others).filter(([header]) => names.includes(header)),
    allHeaders: true,
    body: body as string | undefined,
    // The SDK's date is stale after a wait for an approval or a restart.
    datetime: nowMs ? new Date(nowMs).toISOString().replace(/[:-]|\.\d+/g, '') : undefined,
  }).sign();
  return success({ ...others, ...Object.fromEntries(signed.headers) });
}
