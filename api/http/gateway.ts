/** Starts the HTTP API of a data directory with its API keys, for `skein serve` and for `startNode`. */
import { type Result, success } from '../../contracts/index.ts';
import { realPorts, VERSION } from '../../host/index.ts';
import { ApiKeys } from './api-keys.ts';
import { type HttpServer, type HttpServerOptions, startHttpServer } from './server.ts';

export interface GatewayOptions
  extends Pick<
    HttpServerOptions,
    'dataDir' | 'host' | 'port' | 'names' | 'tls' | 'behindProxy' | 'extensions' | 'direct'
  > {
  /** Reports a problem that the operator must fix. The server keeps running. */
  readonly warn: (message: string) => void;
}

/** Fails with CONFIG_INVALID if the API keys are unreadable, or as `startHttpServer` does. */
export async function startGateway({
  warn,
  ...options
}: GatewayOptions): Promise<Result<HttpServer & { readonly hasKeys: boolean }>> {
  const keys = new ApiKeys(options.dataDir, realPorts, ({ message }) =>
    warn(`${message}; the previous keys remain valid`),
  );
  const known = keys.list();
  if (!known.ok) return known;
  const started = await startHttpServer({
    ...options,
    keys,
    ports: realPorts,
    version: VERSION,
    onTrouble: ({ message }) =>
      warn(`${message}; the last valid configuration applies, and without one no runs are started`),
  });
  return started.ok ? success({ ...started.value, hasKeys: known.value.length > 0 }) : started;
}
