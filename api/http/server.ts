/**
 * The HTTP API server of a node or group. It reaches the node through the control socket, as the
 * CLI does, so that it can run as its own process, where no client can stall a run.
 */

import { createServer, type IncomingMessage, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import {
  failure,
  idSourceOf,
  type Ports,
  type Result,
  reasonOf,
  type SkeinError,
  type SocketChannel,
  success,
  type TenantId,
  valueIn,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { ControlClient } from '../control/client.ts';
import { clientWithFallback } from '../control/fallback-client.ts';
import type { DirectLink } from '../control/protocol.ts';
import { type AccessSettings, checkAccessSettings } from './access-settings.ts';
import type { ApiKeys } from './api-keys.ts';
import type { WatchCredential } from './auth.ts';
import { addressReader } from './client-address.ts';
import { ConnectionLimits } from './connection-limits.ts';
import { CredentialWatch } from './credential-watch.ts';
import { endExperimentOn } from './experiments.ts';
import type { HttpExtension, MountedExtension } from './extension.ts';
import { GatewayTenants } from './gateway-tenants.ts';
import { heldRequestsOf } from './held-requests.ts';
import { checkListenAddress } from './listen-address.ts';
import { LoginRoutes } from './login/login-routes.ts';
import { SessionCache } from './login/session-cache.ts';
import { Quotas } from './quotas.ts';
import { ReadAudit } from './read-audit.ts';
import { RequestTracing } from './request-tracing.ts';
import { createRouter, isWebSocketSubscription } from './router.ts';
import { SocketRoutes, socketRoutesOf } from './socket-routes.ts';
import { WebSocketSubscriptions } from './subscription-websocket.ts';
import { type SubscriptionSettings, Subscriptions } from './subscriptions.ts';
import { TenantCache } from './tenant-cache.ts';

/** TLS credentials, in PEM format. */
export interface HttpTls {
  readonly cert: string;
  readonly key: string;
  /** If set, clients must present a certificate from this CA as well as an API key. */
  readonly clientCa?: string;
}

/** Where the server listens, and how it authenticates clients. */
export interface HttpServerOptions extends AccessSettings {
  readonly dataDir: string;
  readonly keys: Pick<ApiKeys, 'callerOf'> & Partial<Pick<ApiKeys, 'list'>>;
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** Required unless `host` is a loopback address or `behindProxy` is set. */
  readonly tls?: HttpTls;
  /** Clients connect through a proxy that terminates TLS. */
  readonly behindProxy?: boolean;
  /** Host names to accept in addition to `host` and the loopback names. */
  readonly names?: readonly string[];
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly version: string;
  /** @internal Set if the node runs in this process. */
  readonly direct?: DirectLink;
  /** @internal Set if the node's process started this one, and takes over the connections of replicas. */
  readonly toNode?: SocketChannel | undefined;
  /** The routes of optional features. */
  readonly extensions?: readonly HttpExtension[];
  readonly subscriptions?: Partial<SubscriptionSettings>;
  /** Reports a problem that the operator must fix. The server keeps running. */
  readonly onTrouble?: (error: SkeinError) => void;
}

/** A listening HTTP API server. */
export interface HttpServer {
  readonly url: string;
  /** Replaces the certificate for new connections. Fails with ARGUMENT_INVALID and then keeps the old one. */
  readonly renew: (tls: HttpTls) => Result<void>;
  readonly close: () => Promise<void>;
}

const LIMITS = {
  headersTimeout: 10_000,
  requestTimeout: 60_000,
  // Node's clients close an idle connection after 5 s. The margin keeps a stall of either process from resetting a request.
  keepAliveTimeout: 75_000,
  connectionsCheckingInterval: 2_000,
  maxHeaderSize: 16_384,
} as const;
/**
 * A proxy answers 502 if the server closes an idle connection just as the proxy reuses it, so this
 * exceeds the idle timeouts of common load balancers, which are up to 10 minutes.
 */
const PROXY_KEEP_ALIVE_MS = 620_000;

/** Starts the HTTP API for a data directory. Fails with PORT_UNAVAILABLE, or as `checkAccessSettings` does. */
export async function startHttpServer(options: HttpServerOptions): Promise<Result<HttpServer>> {
  const { dataDir, keys, host, port, tls, ports, version } = options;
  const { names = [], extensions = [], onTrouble = () => undefined } = options;
  const behindProxy = options.behindProxy === true;
  const allowed = checkListenAddress({ host, hasTls: Boolean(tls), behindProxy });
  if (!allowed.ok) return allowed;
  const checked = checkAccessSettings(options);
  if (!checked.ok) return checked;
  const addressOf = valueIn(addressReader(behindProxy, options.trustedProxies));
  const node = options.direct
    ? ControlClient.beside(dataDir, options.direct)
    : clientWithFallback(dataDir);
  const records = new TenantCache(node, ports);
  const quotas = new Quotas(dataDir, ports, onTrouble, records);
  const tenants = new GatewayTenants({
    records,
    sessions: new SessionCache(node, ports),
    keys,
    quotas,
    clock: ports.clock,
  });
  // Reports an invalid tenants.yaml now. The server still starts, so that tenants can read their runs.
  quotas.termsOf('');
  const context = { node, quotas, dataDir, version, behindProxy, addressOf, onTrouble };
  const auth = { keys: tenants, host, names, tls, behindProxy };
  const credentials = new CredentialWatch({ node, ports, addressOf });
  const watch: WatchCredential = (request, caller) => {
    if (!caller.ok) return credentials.refused(request, caller);
    credentials.accepted(caller.value);
    if (request.socket) connections.authenticated(request.socket);
    return caller;
  };
  const { loginFile } = options;
  const login = new LoginRoutes({ context, auth, tenants, watch: credentials, loginFile });
  const mounted: readonly MountedExtension[] = [
    { publicRoutes: login.routes },
    ...extensions.flatMap((extension) => extension.mount?.(context) ?? []),
  ];
  const longLived = { subscriptions: 0, sockets: 0 };
  const countOf = (kind: keyof typeof longLived) => (open: number) => {
    longLived[kind] = open;
    connections.setLongLived(longLived.subscriptions + longLived.sockets);
  };
  const subscriptions = new Subscriptions({
    node,
    ports: { clock: ports.clock, timers: ports.timers, random: realPorts.random },
    settings: options.subscriptions,
    onCount: countOf('subscriptions'),
  });
  const tracing = new RequestTracing(node, ports, idSourceOf(realPorts.random));
  const router = createRouter({
    tracing,
    context,
    auth,
    watch,
    reads: options.auditReads ? new ReadAudit(ports.clock) : undefined,
    tenants,
    ports,
    subscriptions,
    extensions,
    mounted,
  });
  const limitsRuns = async (tenant: TenantId): Promise<boolean> => {
    await tenants.records.refreshIfOld(tenant);
    return !quotas.admitsAll({ tenant, node });
  };
  const serve = router.onSocketRequest;
  const socketRoutes = socketRoutesOf({ node, ports, serve, limitsRuns }, mounted, options.toNode);
  const sockets = new SocketRoutes(socketRoutes, auth, watch, countOf('sockets'));
  const webSockets = new WebSocketSubscriptions(router.onWebSocket, ports.timers);
  const settings = {
    ...LIMITS,
    shouldUpgradeCallback: (request: IncomingMessage) =>
      isWebSocketSubscription(request) || sockets.routeOf(request) !== undefined,
  };
  const created = catchTlsError(() =>
    tls
      ? createTlsServer(
          {
            ...settings,
            ...secureContextOf(tls),
            handshakeTimeout: LIMITS.headersTimeout,
            requestCert: tls.clientCa !== undefined,
          },
          router.onRequest,
        )
      : createServer(settings, router.onRequest),
  );
  if (!created.ok) return created;
  const server: Server = created.value;
  const connections = new ConnectionLimits(server);
  const held = heldRequestsOf(node);
  server.prependListener('request', held.track);
  if (behindProxy) server.keepAliveTimeout = PROXY_KEEP_ALIVE_MS;
  server.on('upgrade', (request, socket, head) => {
    const route = sockets.routeOf(request);
    if (route) sockets.upgrade(route, request, socket, head).catch(() => socket.destroy());
    else webSockets.upgrade(request, socket, head);
  });
  const listenError = await new Promise<Error | undefined>((resolve) => {
    server.once('error', resolve);
    server.listen(port, host, () => resolve(undefined));
  });
  if (listenError) return failure('PORT_UNAVAILABLE', { host, port, reason: listenError.message });
  for (const extension of mounted) extension.start?.();
  const { port: boundPort } = server.address() as AddressInfo;
  const name = host.includes(':') ? `[${host}]` : host;
  return success({
    url: `${tls ? 'https' : 'http'}://${name}:${boundPort}`,
    renew: (renewed) =>
      catchTlsError(() => {
        if (server instanceof TlsServer) server.setSecureContext(secureContextOf(renewed));
        auth.tls = renewed;
      }),
    close: async () => {
      endExperimentOn(dataDir);
      const closed = new Promise((resolve) => server.close(resolve));
      await held.answerAll(ports.timers);
      for (const extension of mounted.toReversed()) await extension.close?.();
      await Promise.all([tracing.flush(), credentials.flush()]);
      subscriptions.close();
      webSockets.close();
      sockets.close();
      server.closeAllConnections();
      await closed;
    },
  });
}

const secureContextOf = ({ cert, key, clientCa }: HttpTls) =>
  clientCa === undefined ? { cert, key } : { cert, key, ca: clientCa };

function catchTlsError<T>(action: () => T): Result<T> {
  try {
    return success(action());
  } catch (thrown) {
    const expected = 'a PEM certificate and its matching private key';
    return failure('ARGUMENT_INVALID', { argument: 'tls', found: reasonOf(thrown), expected });
  }
}
