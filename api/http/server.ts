/**
 * The HTTP API server of a node or group. It reaches the node through the control socket, as the
 * CLI does, so that it can run as its own process, where no client can stall a run.
 */
import { createServer, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import {
  failure,
  type Ports,
  type Result,
  reasonOf,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import { ControlClient } from '../control/client.ts';
import type { ApiKeys } from './api-keys.ts';
import { LOOPBACK } from './auth.ts';
import { endExperimentOn } from './experiments.ts';
import type { HttpExtension } from './extension.ts';
import { Quotas } from './quotas.ts';
import { createRouter } from './router.ts';

/** TLS credentials, in PEM format. */
export interface HttpTls {
  readonly cert: string;
  readonly key: string;
  /** If set, clients must present a certificate from this CA as well as an API key. */
  readonly clientCa?: string;
}

/** Where the server listens, and how it authenticates clients. */
export interface HttpServerOptions {
  readonly dataDir: string;
  readonly keys: Pick<ApiKeys, 'callerOf'>;
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** Required unless `host` is a loopback address. */
  readonly tls?: HttpTls;
  /** Host names to accept in addition to `host` and the loopback names. */
  readonly names?: readonly string[];
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly version: string;
  /** The routes of optional features. */
  readonly extensions?: readonly HttpExtension[];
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
  keepAliveTimeout: 5_000,
  connectionsCheckingInterval: 2_000,
  maxHeaderSize: 16_384,
} as const;
const CONNECTIONS_MAX = 4_000;

/** Starts the HTTP API for a data directory. Fails with ARGUMENT_INVALID or PORT_UNAVAILABLE. */
export async function startHttpServer(options: HttpServerOptions): Promise<Result<HttpServer>> {
  const { dataDir, keys, host, port, tls, ports, version } = options;
  const { names = [], extensions = [], onTrouble = () => undefined } = options;
  if (!tls && !LOOPBACK.has(host))
    return failure('ARGUMENT_INVALID', {
      argument: 'host',
      found: `the non-loopback address ${host} without TLS`,
      expected: '--tls-cert and --tls-key, or `http.tls` in a program',
    });
  const node = new ControlClient(dataDir, () => undefined);
  const quotas = new Quotas(dataDir, ports, onTrouble);
  // Reports an invalid tenants.yaml now. The server still starts, so that tenants can read their runs.
  quotas.termsOf('');
  const context = { node, quotas, dataDir, version, onTrouble };
  const mounted = extensions.flatMap((extension) => extension.mount?.(context) ?? []);
  const auth = { keys, host, names, tls };
  const router = createRouter({ context, auth, timers: ports.timers, extensions, mounted });
  const created = catchTlsError(() =>
    tls
      ? createTlsServer(
          { ...LIMITS, ...secureContextOf(tls), requestCert: tls.clientCa !== undefined },
          router,
        )
      : createServer(LIMITS, router),
  );
  if (!created.ok) return created;
  const server: Server = created.value;
  server.maxConnections = CONNECTIONS_MAX;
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
      for (const extension of mounted.toReversed()) await extension.close?.();
      await new Promise<void>((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      });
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
