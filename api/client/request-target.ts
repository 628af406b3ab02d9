/** Decides where a request goes, so that it reaches the same resource through a proxy. */
import { ID_IN_QUERY, type ProblemFields } from './protocol.ts';

/** Proxies decode or refuse these escapes in a path: those of `/`, `\`, `%`, `;`, `?` and `#`. */
const FRAGILE_SEGMENT = /[^/]*%(?:2F|5C|25|3B|3F|23)[^/]*/;
const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);

/** Moves an ID that a proxy could change from the path to the query, which proxies pass on as it is. */
export function withIdInQuery(target: string): string {
  const [path = '', query] = target.split('?');
  const [id] = FRAGILE_SEGMENT.exec(path) ?? [];
  if (id === undefined) return target;
  return `${path.replace(FRAGILE_SEGMENT, ID_IN_QUERY)}?id=${id}${query ? `&${query}` : ''}`;
}

/** Nodes up to release 454d930a refuse an ID in the query, before they act on the request. */
export const refusesIdInQuery = ({
  code,
  detail,
}: Pick<ProblemFields, 'code' | 'detail'>): boolean =>
  code === 'ARGUMENT_INVALID' && /\bquery\/id\b/.test(detail);

/**
 * Returns the base URL at which to repeat a redirected request, with its method and its credential.
 * That is safe only for the same request at the same origin, or over HTTPS on the same host.
 */
export function redirectedBase(
  base: string,
  path: string,
  status: number,
  location: string | null | undefined,
): string | undefined {
  const sent = `${base}${path}`;
  if (!REDIRECTS.has(status) || !location || !isUrl(location, sent)) return undefined;
  const [from, to] = [new URL(sent), new URL(location, sent)];
  const isUpgrade = from.protocol === 'http:' && to.protocol === 'https:';
  if (to.origin !== from.origin && !(isUpgrade && to.hostname === from.hostname)) return undefined;
  const { pathname } = new URL(path, from);
  if (!to.pathname.endsWith(pathname)) return undefined;
  return `${to.origin}${to.pathname.slice(0, -pathname.length)}`;
}

/** The most redirects of one request. */
export const REDIRECTS_MAX = 3;

/** Older browsers lack `URL.canParse`. */
export function isUrl(text: string, base?: string): boolean {
  try {
    return Boolean(new URL(text, base));
  } catch {
    return false;
  }
}
