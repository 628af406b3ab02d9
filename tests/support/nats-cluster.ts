/**
 * A JetStream cluster, or a single nats-server. Each server is a process that can be killed and
 * restarted.
 */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import type { ProcessHandle } from '../../contracts/index.ts';
import { findProgram, realProcesses } from '../../host/index.ts';
import { freePort } from './ports.ts';
import { until } from './until.ts';

export interface NatsCluster {
  readonly urls: readonly string[];
  /** Kills a server with SIGKILL. Its data stays. */
  readonly kill: (at: number) => Promise<void>;
  /** Starts a server again on its ports and data, killing it first if it is running. */
  readonly restart: (at: number) => Promise<void>;
  /** Waits until JetStream can place a stream on every running server. */
  readonly ready: () => Promise<void>;
  readonly close: () => Promise<void>;
}

const SERVERS = 3;

/**
 * Resolves when the servers listen, which is before they have elected a leader. `jetstream` is
 * added to each server's `jetstream` block.
 */
export async function startNatsCluster(servers = SERVERS, jetstream = ''): Promise<NatsCluster> {
  const found = await findProgram({ program: 'nats-server', debianPackage: 'nats-server' });
  if (!found.ok) throw new Error(found.error.message);
  const program = found.value;
  const folder = await mkdtemp(join(tmpdir(), 'skein-nats-cluster-'));
  const ports = await Promise.all(Array.from({ length: servers }, freePort));
  const routePorts = await Promise.all(Array.from({ length: servers }, freePort));
  const routes = routePorts.map((port) => `nats://127.0.0.1:${port}`).join(', ');
  const running: (ProcessHandle | undefined)[] = [];
  const exits: Promise<void>[] = [];

  const start = async (at: number): Promise<void> => {
    const file = join(folder, `${at}.conf`);
    const config = [
      `server_name: s${at}`,
      `host: "127.0.0.1"`,
      `port: ${ports[at]}`,
      `jetstream { store_dir: ${JSON.stringify(join(folder, `s${at}`))}\n${jetstream} }`,
      ...(servers > 1
        ? [`cluster { name: test, listen: "127.0.0.1:${routePorts[at]}", routes: [${routes}] }`]
        : []),
    ];
    await writeFile(file, `${config.join('\n')}\n`);
    const handle = realProcesses.start({ file: program, args: ['-c', file], env: {} });
    let output = '';
    handle.onStderr((bytes) => {
      output = (output + Buffer.from(bytes).toString('utf8')).slice(-10_000);
    });
    exits[at] = new Promise((resolve) => handle.onExit(() => resolve()));
    running[at] = handle;
    await until(`server ${at} listens`, () => output.includes('Server is ready'));
  };
  const kill = async (at: number): Promise<void> => {
    running[at]?.kill();
    running[at] = undefined;
    await exits[at];
  };
  for (let at = 0; at < servers; at++) await start(at);
  const urls = ports.map((port) => `nats://127.0.0.1:${port}`);
  return {
    urls,
    kill,
    restart: async (at) => {
      await kill(at);
      await start(at);
    },
    ready: () => untilPlaceable(urls.filter((_, at) => running[at])),
    close: async () => {
      for (let at = 0; at < servers; at++) await kill(at);
      await rm(folder, { recursive: true, force: true });
    },
  };
}

async function untilPlaceable(urls: string[]): Promise<void> {
  const connection = await connect({ servers: urls });
  try {
    const { streams } = await jetstreamManager(connection, { timeout: 1_000, checkAPI: false });
    let attempt = 0;
    const isPlaceable = async (): Promise<boolean> => {
      const name = `READY_${process.pid}_${attempt++}`;
      await streams.add({ name, num_replicas: urls.length });
      return streams.delete(name);
    };
    await until('JetStream is ready', () => isPlaceable().catch(() => false), 60_000);
  } finally {
    await connection.close();
  }
}
