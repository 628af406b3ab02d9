/**
 * The control socket and HTTP API of an embedded node. A higher layer opens them, and the node
 * closes them when it stops.
 */
import { failure, type Result } from '../contracts/index.ts';
import type { HttpSettings, NodeOptions } from './node-options.ts';
import type { SkeinNode } from './skein-node.ts';

/** The open endpoints of a node. */
export interface NodeEndpoints {
  readonly httpUrl: string | undefined;
  /** The HTTP API has a login file. */
  readonly hasLogin?: boolean;
  readonly close: () => Promise<void>;
}

/** Opens the endpoints of a node that has just become ready. */
export type OpenEndpoints = (node: SkeinNode) => Promise<Result<NodeEndpoints | undefined>>;

const PORT_MAX = 65_535;

/** Returns the URL of an HTTP API that callers reach at the very address on which it listens. */
export function directUrl({
  host = '127.0.0.1',
  port,
  tls,
  behindProxy,
}: Pick<HttpSettings, 'host' | 'port' | 'behindProxy'> & {
  readonly tls?: unknown;
}): string | undefined {
  if (behindProxy || port === 0 || host === '0.0.0.0' || host === '::') return undefined;
  return `${tls ? 'https' : 'http'}://${host.includes(':') ? `[${host}]` : host}:${port}`;
}

/** Returns the base of callback URLs. A port that was picked freely is known once `endpoints` are open. */
export function publicUrlOf(
  { publicUrl, http }: NodeOptions,
  endpoints: NodeEndpoints | undefined,
): string | undefined {
  const port = http?.port || Number(URL.parse(endpoints?.httpUrl ?? '')?.port ?? 0);
  return publicUrl ?? (http && directUrl({ ...http, port }));
}

/** Returns ARGUMENT_INVALID if `control` or `http` is malformed or cannot be served. */
export function invalidEndpoints({
  dataDir,
  control,
  http,
}: NodeOptions): Result<never> | undefined {
  const invalid = (argument: string, found: unknown, expected: string) =>
    failure('ARGUMENT_INVALID', { argument, found: String(found).slice(0, 100), expected });
  if (control !== undefined && typeof control !== 'boolean')
    return invalid('control', control, 'true or false');
  if (dataDir === 'memory' && (control || http !== undefined))
    return invalid(
      control ? 'control' : 'http',
      "it together with dataDir 'memory'",
      'a data directory, which holds the control socket and the API keys',
    );
  if (http === undefined) return undefined;
  if (typeof http !== 'object' || http === null)
    return invalid('http', http, 'an object such as { port: 7420 }');
  if (control === false)
    return invalid('control', 'false together with http', 'true, because the HTTP API uses it');
  const { port, host = '127.0.0.1', names = [] } = http;
  if (!Number.isInteger(port) || port < 0 || port > PORT_MAX)
    return invalid('http.port', port, `a whole number from 0 to ${PORT_MAX}`);
  if (typeof host !== 'string') return invalid('http.host', host, 'an address or a host name');
  if (!Array.isArray(names) || names.some((name) => typeof name !== 'string'))
    return invalid('http.names', names, 'a list of host names');
  return undefined;
}
