/**
 * Sends the requests of Skein's own clients through the proxy that `HTTPS_PROXY` or `HTTP_PROXY` names.
 * Browsers load `skein/client` too, so this module reads the built-in modules only when it needs them.
 */
import type { Agent, ClientRequest, IncomingMessage, RequestOptions } from 'node:http';
import type { Duplex } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import { type ForwardProxy, originOf, ProxyError, proxyFor } from './proxy-settings.ts';

const CONNECT_MS = 10_000;
/** Idle tunnels are closed before common proxies and servers close them. */
const IDLE_MS = 4_000;
const agents = new Map<string, Agent>();

const clientOf = (isSecure: boolean) =>
  isSecure ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http');

/**
 * Returns undefined for a direct connection, and outside Node.js.
 * @throws ProxyError if the variable is invalid
 */
export function proxyOfUrl(url: string): ForwardProxy | undefined {
  if (typeof process === 'undefined' || !process.getBuiltinModule) return undefined;
  if (!/^https?:\/\//i.test(url)) return undefined;
  return proxyFor(originOf(new URL(url)), [], process.env);
}

/** Like `http.request`. Plain HTTP needs no tunnel, which many proxies allow only to port 443. */
export function requestVia(
  proxy: ForwardProxy | undefined,
  url: string,
  options: RequestOptions,
  onResponse: (response: IncomingMessage) => void,
): ClientRequest {
  const { protocol, host, href } = new URL(url);
  const isSecure = protocol === 'https:';
  if (!proxy || isSecure) {
    const agent = proxy ? tunnelAgent(proxy, true) : options.agent;
    return clientOf(isSecure).request(url, { ...options, agent }, onResponse);
  }
  const { method, signal } = options;
  const headers = { ...options.headers, ...proxy.headers, host };
  const { hostname, port } = proxy;
  const servername = serverNameOf(proxy);
  return clientOf(proxy.secure).request(
    { hostname, port, servername, method, path: href, headers, signal },
    onResponse,
  );
}

/** Node.js would otherwise verify the proxy's certificate against the `Host` header. */
const serverNameOf = ({ hostname }: ForwardProxy): string =>
  process.getBuiltinModule('node:net').isIP(hostname) ? '' : hostname;

/** Returns a shared agent. With `signal`, it returns a new one, whose pending tunnels the signal aborts. */
export function tunnelAgent(proxy: ForwardProxy, isSecure: boolean, signal?: AbortSignal): Agent {
  const key = JSON.stringify([proxy, isSecure]);
  const known = !signal && agents.get(key);
  if (known) return known;
  const agent = new (clientOf(isSecure).Agent)({ keepAlive: true, timeout: IDLE_MS });
  agent.createConnection = (options, onSocket) => {
    const secured = (socket: Duplex): Duplex =>
      process.getBuiltinModule('node:tls').connect({ ...(options as ConnectionOptions), socket });
    tunnel(proxy, String(options.host), Number(options.port), signal)
      .then((socket) => (isSecure ? secured(socket) : socket))
      .then(
        (socket) => onSocket?.(null, socket),
        (error: Error) => onSocket?.(error, undefined as never),
      );
    return undefined;
  };
  if (!signal) agents.set(key, agent);
  return agent;
}

function tunnel(
  proxy: ForwardProxy,
  host: string,
  port: number,
  signal?: AbortSignal,
): Promise<Duplex> {
  const authority = `${host.includes(':') ? `[${host}]` : host}:${port}`;
  return new Promise((resolve, reject) => {
    const opening = clientOf(proxy.secure).request({
      hostname: proxy.hostname,
      port: proxy.port,
      servername: serverNameOf(proxy),
      method: 'CONNECT',
      path: authority,
      headers: { ...proxy.headers, host: authority, connection: 'keep-alive' },
      agent: false,
      timeout: CONNECT_MS,
      signal,
    });
    opening.on('timeout', () => opening.destroy(new Error('connecting timed out')));
    opening.on('error', ({ code, message }: NodeJS.ErrnoException) =>
      reject(new ProxyError(`${proxy.label} is unreachable: ${code ?? message}`)),
    );
    opening.on('connect', ({ statusCode = 0 }, socket) => {
      if (statusCode >= 200 && statusCode < 300) return resolve(socket.setTimeout(0));
      socket.destroy();
      const advice =
        statusCode === 407
          ? "check the user and password in the proxy's URL"
          : 'allow it there, or add the host to NO_PROXY';
      const refused = `${proxy.label} refused the connection to ${authority} with status ${statusCode}`;
      reject(new ProxyError(`${refused}; ${advice}`));
    });
    opening.end();
  });
}
