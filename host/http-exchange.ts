/** Sends one HTTP request, directly or through the operator's proxy. */
import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { connect, isIP, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { isSafeMethod } from '../contracts/index.ts';
import { connectToAny } from './connect-to-any.ts';
import type { ConnectionPool, Pooled } from './connection-pool.ts';
import { VERSION } from './package-file.ts';
import {
  type ForwardProxy,
  type Origin,
  ProxyError,
  proxyFor,
  proxyResolves,
} from './proxy-settings.ts';
import { tlsOptions } from './tls-options.ts';

/** A request and its destination. */
export interface Exchange extends Origin {
  /** The checked addresses. If there are none, only a proxy can reach the host, by its name. */
  readonly addresses: readonly string[];
  readonly hostHeader: string;
  readonly ca?: string | undefined;
  readonly path: string;
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array | undefined;
  /** Closes the connection, unless that has gone back to the pool. */
  readonly signal: AbortSignal;
  /** Called once the connection is ready. Until then, the server has received nothing. */
  readonly onConnected?: () => void;
  /** Without it, the request has a connection of its own. */
  readonly reuse?: { readonly pool: Connections; readonly tenant: string } | undefined;
}

interface Connection {
  readonly socket: Socket;
  /** Set if the socket leads to a proxy that forwards the request, instead of to the server. */
  readonly forwarder?: ForwardProxy;
}

export type Connections = ConnectionPool<Connection & Pooled>;

/** Like Node's `fetch`, a request gives up on connecting long before its own deadline. */
const CONNECT_MS = 10_000;
/** Gateways drop a connection that is silent while a slow response is being computed. */
const PROBE_MS = 60_000;
const HEADER_BYTES_MAX = 16 * 1024;
const USER_AGENT = { 'user-agent': `skein/${VERSION}` };

/**
 * Resolves when the response's headers have arrived.
 * @throws a ProxyError, or the connection's error
 */
export async function exchange(
  request: Exchange,
  env: NodeJS.ProcessEnv,
): Promise<IncomingMessage> {
  const { reuse, addresses, signal } = request;
  const isRepeatable = isSafeMethod(request.method);
  const idle = await reuse?.pool.take(keyOf(request), addresses, isRepeatable);
  if (idle) {
    const { bytesRead } = idle.socket;
    try {
      return await sendOn(idle, request);
    } catch (thrown) {
      // The server may have closed the idle connection at this very moment.
      if (!isRepeatable || signal.aborted || idle.socket.bytesRead > bytesRead) throw thrown;
    }
  }
  return sendOn(await open(request, env), request);
}

const keyOf = ({ reuse, secure, hostname, port, ca }: Exchange): string =>
  JSON.stringify([reuse?.tenant, secure, hostname, port, ca]);

/** The connection may outlive the request, so the request's signal applies only while it is being opened. */
async function open(request: Exchange, env: NodeJS.ProcessEnv): Promise<Connection & Pooled> {
  const opening = new AbortController();
  const abort = (): void => opening.abort();
  request.signal.throwIfAborted();
  request.signal.addEventListener('abort', abort);
  const timer = setTimeout(abort, CONNECT_MS);
  try {
    const connection = await connectionFor({ ...request, signal: opening.signal }, env);
    const { remoteAddress = '' } = connection.socket.setKeepAlive(true, PROBE_MS);
    const isDirect = !proxyFor(request, request.addresses, env);
    return { ...connection, addresses: isDirect ? [remoteAddress] : request.addresses };
  } catch (thrown) {
    const isLate = opening.signal.aborted && !request.signal.aborted;
    abort();
    throw isLate ? Object.assign(new Error('connecting timed out'), { code: 'ETIMEDOUT' }) : thrown;
  } finally {
    clearTimeout(timer);
    request.signal.removeEventListener('abort', abort);
  }
}

async function sendOn(
  connection: Connection & Pooled,
  request: Exchange,
): Promise<IncomingMessage> {
  const { hostHeader, path, method, body, signal, reuse } = request;
  const { socket, forwarder } = connection;
  const close = (): void => void socket.destroy();
  if (signal.aborted) close();
  signal.throwIfAborted();
  signal.addEventListener('abort', close);
  request.onConnected?.();
  // Node sends the body of a GET, HEAD or DELETE without a length, so the server would parse it as
  // another request.
  const length = body === undefined ? {} : { 'content-length': String(Buffer.byteLength(body)) };
  const own = { ...length, ...forwarder?.headers, host: hostHeader, 'accept-encoding': 'identity' };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const options = {
      createConnection: () => socket,
      path: forwarder ? `http://${hostHeader}${path}` : path,
      method,
      headers: {
        ...USER_AGENT,
        ...request.headers,
        ...own,
        ...(reuse && { connection: 'keep-alive' }),
      },
      maxHeaderSize: HEADER_BYTES_MAX,
    };
    // Node reports a response with status 101 only as an upgrade, and otherwise drops it silently.
    const onUpgrade = (switched: IncomingMessage): void => {
      socket.destroy();
      resolve(switched);
    };
    // With a string, Node would write the headers in UTF-8 too, instead of in Latin-1.
    const bytes = typeof body === 'string' ? Buffer.from(body) : body;
    httpRequest(options, resolve).on('upgrade', onUpgrade).on('error', reject).end(bytes);
  });
  if (forwarder && response.statusCode === 407) throw refusal(forwarder, hostHeader, 407);
  // Node frees the socket when both messages are complete, and the server has agreed to keep it open.
  socket.once('free', () => {
    signal.removeEventListener('abort', close);
    reuse?.pool.put(keyOf(request), connection, String(response.headers['keep-alive']));
  });
  return response;
}

async function connectionFor(request: Exchange, env: NodeJS.ProcessEnv): Promise<Connection> {
  const { hostname, addresses, port, secure, signal } = request;
  const proxy = proxyFor(request, addresses, env);
  if (secure) {
    // Proxies filter by name. If the proxy resolves it to another server, the handshake fails.
    const socket = await (proxy
      ? tunnel(proxy, hostname, request, env)
      : connectToAny(addresses, port, signal));
    return { socket: await secured(socket, tlsOptions(hostname, env, request.ca), signal) };
  }
  if (!proxy) return { socket: await connectToAny(addresses, port, signal) };
  if (isIP(hostname) || addresses.length === 0 || proxyResolves(env))
    return { socket: await connectToProxy(proxy, signal, env), forwarder: proxy };
  return { socket: await tunnelToAny(proxy, request, env) };
}

/** Without TLS, only a tunnel to a checked address prevents DNS rebinding at the proxy. */
async function tunnelToAny(
  proxy: ForwardProxy,
  request: Exchange,
  env: NodeJS.ProcessEnv,
): Promise<Socket> {
  let reason = '';
  for (const address of request.addresses) {
    try {
      return await tunnel(proxy, address, request, env);
    } catch (thrown) {
      if (!(thrown instanceof TunnelRefused)) throw thrown;
      reason = thrown.message;
    }
  }
  throw new ProxyError(
    `${reason}; use https, or set SKEIN_PROXY_RESOLVES=1 to send plain HTTP to the proxy by name`,
  );
}

class TunnelRefused extends ProxyError {}

function refusal({ label }: ForwardProxy, target: string, status: number): ProxyError {
  const reason = `${label} refused the connection to ${target} with status ${status}`;
  return status === 407
    ? new ProxyError(`${reason}; check the user and password in the proxy's URL`)
    : new TunnelRefused(reason);
}

async function tunnel(
  proxy: ForwardProxy,
  host: string,
  { port, hostHeader, signal }: Exchange,
  env: NodeJS.ProcessEnv,
): Promise<Socket> {
  const socket = await connectToProxy(proxy, signal, env);
  const authority = `${isIP(host) === 6 ? `[${host}]` : host}:${port}`;
  const opening = httpRequest({
    createConnection: () => socket,
    method: 'CONNECT',
    path: authority,
    headers: { ...USER_AGENT, ...proxy.headers, host: authority, connection: 'keep-alive' },
    maxHeaderSize: HEADER_BYTES_MAX,
  });
  const [{ statusCode = 0 }] = (await once(opening.end(), 'connect').catch(unreachable(proxy))) as [
    IncomingMessage,
  ];
  if (statusCode >= 200 && statusCode < 300) return socket;
  socket.destroy();
  // A skill must not learn which address a name resolves to.
  throw refusal(proxy, hostHeader, statusCode);
}

async function connectToProxy(
  proxy: ForwardProxy,
  signal: AbortSignal,
  env: NodeJS.ProcessEnv,
): Promise<Socket> {
  const socket = connect({ host: proxy.hostname, port: proxy.port, signal, noDelay: true });
  await once(withErrorListener(socket), 'connect').catch(unreachable(proxy));
  if (!proxy.secure) return socket;
  return secured(socket, tlsOptions(proxy.hostname, env), signal).catch(unreachable(proxy));
}

const unreachable =
  ({ label }: ForwardProxy) =>
  ({ code = 'the connection failed' }: NodeJS.ErrnoException): never => {
    throw new ProxyError(`${label} is unreachable: ${code}`);
  };

async function secured(
  socket: Socket,
  options: ConnectionOptions,
  signal: AbortSignal,
): Promise<Socket> {
  const secure = withErrorListener(connectTls({ ...options, socket }));
  await once(secure, 'secureConnect', { signal });
  return secure;
}

/** A socket has no other listener between two steps. The next step reports that it has closed. */
const withErrorListener = (socket: Socket): Socket => socket.on('error', () => undefined);
