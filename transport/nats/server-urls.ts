/** The `nats` setting names one server, or several of one NATS cluster separated by commas. */

/** Splits the setting into URLs. A password may contain a comma, so there a scheme must follow. */
export const serverUrlsOf = (urls: string): readonly string[] =>
  urls.split(urls.includes('@') ? /,(?=\s*\w+:\/\/)/ : ',').map((url) => url.trim());

/** Strips the credentials from a URL or a list of URLs, for logs, errors and status output. */
export function withoutPassword(urls: string): string {
  const parsed = serverUrlsOf(urls).map((url) => URL.parse(url));
  if (parsed.includes(null)) return 'the NATS URL';
  return parsed.map((url) => `${url?.protocol}//${url?.host}`).join(',');
}
