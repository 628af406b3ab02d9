/** Opens the control socket and the HTTP API of a node that a program has started. */
import { resolve } from 'node:path';
import { type Result, type SocketChannel, success } from '../contracts/index.ts';
import type { NodeEndpoints, NodeOptions, SkeinNode } from '../runtime/index.ts';
import { linkTo } from './control/dispatch.ts';
import { REPLICA_STREAM_PATH } from './control/protocol.ts';
import { startControlServer } from './control/server.ts';
import { tryControlSocket } from './control/socket.ts';
import type { HttpExtension } from './http/extension.ts';
import { takeOverReplicas } from './http/replica-handover.ts';

/**
 * Opens the endpoints that the options ask for. If only the default asks for the control socket, a
 * failure is logged and the node runs without it. Fails as `startControlServer` and `startGateway` do.
 */
export async function serveEmbedded(
  node: SkeinNode,
  options: Pick<NodeOptions, 'dataDir' | 'control' | 'http'>,
  loadExtensions: () => Promise<readonly HttpExtension[]>,
): Promise<Result<NodeEndpoints | undefined>> {
  const { http } = options;
  const { log } = node.system;
  const dataDir = resolve(options.dataDir);
  const control = await startControlServer(node, dataDir);
  if (!control.ok) {
    if (http || options.control) return control;
    log.warn('the control socket could not be opened, so the CLI cannot reach this node', {
      reason: control.error.message,
    });
    return success(undefined);
  }
  if (!http) return success({ httpUrl: undefined, close: control.value.close });
  const { startGateway } = await import('./http/index.ts');
  const gateway = await startGateway({
    ...listenOptions(dataDir, http),
    ownKey: http.ownKey,
    direct: linkTo(node),
    extensions: await loadExtensions(),
    warn: (message) => log.warn(message),
  });
  if (!gateway.ok) {
    await control.value.close();
    return gateway;
  }
  if (!gateway.value.hasKeys && !http.ownKey && http.loginFile === undefined)
    log.warn(`the HTTP API has no keys yet; create one: skein keys create NAME --data ${dataDir}`);
  return success({
    httpUrl: gateway.value.url,
    hasLogin: http.loginFile !== undefined,
    close: () => gateway.value.close().finally(control.value.close),
  });
}

/** Serves the replicas whose connections the node's gateway process hands over. */
export function serveReplicasOf(node: SkeinNode, gateway: SocketChannel): void {
  const { openStream } = linkTo(node);
  takeOverReplicas(gateway, (grant) => openStream(REPLICA_STREAM_PATH, new URLSearchParams(grant)));
}

type HttpSettings = NonNullable<NodeOptions['http']>;

const listenOptions = (dataDir: string, http: HttpSettings) => ({
  dataDir: resolve(dataDir),
  host: http.host ?? '127.0.0.1',
  port: http.port,
  names: http.names,
  tls: http.tls,
  behindProxy: http.behindProxy,
  trustedProxies: http.trustedProxies,
  loginFile: http.loginFile,
  auditReads: http.auditReads,
});

/** Opens and closes the endpoints, to learn whether their settings work. Fails as `serveEmbedded` does. */
export async function tryEndpoints(
  dataDir: string,
  http: HttpSettings | undefined,
): Promise<Result<void>> {
  const control = await tryControlSocket(resolve(dataDir));
  if (!control.ok || !http) return control;
  const { startGateway } = await import('./http/index.ts');
  const gateway = await startGateway({ ...listenOptions(dataDir, http), warn: () => undefined });
  return gateway.ok ? success(await gateway.value.close()) : gateway;
}
