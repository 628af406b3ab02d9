/**
 * A JetStream cluster, or a single nats-server. Each server is a process that can be killed and
 * restarted.
 */
import { randomUUID } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import type { ProcessHandle } from '../../contracts/index.ts';
import { findProgram, realProcesses } from '../../host/index.ts';
import { freePort } from './ports.ts';
import { startRouteProxies } from './route-proxies.ts';
import { until } from './until.ts';

export interface NatsCluster {
  readonly urls: readonly string[];
  /** Kills a server with SIGKILL. Its data stays. */
  readonly kill: (at: number) => Promise<void>;
  /** Starts a server again on its ports and data, killing it first if it is running. */
  readonly restart: (at: number) => Promise<void>;
  /**
   * Restarts a server that the others need for a majority, and waits for a leader. On 2.10.27, about one
   * start in 25 on a busy machine leaves the server's Raft messages undelivered, so that start is repeated.
   */
  readonly rejoin: (at: number) => Promise<void>;
  /** Restarts each server that fails its health check, as one does after a start of that kind. */
  readonly repair: () => Promise<void>;
  /** Partitions a server from the others, but not from its clients. Returns a function that heals it. */
  readonly isolate: (at: number) => () => void;
  /** Returns the server that leads a stream, waiting for an election. */
  readonly leaderOf: (stream: string) => Promise<number>;
  /** Makes the leaders of a stream step down until a given server leads it. */
  readonly moveLeader: (stream: string, to: number) => Promise<void>;
  /** Returns how many messages each server's own replica of a stream holds. */
  readonly messagesIn: (stream: string) => Promise<readonly (number | undefined)[]>;
  /** Waits until JetStream can place a stream on every running server. */
  readonly ready: () => Promise<void>;
  readonly close: () => Promise<void>;
}

const SERVERS = 3;
/** A new leader has heard from every follower after a few heartbeats. */
const SETTLE_MS = 4_000;
const FORM_TRIES = 5;
/** Time for two elections, each of which may start after 9 s. */
const ELECTIONS_MS = 20_000;

export interface NatsClusterOptions {
  /** Added to each server's configuration. */
  readonly config?: string;
  /** Returns the `max_file_store` of a server that starts. */
  readonly storage?: () => string;
  /** Sends the routes through this process, which `isolate` needs. */
  readonly isPartitionable?: boolean;
  /** Receives what the servers log. */
  readonly onLog?: (at: number, bytes: Uint8Array) => void;
}

/** Resolves when the servers have elected a leader. */
export async function startNatsCluster(
  servers = SERVERS,
  { config: added = '', isPartitionable = false, storage, onLog }: NatsClusterOptions = {},
): Promise<NatsCluster> {
  const found = await findProgram({ program: 'nats-server', debianPackage: 'nats-server' });
  if (!found.ok) throw new Error(found.error.message);
  const program = found.value;
  const folder = await mkdtemp(join(tmpdir(), 'skein-nats-cluster-'));
  const ports = await Promise.all(Array.from({ length: servers }, freePort));
  const routePorts = await Promise.all(Array.from({ length: servers }, freePort));
  const monitorPorts = await Promise.all(Array.from({ length: servers }, freePort));
  const proxies = isPartitionable ? await startRouteProxies(routePorts) : undefined;
  const clusterBlock = (at: number): string => {
    const routes = (proxies?.portsFrom(at) ?? routePorts).map((port) => `nats://127.0.0.1:${port}`);
    const advertise = proxies ? `, advertise: "127.0.0.1:${proxies.deadEnd}"` : '';
    return `cluster { name: test, listen: "127.0.0.1:${routePorts[at]}", routes: [${routes}]${advertise} }`;
  };
  const running: (ProcessHandle | undefined)[] = [];
  const exits: Promise<void>[] = [];

  const start = async (at: number): Promise<void> => {
    const file = join(folder, `${at}.conf`);
    const config = [
      `server_name: s${at}`,
      `host: "127.0.0.1"`,
      `port: ${ports[at]}`,
      `jetstream { store_dir: ${JSON.stringify(join(folder, `s${at}`))}`,
      storage ? `max_file_store: ${storage()} }` : '}',
      `http: "127.0.0.1:${monitorPorts[at]}"`,
      servers > 1 ? clusterBlock(at) : '',
      added,
    ];
    await writeFile(file, `${config.join('\n')}\n`);
    const handle = realProcesses.start({ file: program, args: ['-c', file], env: {} });
    let output = '';
    handle.onStderr((bytes) => {
      onLog?.(at, bytes);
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
  const restart = async (at: number): Promise<void> => {
    await kill(at);
    await start(at);
  };
  const restartUntil = async (
    at: number,
    hasJoined: (monitorPort: number) => Promise<unknown>,
  ): Promise<void> => {
    const isMember = () => hasJoined(monitorPorts[at] ?? 0);
    for (let tries = 1; tries <= FORM_TRIES; tries++) {
      if (await until('the server has joined', isMember, ELECTIONS_MS).catch(() => false)) return;
      await restart(at);
    }
    throw new Error(`server ${at} did not rejoin its cluster`);
  };
  for (let tries = 1; ; tries++) {
    await Promise.all(ports.map((_, at) => start(at)));
    if (servers === 1 || (await hasFormed(monitorPorts))) break;
    for (let at = 0; at < servers; at++) await kill(at);
    for (let at = 0; at < servers; at++) await rm(join(folder, `s${at}`), { recursive: true });
    if (tries === FORM_TRIES) throw new Error('the nats-servers did not form one cluster');
  }
  const urls = ports.map((port) => `nats://127.0.0.1:${port}`);
  const replicasOf = (stream: string) =>
    Promise.all(monitorPorts.map((port) => replicaAt(port, stream).catch(() => undefined)));
  const leaderOf = async (stream: string): Promise<number> => {
    let leader = -1;
    const isElected = async (): Promise<boolean> => {
      const replicas = await replicasOf(stream);
      leader = replicas.findIndex((each, at) => each?.cluster?.leader === `s${at}`);
      return leader >= 0;
    };
    await until(`${stream} has a leader`, isElected, 60_000);
    return leader;
  };
  return {
    urls,
    kill,
    restart,
    rejoin: async (at) => {
      await restart(at);
      await restartUntil(at, async (port) => (await jszAt(port)).meta_cluster?.leader);
    },
    repair: async () => {
      for (let at = 0; at < servers; at++)
        await restartUntil(
          at,
          async (port) => (await fetch(`http://127.0.0.1:${port}/healthz`)).ok,
        );
    },
    isolate: (at) => {
      if (!proxies) throw new Error('isolate needs the option isPartitionable');
      return proxies.isolate(at);
    },
    leaderOf,
    moveLeader: async (stream, to) => {
      await using connection = await connect({ servers: urls });
      while ((await leaderOf(stream)) !== to)
        await connection.request(`$JS.API.STREAM.LEADER.STEPDOWN.${stream}`).catch(() => undefined);
    },
    messagesIn: async (stream) => (await replicasOf(stream)).map((each) => each?.state.messages),
    ready: () => untilPlaceable(urls.filter((_, at) => running[at])),
    close: async () => {
      for (let at = 0; at < servers; at++) await kill(at);
      proxies?.close();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

interface Replica {
  readonly name: string;
  readonly cluster?: { readonly leader?: string };
  readonly state: { readonly messages: number };
}

interface Jsz {
  readonly meta_cluster?: { readonly leader?: string; readonly replicas?: readonly unknown[] };
  readonly account_details?: readonly { readonly stream_detail?: readonly Replica[] }[];
}

/** Reads one server's own view from its monitoring port. The JetStream API would answer for the leader. */
const jszAt = async (port: number): Promise<Jsz> =>
  (await (await fetch(`http://127.0.0.1:${port}/jsz?streams=true`)).json()) as Jsz;

/** A new cluster sometimes elects no leader, or one that does not count the server which started last. */
async function hasFormed(monitorPorts: readonly number[]): Promise<boolean> {
  const followers = async (): Promise<number> => {
    const all = await Promise.all(monitorPorts.map(jszAt));
    const leader = all.find(({ meta_cluster }, at) => meta_cluster?.leader === `s${at}`);
    return leader?.meta_cluster?.replicas?.length ?? 0;
  };
  if (!(await until('the servers have a leader', followers, 60_000).catch(() => 0))) return false;
  const hasAll = async (): Promise<boolean> => (await followers()) === monitorPorts.length - 1;
  return until('it counts every server', hasAll, SETTLE_MS).catch(() => false);
}

async function replicaAt(port: number, stream: string): Promise<Replica | undefined> {
  const { account_details: accounts = [] } = await jszAt(port);
  return accounts.flatMap((each) => each.stream_detail ?? []).find(({ name }) => name === stream);
}

async function untilPlaceable(urls: string[]): Promise<void> {
  const connection = await connect({ servers: urls });
  try {
    const { streams } = await jetstreamManager(connection, { timeout: 1_000, checkAPI: false });
    // One name serves all tries, so that a try which was merely slow completes the next.
    const name = `READY_${randomUUID()}`;
    let failure: unknown;
    const isPlaced = (): Promise<unknown> =>
      streams
        .add({ name, num_replicas: urls.length, max_bytes: 65_536 })
        .catch((thrown: unknown) => {
          failure = thrown;
        });
    await until('JetStream is ready', isPlaced, 60_000).catch((cause: Error) => {
      throw new Error(`${cause.message}: ${failure}`, { cause });
    });
    await streams.delete(name).catch(() => undefined);
  } finally {
    await connection.close();
  }
}
