/**
 * Reads `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, and chooses the proxy for a destination. It has no
 * imports, because `skein/client` loads it in browsers too.
 */

const isIP = (text: string): number => process.getBuiltinModule('node:net').isIP(text);
const percentDecoded = (text: string): string =>
  process.getBuiltinModule('node:querystring').unescape(text);

/** The server at the other end of a connection. */
export interface Origin {
  /** An IPv6 address has no brackets here. */
  readonly hostname: string;
  readonly port: number;
  readonly secure: boolean;
}

/** A forward proxy. */
export interface ForwardProxy extends Origin {
  /** Names the proxy in messages, without its credentials. */
  readonly label: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** A failure of the proxy or its settings. The message never contains credentials. */
export class ProxyError extends Error {}

/** Returns the origin of an http or https URL. */
export function originOf({ hostname, port, protocol }: URL): Origin {
  const secure = protocol === 'https:';
  return {
    hostname: hostname.replace(/^\[|\]$/g, ''),
    port: Number(port || (secure ? 443 : 80)),
    secure,
  };
}

/** Whether the operator leaves name resolution, and so the last address check, to the proxy. */
export const proxyResolves = (env: NodeJS.ProcessEnv): boolean =>
  /^(1|true|yes|on)$/i.test(env.SKEIN_PROXY_RESOLVES ?? '');

/**
 * Returns the proxy for a destination, or undefined for a direct connection. `addresses` are those
 * that its name resolved to, if any.
 * @throws ProxyError if the variable is invalid, because a direct connection would bypass the proxy
 */
export function proxyFor(
  origin: Origin,
  addresses: readonly string[],
  env: NodeJS.ProcessEnv,
): ForwardProxy | undefined {
  const variable = origin.secure ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const value = settingOf(variable, env);
  if (value === '') return undefined;
  const hosts = [origin.hostname, ...addresses].map((host) => host.replace(/\.$/, ''));
  const exclusions =
    settingOf('NO_PROXY', env)
      .toLowerCase()
      .match(/[^\s,]+/g) ?? [];
  if (exclusions.some((entry) => hosts.some((host) => matches(entry, host, origin.port))))
    return undefined;
  const proxy = parseProxy(value);
  // A proxy on another machine would reach its own loopback interface instead of this one.
  if (hosts.some(isLoopback) && !(proxy && isLoopback(proxy.hostname))) return undefined;
  if (proxy) return proxy;
  throw new ProxyError(
    `${variable} is not a valid proxy URL; write http://[USER:PASSWORD@]HOST:PORT or https://…, with special characters percent-encoded`,
  );
}

/** The lower-case variable takes precedence, as in curl and Node.js. */
const settingOf = (name: string, env: NodeJS.ProcessEnv): string =>
  (env[name.toLowerCase()] || env[name] || '').trim();

function parseProxy(value: string): ForwardProxy | undefined {
  const url = URL.parse(value.includes('://') ? value : `http://${value}`);
  if (!url || !/^https?:$/.test(url.protocol)) return undefined;
  // An unescaped delimiter in a password moves part of the credentials into the host.
  if (`${url.pathname}${url.search}${url.hash}`.includes('@')) return undefined;
  const login = percentDecoded(`${url.username}:${url.password}`);
  const headers: Record<string, string> =
    login === ':'
      ? {}
      : { 'proxy-authorization': `Basic ${Buffer.from(login).toString('base64')}` };
  return { ...originOf(url), label: `the proxy ${url.host}`, headers };
}

const isLoopback = (host: string): boolean =>
  /(^|\.)localhost$/.test(host) || isInRange(host, '127.0.0.0/8') || isInRange(host, '::1');

/** Whether a `NO_PROXY` entry covers a host name or address. */
function matches(entry: string, host: string, port: number): boolean {
  if (entry === '*') return true;
  const [, pattern = entry, onlyPort] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? [];
  if (onlyPort !== undefined && Number(onlyPort) !== port) return false;
  if (isIP(host)) return isInRange(host, pattern.replace(/[[\]]/g, ''));
  const domain = pattern.replace(/^\*?\.|\.$/g, '');
  return host === domain || host.endsWith(`.${domain}`);
}

/** `range` is an address or a CIDR block. Anything else contains no address. */
function isInRange(address: string, range: string): boolean {
  const [, first = '', prefix] = /^([^/]+)(?:\/(\d+))?$/.exec(range) ?? [];
  const version = isIP(address);
  if (version === 0 || isIP(first) !== version) return false;
  const [family, bits] = version === 6 ? (['ipv6', 128] as const) : (['ipv4', 32] as const);
  if (Number(prefix) > bits) return false;
  const block = new (process.getBuiltinModule('node:net').BlockList)();
  block.addSubnet(first, Number(prefix ?? bits), family);
  return block.check(address, family);
}
