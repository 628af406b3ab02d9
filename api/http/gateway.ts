/** Starts the HTTP API of a data directory with its API keys, for `skein serve` and for `startNode`. */
import { hash, timingSafeEqual } from 'node:crypto';
import { DEFAULT_TENANT, type Result, success } from '../../contracts/index.ts';
import { realPorts, VERSION } from '../../host/index.ts';
import { ApiKeys, type Caller } from './api-keys.ts';
import { type HttpServer, type HttpServerOptions, startHttpServer } from './server.ts';

export interface GatewayOptions
  extends Pick<
    HttpServerOptions,
    | 'dataDir'
    | 'host'
    | 'port'
    | 'names'
    | 'tls'
    | 'behindProxy'
    | 'trustedProxies'
    | 'loginFile'
    | 'auditReads'
    | 'extensions'
    | 'direct'
    | 'toNode'
  > {
  /** A further key, for the program that embeds the node. */
  readonly ownKey?: string | undefined;
  /** Further keys of that program, each with its own tenant and rights. */
  readonly ownCallers?: ReadonlyMap<string, Caller>;
  /** Reports a problem that the operator must fix. The server keeps running. */
  readonly warn: (message: string) => void;
}

const OWN_CALLER: Caller = { id: '00000000', name: 'app', role: 'admin', tenant: DEFAULT_TENANT };

function withOwnKeys(
  keys: ApiKeys,
  callers: ReadonlyMap<string, Caller>,
): HttpServerOptions['keys'] {
  const own = [...callers].map(([key, caller]) => ({
    digest: hash('sha256', key, 'buffer'),
    caller,
  }));
  return {
    list: () => keys.list(),
    callerOf: (key) => {
      const given = hash('sha256', key, 'buffer');
      return own.find(({ digest }) => timingSafeEqual(given, digest))?.caller ?? keys.callerOf(key);
    },
  };
}

/** Fails with CONFIG_INVALID if the API keys are unreadable, or as `startHttpServer` does. */
export async function startGateway({
  warn,
  ownKey,
  ownCallers = new Map(ownKey ? [[ownKey, OWN_CALLER]] : []),
  ...options
}: GatewayOptions): Promise<Result<HttpServer & { readonly hasKeys: boolean }>> {
  const keys = new ApiKeys(options.dataDir, realPorts, ({ message }) =>
    warn(`${message}; the previous keys remain valid`),
  );
  const known = keys.list();
  if (!known.ok) return known;
  const started = await startHttpServer({
    ...options,
    keys: ownCallers.size > 0 ? withOwnKeys(keys, ownCallers) : keys,
    ports: realPorts,
    version: VERSION,
    onTrouble: ({ message }) =>
      warn(
        `${message}; the last valid content applies, and without one, what depends on the file is refused`,
      ),
  });
  return started.ok ? success({ ...started.value, hasKeys: known.value.length > 0 }) : started;
}
