/** The `nats` setting names one server, or several of one NATS cluster separated by commas. */
import { failure, type Result, success } from '../../contracts/index.ts';

/**
 * Splits the setting into URLs, and ignores empty entries. A password may contain a comma, so a
 * comma before an `@` separates only if a scheme follows.
 */
export const serverUrlsOf = (urls: string): readonly string[] =>
  urls
    .split(/,(?=\s*\w+:\/\/)/)
    .flatMap((part) => part.split(/,(?![^@]*@)/))
    .map((url) => url.trim())
    .filter(Boolean);

/** Fails with ARGUMENT_INVALID. It never quotes an entry, where a password may be out of place. */
export function checkServerUrls(urls: string): Result<void> {
  const entries = serverUrlsOf(withoutUserInfo(urls));
  const at = entries.findIndex((url) => !isServerUrl(url));
  if (entries.length > 0 && at < 0) return success(undefined);
  const position = entries.length > 1 ? ` in entry ${at + 1} of ${entries.length}` : '';
  return failure('ARGUMENT_INVALID', {
    argument: '--nats',
    found: at < 0 ? 'no URL' : `an invalid URL${position} (not shown)`,
    expected:
      'nats://HOST:PORT or tls://HOST:PORT with a port from 1 to 65535, or several separated by commas, in the flag or in SKEIN_NATS_URL',
  });
}

/** Like the client, it accepts a missing scheme or port, and an IPv6 address without brackets. */
function isServerUrl(url: string): boolean {
  if (/^wss?:\/\//i.test(url)) return false;
  const address = url.replace(/^\w+:\/\//, '');
  const parsed = URL.parse(`http://${address}`) ?? URL.parse(`http://[${address}]`);
  return parsed !== null && parsed.port !== '0';
}

/** Extends to the last `@`, because a URL parser ends at a `/`, `?` or `#` in a generated password. */
const USER_INFO = /^(\w+:\/\/)?(.*)@/s;

/** Removes the credentials from a URL or a list of URLs, and keeps the rest as it was written. */
export const withoutUserInfo = (urls: string): string =>
  serverUrlsOf(urls)
    .map((url) => url.replace(USER_INFO, '$1'))
    .join(',');

/** Returns the first credentials in a list of URLs. A token is a user without a password. */
export function userInfoOf(urls: string): { user: string; password: string } | undefined {
  const found = serverUrlsOf(urls)
    .map((url) => USER_INFO.exec(url)?.[2])
    .find(Boolean);
  const [user = '', ...password] = found?.split(':') ?? [];
  return user ? { user: decoded(user), password: decoded(password.join(':')) } : undefined;
}

/** A text that is not valid percent-encoding is meant literally. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Strips the credentials from a URL or a list of URLs, for logs, errors and status output. */
export function withoutPassword(urls: string): string {
  const parsed = serverUrlsOf(withoutUserInfo(urls)).map((url) =>
    URL.parse(url.includes('://') ? url : `nats://${url}`),
  );
  if (parsed.includes(null)) return 'the NATS URL';
  return parsed.map((url) => `${url?.protocol}//${url?.host}`).join(',');
}
