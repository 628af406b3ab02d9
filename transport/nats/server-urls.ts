/** The `nats` setting names one server, or several of one NATS cluster separated by commas. */

/** Splits the setting into URLs. A password may contain a comma, so there a scheme must follow. */
export const serverUrlsOf = (urls: string): readonly string[] =>
  urls.split(urls.includes('@') ? /,(?=\s*\w+:\/\/)/ : ',').map((url) => url.trim());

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
