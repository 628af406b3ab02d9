/**
 * Builds the request that follows a redirect (RFC 9110, section 15.4). The loop runs in the guest's
 * `ctx`, so each hop is a separate host call that is checked, recorded and audited like the first.
 */
import { isUtf8 } from 'node:buffer';
import { failure, type Result, success } from '../../contracts/index.ts';
import { isAmbiguous } from '../egress/egress.ts';
import { namesIn } from '../secrets/secret-headers.ts';
import { type GuestRequest, REDIRECTS_MAX } from './http-request.ts';

/** The request that follows a redirect. */
export interface NextRequest {
  readonly request: Omit<GuestRequest, 'body'>;
  /** Whether the guest must attach the original body, which is not sent back to it. */
  readonly hasBody: boolean;
}

const FOLLOWED: readonly number[] = [301, 302, 303, 307, 308];
/** Credentials for one origin are never forwarded to another. */
const CREDENTIAL_HEADERS = /^(authorization|cookie|cookie2)$/;
const BODY_HEADERS = /^content-/;

/** Returns undefined if there is no redirect to follow. Fails with EGRESS_REFUSED. */
export function nextRequest(
  request: GuestRequest,
  from: URL,
  { status, headers }: { status: number; headers: Readonly<Record<string, string>> },
  hopsMax: number = REDIRECTS_MAX,
): Result<NextRequest | undefined> {
  if (
    request.redirect !== 'follow' ||
    !FOLLOWED.includes(status) ||
    headers.location === undefined
  ) {
    return success(undefined);
  }
  // Node reads a header as Latin-1, but servers write a location in UTF-8.
  const bytes = Buffer.from(headers.location, 'latin1');
  const location = bytes.toString();
  const refused = (reason: string) =>
    failure('EGRESS_REFUSED', { url: location.slice(0, 200), reason });
  const hops = (request.hops ?? 0) + 1;
  if (hops > hopsMax) return refused(`redirect ${hops} exceeds the limit of ${hopsMax}`);
  if (!isUtf8(bytes) || isAmbiguous(location))
    return refused('the redirect location contains characters that must be percent-encoded');
  if (!URL.canParse(location, from.href))
    return refused('the redirect location is not a valid URL');
  const to = new URL(location, from.href);
  if (from.protocol === 'https:' && to.protocol === 'http:') {
    return refused('the redirect downgrades from https to http');
  }
  const { method = 'GET', body, headers: sent = {}, ...rest } = request;
  const becomesGet = status === 303 ? method !== 'HEAD' : status < 303 && method === 'POST';
  const kept = Object.entries(sent).filter(([name, value]) => {
    const lower = name.toLowerCase();
    if (
      to.origin !== from.origin &&
      (CREDENTIAL_HEADERS.test(lower) || namesIn(value).length > 0)
    ) {
      return false;
    }
    return !(becomesGet && BODY_HEADERS.test(lower));
  });
  const next = {
    ...rest,
    url: to.href,
    method: becomesGet ? 'GET' : method,
    headers: Object.fromEntries(kept),
    hops,
  };
  return success({ request: next, hasBody: body !== undefined && !becomesGet });
}

/** Returns the next request, with the body of the `first` if it keeps that. */
export const withBodyOf = (first: unknown, { request, hasBody }: NextRequest): GuestRequest =>
  hasBody ? { ...request, body: (first as GuestRequest).body } : request;

/** Names the last URL of a redirect in a header, because a skill's output schema may allow no further field. */
export function withFinalUrl(
  { 'skein-final-url': _forged, ...headers }: Readonly<Record<string, string>>,
  { url, hops }: GuestRequest,
): Record<string, string> {
  return hops ? { ...headers, 'skein-final-url': url } : headers;
}
