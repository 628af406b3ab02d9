/** Starts Skein nodes with separate data directories. A cluster keeps three copies, on three NATS servers. */
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { LIMITS } from '../../../../contracts/index.ts';
import { SkeinClient } from '../../../../entry/client.ts';
import { type NatsCluster, startNatsCluster } from '../../../../tests/support/nats-cluster.ts';
import { until } from '../../../../tests/support/until.ts';
import type { Counter, Deployment } from './load.ts';
import { Processes } from './processes.ts';
import type { Memory, NodeReply, NodeRequest } from './skein-node.ts';

const BALANCED_MS = 60_000;

export interface SkeinDeployment extends Deployment {
  /** Returns the CPU time of all nodes so far. */
  readonly cpuMs: () => Promise<number>;
  /** Returns the memory of all nodes, without that of their sandbox hosts. */
  readonly memory: () => Promise<Memory>;
  /** One client for each node. */
  readonly clients: readonly SkeinClient[];
}

/** `actorFile` is the sandboxed actor, in this folder. */
export async function startSkein(
  count: number,
  actorFile = 'counter.ts',
): Promise<SkeinDeployment> {
  const nats = count > 1 ? await startNatsCluster() : undefined;
  const processes = new Processes();
  const end = async (): Promise<void> => {
    await processes.end();
    await nats?.close();
  };
  try {
    await nats?.ready();
    const askAll = await startNodes(count, actorFile, processes, nats);
    const nodes = await askAll();
    return {
      counters: ['sandboxed', 'trusted'].map((kind) => counterOf(kind, nodes)),
      cpuMs: async () => (await askAll()).reduce((sum, { cpuMs }) => sum + cpuMs, 0),
      memory: async () => {
        const all = await askAll({ wantsMemory: true });
        const sumOf = (name: keyof Memory): number =>
          all.reduce((sum, { memory }) => sum + (memory?.[name] ?? 0), 0);
        return { heapBytes: sumOf('heapBytes'), residentBytes: sumOf('residentBytes') };
      },
      clients: nodes.map(
        ({ port, apiKey }) => new SkeinClient({ url: `http://127.0.0.1:${port}`, key: apiKey }),
      ),
      end,
    };
  } catch (thrown) {
    await end();
    throw thrown;
  }
}

/** Returns a function that asks every node for its state. */
async function startNodes(
  count: number,
  actorFile: string,
  processes: Processes,
  nats: NatsCluster | undefined,
): Promise<(request?: NodeRequest) => Promise<readonly NodeReply[]>> {
  const children: ChildProcess[] = [];
  const ask = (child: ChildProcess, request: NodeRequest = {}): Promise<NodeReply> => {
    child.send(request);
    return processes.nextMessage(child);
  };
  while (children.length < count) {
    const name = `n${children.length + 1}`;
    const invited = children[0] && (await ask(children[0], { invite: name }));
    const cluster =
      nats && (invited ? { join: invited.invitation } : { natsUrl: nats.urls.join() });
    const options = { dataDir: join(processes.folder, name), cluster, actorFile };
    const [child] = await processes.fork('skein-node.ts', options);
    children.push(child);
  }
  const askAll = (request?: NodeRequest) =>
    Promise.all(children.map((child) => ask(child, request)));
  const isBalanced = async (): Promise<boolean> => {
    const owned = (await askAll()).map(({ partitions }) => partitions);
    return !owned.includes(0) && owned.reduce((sum, each) => sum + each) === LIMITS.partitions;
  };
  if (nats) await until('the partitions are balanced', isBalanced, BALANCED_MS);
  return askAll;
}

function counterOf(kind: string, nodes: readonly NodeReply[]): Counter {
  const headers = nodes.map(({ apiKey }) => ({ authorization: `Bearer ${apiKey}` }));
  return {
    name: kind,
    ports: nodes.map(({ port }) => port),
    request: (node, key, type) => ({
      path: `/v1/actors/${kind}`,
      body: { key, type, payload: 1 },
      headers: headers[node] ?? {},
    }),
    countIn: (response) => Object(response).reply,
  };
}
