/**
 * Starts the processes of the test network: the nats-server at the rendezvous, and a node on each
 * machine.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { MachineReport, MachineRequest } from './commands.ts';
import { nowMs, until } from './now.ts';
import { type MachineName, RELAY, RENDEZVOUS, type Topology } from './topology.ts';

const MACHINE = fileURLToPath(new URL('./machine.ts', import.meta.url));
const SLOW_RELAY = fileURLToPath(new URL('./slow-relay.ts', import.meta.url));
const NODE = [process.execPath, '--disable-warning=ExperimentalWarning'] as const;
const ANSWER_MS = 60_000;

/** A member status change that a node logged. */
export interface Seen {
  readonly node: string;
  readonly status: string;
  readonly atMs: number;
}

export interface Machine {
  readonly name: MachineName;
  readonly id: () => string;
  /** When the process was spawned, joined the cluster, and became ready. */
  readonly times: { startedMs: number; joinedMs: number; readyMs: number };
  /** Every member status change that the node logged, in order. */
  readonly seen: readonly Seen[];
  /** The node's current status for every member that it has seen. */
  readonly view: () => ReadonlyMap<string, string>;
  /** The node's other log lines. */
  readonly warnings: readonly string[];
  readonly say: <T = unknown>(request: MachineRequest) => Promise<T>;
  readonly report: () => Promise<MachineReport>;
  readonly end: () => Promise<void>;
}

const children = new Set<ChildProcess>();

/** Kills every process that was started here. */
export function endAll(): void {
  for (const child of children) child.kill('SIGKILL');
}

function start(args: readonly string[], stderr: 'pipe' | 'ignore'): ChildProcess {
  const child = spawn('ip', args, { stdio: ['pipe', 'pipe', stderr] });
  children.add(child);
  child.once('exit', () => children.delete(child));
  // A process may be killed while a command is being written to it.
  child.stdin?.on('error', () => undefined);
  return child;
}

async function end(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exited = once(child, 'exit');
  child.kill('SIGKILL');
  await exited;
}

/**
 * Starts the nats-server. JetStream stores its data in the network's folder, so it survives a
 * restart.
 * @returns a function that kills the server with SIGKILL
 */
export async function startRendezvous(network: Topology): Promise<() => Promise<void>> {
  const store = ['-js', '-sd', join(network.folder, 'jetstream')];
  const address = ['-a', RENDEZVOUS.host, '-p', String(RENDEZVOUS.port)];
  const args = ['nats-server', ...address, ...store];
  const child = spawn('ip', network.inside('net', ...args), {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  children.add(child);
  let said = '';
  child.stderr?.on('data', (bytes) => {
    said = `${said}${bytes}`.slice(-4_096);
  });
  await until('the nats-server is ready', () => said.includes('Server is ready'), 10_000);
  return () => end(child);
}

/**
 * Starts a delaying relay between each LAN and the rendezvous, and returns a function that stops
 * both.
 */
export async function startRelays(
  network: Topology,
  delayMs: number,
): Promise<() => Promise<void>> {
  const args = [RELAY.host, RELAY.port, RENDEZVOUS.host, RENDEZVOUS.port, delayMs].map(String);
  const relays = ['ra', 'rb'].map((router) =>
    start(network.inside(router, ...NODE, SLOW_RELAY, ...args), 'ignore'),
  );
  await Promise.all(relays.map((relay) => once(relay.stdout as NodeJS.ReadableStream, 'data')));
  return async () => {
    await Promise.all(relays.map(end));
  };
}

let starts = 0;

/** Starts a node with a new data directory. `times.readyMs` is set once it is ready. */
export function startMachine(
  network: Topology,
  name: MachineName,
  { cluster, at = RENDEZVOUS }: { cluster: string; at?: { host: string; port: number } },
): Machine {
  const data = join(network.folder, name, `data-${++starts}`);
  const url = `nats://${at.host}:${at.port}`;
  const command = [...NODE, MACHINE, url, network.addressOf(name), data, cluster];
  const times = { startedMs: nowMs(), joinedMs: 0, readyMs: 0 };
  const child = start(network.onMachine(name, ...command), 'pipe');
  const answers = new Map<number, (answer: never) => void>();
  const seen: Seen[] = [];
  const view = new Map<string, string>();
  const warnings: string[] = [];
  let id = '';
  let asked = 0;
  let failed: string | undefined;

  createInterface(child.stdout as NodeJS.ReadableStream).on('line', (line) => {
    const said = JSON.parse(line);
    if (said.id !== undefined) {
      answers.get(said.id)?.(said.answer as never);
      answers.delete(said.id);
    } else if (said.phase?.startsWith('cluster')) times.joinedMs = said.atMs;
    else if (said.ready) {
      id = said.ready;
      times.readyMs = said.atMs;
    } else if (said.failed) failed = said.failed;
  });
  createInterface(child.stderr as NodeJS.ReadableStream).on('line', (line) => {
    const logged = parsed(line);
    if (typeof logged?.member === 'string' && typeof logged.status === 'string') {
      seen.push({ node: logged.member, status: logged.status, atMs: nowMs() });
      view.set(logged.member, logged.status);
    } else warnings.push(line.slice(0, 300));
  });
  child.once('exit', (code) => {
    failed ??= `${name} exited with code ${code}`;
  });

  const say = <T>(request: MachineRequest): Promise<T> =>
    new Promise((resolve, reject) => {
      const commandId = ++asked;
      const timer = setTimeout(
        () =>
          reject(
            new Error(
              `${name} did not answer ${request.do}: ${failed ?? 'the process is still running'}`,
            ),
          ),
        ANSWER_MS,
      );
      answers.set(commandId, (answer) => {
        clearTimeout(timer);
        resolve(answer);
      });
      child.stdin?.write(`${JSON.stringify({ id: commandId, ...request })}\n`);
    });
  return {
    name,
    id: () => {
      if (failed !== undefined) throw new Error(failed);
      return id;
    },
    times,
    seen,
    view: () => view,
    warnings,
    say,
    report: () => say<MachineReport>({ do: 'report' }),
    end: () => end(child),
  };
}

export async function startMachines(
  network: Topology,
  names: readonly MachineName[],
  options: { cluster: string; at?: { host: string; port: number } },
): Promise<readonly Machine[]> {
  const machines = names.map((name) => startMachine(network, name, options));
  await until('all nodes are ready', () => machines.every(({ id }) => id() !== ''), 60_000);
  return machines;
}

/** Returns whether every machine sees every other as alive. */
export const allSeeAll = (machines: readonly Machine[]): boolean =>
  machines.every(({ name, view }) =>
    machines.every((other) => other.name === name || view().get(other.id()) === 'alive'),
  );

/** Returns the time of the latest member status change on any machine. */
export const lastSeenMs = (machines: readonly Machine[]): number =>
  Math.max(...machines.flatMap(({ seen }) => seen.map(({ atMs }) => atMs)));

function parsed(line: string): Record<string, unknown> | undefined {
  try {
    return JSON.parse(line) as Record<string, unknown>;
  } catch {
    return undefined;
  }
}
