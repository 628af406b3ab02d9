/** Finds the routes of a path. Paths are compared undecoded, so that each route has one spelling. */
import type { IncomingMessage } from 'node:http';
import { unescape as decodeLeniently } from 'node:querystring';
import { failure, type Result, refuseUndecodable, success } from '../../contracts/index.ts';
import { ID_IN_QUERY } from '../client/protocol.ts';

const ID = '{id}';
/** The limit on `{id}` in a path, in characters before decoding. */
const ID_MAX = 200;
/** A caller's ID for a run has up to 255 characters, each of up to three escaped bytes. */
const RUN_ID_MAX = 255 * 9;

/** A route that has a request's path. */
export interface Match<Route> {
  readonly route: Route;
  /** The decoded value of `{id}`, or an empty string if the route has none. */
  readonly id: string;
}

interface Entry<Route> {
  readonly route: Route;
  readonly before: string;
  /** Undefined if the path has no `{id}`. */
  readonly after: string | undefined;
}

/** Routes whose paths may have one `{id}`, which matches one segment. The first route that matches wins. */
export class RouteTable<Route extends { readonly method: string; readonly path: string }> {
  readonly routes: readonly Route[];
  readonly #entries: readonly Entry<Route>[];
  /** Under load, most requests have the path of the one before them. */
  #latest:
    | { method: string | undefined; path: string; match: Match<Route> | undefined }
    | undefined;

  constructor(routes: readonly Route[]) {
    this.routes = routes;
    this.#entries = routes.map((route) => {
      const [before = '', after] = route.path.split(ID);
      return { route, before, after };
    });
  }

  find(method: string | undefined, path: string): Match<Route> | undefined {
    if (this.#latest?.path !== path || this.#latest.method !== method)
      this.#latest = { method, path, match: this.#search(method, path) };
    return this.#latest.match;
  }

  #search(method: string | undefined, path: string): Match<Route> | undefined {
    for (const entry of this.#entries) {
      const id = entry.route.method === method ? idIn(path, entry) : undefined;
      if (id !== undefined)
        return { route: entry.route, id: id.includes('%') ? decodeLeniently(id) : id };
    }
    return undefined;
  }

  /** Returns the methods of the routes that have this path. */
  methodsOf(path: string): readonly string[] {
    return this.#entries.flatMap((entry) =>
      idIn(path, entry) === undefined ? [] : [entry.route.method],
    );
  }
}

/** Returns undefined if the path does not match. */
function idIn(path: string, { before, after }: Entry<unknown>): string | undefined {
  if (after === undefined) return path === before ? '' : undefined;
  if (path.length <= before.length + after.length) return undefined;
  if (!path.startsWith(before) || !path.endsWith(after)) return undefined;
  const id = path.slice(before.length, path.length - after.length);
  return id.length <= idLengthMax(before) && !id.includes('/') ? id : undefined;
}

/** Returns the path of a request, without its query. */
export function pathOf({ url = '/' }: Pick<IncomingMessage, 'url'>): string {
  const queryAt = url.indexOf('?');
  return queryAt < 0 ? url : url.slice(0, queryAt);
}

/**
 * Returns the ID that a request names. If its path has the placeholder, the ID is the query's `id`, which
 * is then removed from the request's URL. Proxies decode a path, and so break an ID that contains `/`.
 */
export function takeId(request: IncomingMessage, { id }: Match<unknown>): Result<string> {
  if (id !== ID_IN_QUERY) return success(id);
  const path = pathOf(request);
  const parameters = (request.url ?? '').slice(path.length + 1).split('&');
  const at = parameters.findIndex((each) => each.startsWith('id='));
  if (at < 0) return success(id);
  const text = parameters[at]?.slice('id='.length) ?? '';
  const lengthMax = idLengthMax(path);
  const taken = decodeLeniently(text.replaceAll('+', ' '));
  // Handlers put the ID into paths of their own, where a dot segment would name another route.
  if (text.length > lengthMax || /^\.{0,2}$/.test(taken))
    return failure('ARGUMENT_INVALID', {
      argument: 'id',
      found: JSON.stringify(text.slice(0, 100)),
      expected: `an ID of 1 to ${lengthMax} characters when it is encoded, other than "." and ".."`,
    });
  const rest = parameters.toSpliced(at, 1).join('&');
  request.url = rest === '' ? path : `${path}?${rest}`;
  return refuseUndecodable(text, 'id') ?? success(taken);
}

const idLengthMax = (path: string): number => (path.startsWith('/v1/runs/') ? RUN_ID_MAX : ID_MAX);
