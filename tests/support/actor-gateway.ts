/** A real node with its HTTP API, for the tests of actor tokens, subscriptions and their client. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ApiKeys, type HttpServer, startHttpServer } from '../../api/http/index.ts';
import type { HttpServerOptions } from '../../api/http/server.ts';
import { startControlServer } from '../../api/index.ts';
import { startNode } from '../../entry/start.ts';
import { realPorts } from '../../host/index.ts';
import type { NodeOptions } from '../../runtime/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';

export async function startActorGateway(options: Partial<NodeOptions> = {}) {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-gateway-'));
  const keys = new ApiKeys(dataDir, realPorts);
  const servers: HttpServer[] = [];
  const start = async () => {
    const node = valueIn(await startNode({ dataDir, threads: 1, warmHosts: 0, ...options }));
    const control = valueIn(await startControlServer(node, dataDir));
    return { node, stop: () => control.close().then(node.close) };
  };
  let running = await start();
  return {
    dataDir,
    keys,
    get node() {
      return running.node;
    },
    keyOf: (tenant: string, role: 'reader' | 'runner' = 'runner', name = `${role} of ${tenant}`) =>
      valueIn(keys.create({ name, tenant, role, expiresAtMs: null })),
    /** Starts one more gateway for the node. */
    async serve(more: Partial<HttpServerOptions> = {}): Promise<HttpServer> {
      const place = { dataDir, host: '127.0.0.1', port: 0, keys, ports: realPorts, version: '1' };
      const server = valueIn(await startHttpServer({ ...place, ...more }));
      servers.push(server);
      return server;
    },
    async restartNode(): Promise<void> {
      await running.stop();
      running = await start();
    },
    async close(): Promise<void> {
      await Promise.all(servers.map((server) => server.close()));
      await running.stop();
      rmSync(dataDir, { recursive: true, force: true });
    },
  };
}
