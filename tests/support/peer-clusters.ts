/**
 * Single-node peer clusters with HTTP APIs, and a proxy between them that can tamper with requests.
 */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { ApiKeys, type HttpTls, startHttpServer } from '../../api/http/index.ts';
import { startControlServer } from '../../api/index.ts';
import { type Json, valueIn } from '../../contracts/index.ts';
import { startNode } from '../../entry/start.ts';
import { peerKeyOf } from '../../features/federation/envelope.ts';
import { PEER_KEY_FILE, PEERS_FILE } from '../../features/federation/peers-file.ts';
import { loadHttpExtensions } from '../../features/index.ts';
import { realPorts } from '../../host/index.ts';
import type { ExecuteRequest } from '../../runs/engine/start/prepare-run.ts';
import type { RunEvent } from '../../runs/history/events.ts';
import { keySeedOf } from '../../runtime/data-directory/node-key-file.ts';
import { writeFileDurably } from '../../store/index.ts';

export type PeerCluster = Awaited<ReturnType<typeof startPeerCluster>>;

interface PeerClusterOptions {
  readonly skillFolders?: readonly string[];
  /** Files to write to the data directory, by name. */
  readonly files?: Readonly<Record<string, string>>;
  readonly tls?: HttpTls;
}

export async function startPeerCluster(
  name: string,
  { skillFolders, files, tls }: PeerClusterOptions = {},
) {
  const dataDir = mkdtempSync(join(tmpdir(), `skein-${name}-`));
  for (const [file, content] of Object.entries(files ?? {}))
    writeFileSync(join(dataDir, file), content);
  const key = peerKeyOf(valueIn(keySeedOf(dataDir, realPorts.random, PEER_KEY_FILE)));
  const log = { level: 'silent', format: 'json' } as const;
  const begin = async () => {
    const node = valueIn(await startNode({ dataDir, threads: 1, warmHosts: 0, log, skillFolders }));
    return { node, control: valueIn(await startControlServer(node, dataDir)) };
  };
  let running: Awaited<ReturnType<typeof begin>> | undefined = await begin();
  let { node } = running;
  const keys = new ApiKeys(dataDir, realPorts);
  const place = { dataDir, host: '127.0.0.1', port: 0, ...(tls ? { tls } : {}) };
  const api = valueIn(
    await startHttpServer({
      ...place,
      keys,
      ports: realPorts,
      version: '1.0.0',
      extensions: await loadHttpExtensions(),
    }),
  );
  const stop = async (): Promise<void> => {
    await running?.node.close();
    await running?.control.close();
    running = undefined;
  };
  return {
    name,
    dataDir,
    key,
    keys,
    url: api.url,
    stop,
    get node() {
      return node;
    },
    start: async (): Promise<void> => {
      running = await begin();
      ({ node } = running);
    },
    /** Writes the cluster's `peers.yaml`. */
    says: (file: object): void =>
      writeFileDurably(join(dataDir, PEERS_FILE), JSON.stringify({ name, ...file })),
    /** Runs a plan or a named skill. `events` grows during the run. */
    run: (what: string | object, input: Json = {}, more: Partial<ExecuteRequest> = {}) => {
      const events: RunEvent[] = [];
      const target =
        typeof what === 'string'
          ? ({ kind: 'skill', skill: what } as const)
          : ({ kind: 'plan', plan: { plan: 'test', ...what }, folder: dataDir } as const);
      const outcome = node.execute({ target, input, ...more }, (event) => events.push(event));
      return Object.assign(outcome, { events });
    },
    runs: async () => valueIn(await node.query({ kind: 'runs', limit: 1_000 })),
    close: async (): Promise<void> => {
      await api.close();
      await stop();
      rmSync(dataDir, { recursive: true, force: true });
    },
  };
}

/** A peer request as the proxy sees it. */
export interface PeerRequest {
  readonly head: string;
  readonly body: string;
}
export interface PeerResponse {
  readonly status: number;
  readonly body: string;
}

/** Forwards a request to the HTTP API at `url`. */
export async function pass(url: string, { head, body }: PeerRequest): Promise<PeerResponse> {
  const headers = { authorization: `Skein-Peer ${head}` };
  const answer = await fetch(`${url}/v1/peer`, { method: 'POST', headers, body });
  return { status: answer.status, body: await answer.text() };
}

/** Starts a proxy. `carry` answers each request, or returns undefined to drop the connection. */
export async function startGateway(
  carry: (question: PeerRequest) => Promise<PeerResponse | undefined>,
) {
  const read = async (request: IncomingMessage): Promise<PeerRequest> => ({
    head: request.headers.authorization?.replace('Skein-Peer ', '') ?? '',
    body: await text(request),
  });
  const server = createServer(async (request, response) => {
    const answer = await read(request).then(carry, () => undefined);
    if (answer) response.writeHead(answer.status).end(answer.body);
    else response.destroy();
  });
  await new Promise<void>((listens) => server.listen(0, '127.0.0.1', listens));
  const close = (): void => {
    server.close();
    server.closeAllConnections();
  };
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close };
}

/** Returns the events received from peer clusters, as `position type`. */
export const peerEventsIn = (events: readonly RunEvent[]): readonly string[] =>
  events.flatMap((each) =>
    each.type === 'peer.event' ? `${each.position} ${each.event.type}` : [],
  );
