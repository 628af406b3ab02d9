/** Starts the HTTP API of a data directory with its API keys, for `skein serve` and for `startNode`. */
import { hash, timingSafeEqual } from 'node:crypto';
import { DEFAULT_TENANT, type Result, success } from '../../contracts/index.ts';
import { realPorts, VERSION } from '../../host/index.ts';
import { ApiKeys, type Caller } from './api-keys.ts';
import { type HttpServer, type HttpServerOptions, startHttpServer } from './server.ts';

export interface GatewayOptions
  extends Pick<
    HttpServerOptions,
    'dataDir' | 'host' | 'port' | 'names' | 'tls' | 'behindProxy' | 'extensions' | 'direct'
  > {
  /** A further key, for the program that embeds the node. */
  readonly ownKey?: string | undefined;
  /** Reports a problem that the operator must fix. The server keeps running. */
  readonly warn: (message: string) => void;
}

const OWN_CALLER: Caller = { id: '00000000', name: 'app', role: 'admin', tenant: DEFAULT_TENANT };

function withOwnKey(keys: ApiKeys, ownKey: string): HttpServerOptions['keys'] {
  const digest = hash('sha256', ownKey, 'buffer');
  return {
    list: () => keys.list(),
    callerOf: (key) =>
      timingSafeEqual(hash('sha256', key, 'buffer'), digest) ? OWN_CALLER : keys.callerOf(key),
  };
}

/** Fails with CONFIG_INVALID if the API keys are unreadable, or as `startHttpServer` does. */
export async function startGateway({
  warn,
  ownKey,
  ...options
}: GatewayOptions): Promise<Result<HttpServer & { readonly hasKeys: boolean }>> {
  const keys = new ApiKeys(options.dataDir, realPorts, ({ message }) =>
    warn(`${message}; the previous keys remain valid`),
  );
  const known = keys.list();
  if (!known.ok) return known;
  const started = await startHttpServer({
    ...options,
    keys: ownKey ? withOwnKey(keys, ownKey) : keys,
    ports: realPorts,
    version: VERSION,
    onTrouble: ({ message }) =>
      warn(`${message}; the last valid configuration applies, and without one no runs are started`),
  });
  return started.ok ? success({ ...started.value, hasKeys: known.value.length > 0 }) : started;
}
