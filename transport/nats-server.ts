/**
 * A nats-server of our own: on a free loopback port, with JetStream, for the members of a cluster, its configuration in a file that
 * an operator may keep. When it dies it is started again on the same port, with growing delays, so that clients find it where it
 * was.
 */

import { join } from 'node:path';
import {
  type Clock,
  failure,
  LIMITS,
  type Log,
  type Processes,
  type ProcessHandle,
  type Random,
  type Result,
  reasonOf,
  sleep,
  success,
  type Timers,
} from '../contracts/index.ts';
import { dyingWithParent, endLeftover, makeFolder, pidIn } from '../host/index.ts';
import { backoffDelayMs } from './backoff.ts';
import type { MemberLine } from './member-keys.ts';
import { lastPort, writeServerConfig, writeUsers } from './nats-config.ts';
import type { ServerAccess } from './nats-users.ts';
import { keyText, nodeKeyOf } from './node-key.ts';
import { type SlowConsumerCount, SlowConsumers } from './slow-consumers.ts';

export interface NatsServerOptions {
  /** The program, found already (`findProgram`). */
  readonly program: string;
  /** Holds `nats-server.conf`, `users.conf` and JetStream's files; made when it is missing. */
  readonly dataDir: string;
  /** Who gets in, each to what a member needs. Default: whoever reaches the port may do anything. */
  readonly access?: ServerAccess;
  readonly processes: Processes;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  /** Default: that of the last start, else a free one. */
  readonly port?: number;
  /** Asks a server for a sign of life. One that gives none for LIMITS.nodeHangMs is killed and started again. Default: it is not asked. */
  readonly isAlive?: (host: string, port: number) => Promise<boolean>;
}

/** A nats-server that Skein has started and keeps running. */
export interface NatsServer {
  readonly url: string;
  readonly port: number;
  /** These get in from now on, and nobody else; who is in and not among them is put out. Failure: FILE_UNWRITABLE. */
  readonly admit: (members: readonly MemberLine[]) => Result<void>;
  readonly slowConsumers: () => SlowConsumerCount;
  /** Whether it gave a sign of life when it was last asked, which it is each second. */
  readonly isAnswering: () => boolean;
  /** Of the process that runs now. */
  readonly pid: () => number | undefined;
  /** Ends the process, which is started again at once. */
  readonly restart: () => void;
  /** Ends the process for good; settles when it has exited. */
  readonly close: () => Promise<void>;
}

const START_MS = 10_000;
const RESTART = { minMs: 100, maxMs: 5_000, jitterRatio: 0.2 };
/** After this long a start counts as good, and the delays begin anew. */
const STEADY_MS = 30_000;
/** For its last port, on which others look for the server. */
const PORT_TRIES = 40;
const PORT_RETRY_MS = 250;
const PATIENT_TRIES = 12;
const PID_FILE = 'nats-server.pid';
const SAID_BYTES = 4_096;
const ASK_EVERY_MS = 1_000;
const LISTENING = /Listening for client connections on (\S*):(\d+)/;
const READY = /Server is ready/;
const SLOW = /Slow Consumer/;
const ANY_ADDRESS = ['0.0.0.0', '::', '[::]', ''];

/** Failures: NATS_FAILED, FILE_UNWRITABLE. */
export async function startNatsServer(options: NatsServerOptions): Promise<Result<NatsServer>> {
  const { dataDir, access, clock, log } = options;
  try {
    makeFolder(dataDir);
    if (access) writeUsers(dataDir, access);
    const last = options.port ?? (await lastPort(dataDir));
    const { file, isKept } = await writeServerConfig({ dataDir, port: last ?? -1, access });
    if (isKept)
      log.info('nats-server runs with the configuration that the operator keeps', { file });
    const slow = new SlowConsumers(clock, log);
    // Each start writes its own.
    const before = pidIn(join(dataDir, PID_FILE));
    let first = await startOnce(options, ['-c', file], slow);
    const isMovable = !first.ok && last !== undefined && options.port === undefined && !isKept;
    // One that was killed may still end; one that stands still never does.
    for (let tries = 1; isMovable && !first.ok && tries < PORT_TRIES; tries++) {
      if (tries === PATIENT_TRIES && endLeftover(before, dataDir))
        log.warn('a nats-server of an earlier start did not end and was killed', { port: last });
      await sleep(options.timers, PORT_RETRY_MS);
      first = await startOnce(options, ['-c', file], slow);
    }
    if (isMovable && !first.ok && !(access && hasGuests(access))) {
      log.warn('nats-server cannot have its last port, and takes another', { port: last });
      await writeServerConfig({ dataDir, port: -1, access });
      first = await startOnce(options, ['-c', file], slow);
    }
    if (!first.ok) return first;
    // On this port from now on, whatever the file says of it.
    const { port: found } = first.value;
    if (!isKept) await writeServerConfig({ dataDir, port: found, access });
    const args = ['-c', file, '-p', String(found)];
    return success(supervise(options, args, first.value, slow));
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: dataDir, reason: reasonOf(thrown) });
  }
}

/** Groups of others know the server by its port. */
const hasGuests = ({ keySeed, members }: ServerAccess): boolean => {
  const own = keyText(nodeKeyOf(keySeed).publicKey);
  return members.some(({ kind, key }) => kind === 'group' && key !== own);
};

interface Started {
  readonly handle: ProcessHandle;
  readonly host: string;
  readonly port: number;
}

/** Settles when the server says that it is ready, or with what it said instead. */
function startOnce(
  options: NatsServerOptions,
  args: readonly string[],
  slow: SlowConsumers,
): Promise<Result<Started>> {
  const { program, processes, timers } = options;
  // In a group of its own: the Ctrl-C that is meant for its owner does not reach it, and it serves until its owner ends it.
  const all = [...args, '-P', join(options.dataDir, PID_FILE)];
  const spec = { file: program, args: all, env: {}, isGroup: true };
  // By SIGTERM, so that it puts its files in order.
  const handle = dyingWithParent(processes, 'TERM').start(spec);
  const { promise, resolve } = Promise.withResolvers<Result<Started>>();
  let said = '';
  const fail = (reason: string): void => {
    resolve(failure('NATS_FAILED', { reason: `${reason}: ${lastLines(said)}` }));
  };
  const timer = timers.after(START_MS, () => {
    fail(`nats-server was not ready in ${START_MS} ms`);
    handle.kill();
  });
  let line = '';
  handle.onStderr((bytes) => {
    const text = Buffer.from(bytes).toString('utf8');
    const lines = (line + text).split('\n');
    line = (lines.pop() ?? '').slice(-SAID_BYTES);
    for (const each of lines) if (SLOW.test(each)) slow.add(each);
    said = (said + text).slice(-SAID_BYTES);
    const [, host = '', port] = LISTENING.exec(said) ?? [];
    if (port === undefined || !READY.test(said)) return;
    timer.cancel();
    resolve(success({ handle, host, port: Number(port) }));
  });
  handle.onExit(({ exitCode, signal }) => {
    timer.cancel();
    fail(`nats-server ended (${signal ?? `exit code ${exitCode}`})`);
  });
  return promise;
}

const lastLines = (said: string): string =>
  said.trim().split('\n').slice(-3).join(' | ') || 'silent';

function supervise(
  options: NatsServerOptions,
  args: readonly string[],
  first: Started,
  slow: SlowConsumers,
): NatsServer {
  const { clock, timers, random, log } = options;
  const { port } = first;
  const host = ANY_ADDRESS.includes(first.host) ? '127.0.0.1' : first.host;
  let running: ProcessHandle | undefined;
  let isClosed = false;
  let attempt = 0;
  let exited = Promise.resolve();
  const watch = (handle: ProcessHandle): void => {
    running = handle;
    const sinceMs = clock.monotonicMs();
    exited = new Promise((resolve) => {
      handle.onExit(({ exitCode, signal }) => {
        running = undefined;
        resolve();
        if (isClosed) return;
        attempt = clock.monotonicMs() - sinceMs > STEADY_MS ? 1 : attempt + 1;
        const delayMs = backoffDelayMs(RESTART, attempt, random);
        log.error('nats-server ended and is started again', { exitCode, signal, delayMs });
        timers.after(delayMs, restart);
      });
    });
  };
  let access = options.access;
  const write = (): Result<void> => {
    try {
      if (access) writeUsers(options.dataDir, access);
      return success(undefined);
    } catch (thrown) {
      return failure('FILE_UNWRITABLE', { file: options.dataDir, reason: reasonOf(thrown) });
    }
  };
  const restart = async (): Promise<void> => {
    if (isClosed) return;
    // It does not start without the file, whoever removed it.
    write();
    const again = await startOnce(options, args, slow);
    if (again.ok && isClosed) again.value.handle.kill();
    else if (again.ok) watch(again.value.handle);
    else {
      attempt++;
      log.error('nats-server could not be started', { error: again.error });
      timers.after(backoffDelayMs(RESTART, attempt, random), restart);
    }
  };
  watch(first.handle);
  let silentSinceMs: number | undefined;
  const look = async (): Promise<void> => {
    if (isClosed || !options.isAlive) return;
    const isAlive = running === undefined || (await options.isAlive(host, port));
    const nowMs = clock.monotonicMs();
    const silentMs = nowMs - (silentSinceMs ?? nowMs);
    if (isAlive) {
      if (silentMs > 0) log.warn('nats-server answers again', { silentMs: Math.round(silentMs) });
      silentSinceMs = undefined;
    } else if (silentSinceMs === undefined) {
      silentSinceMs = nowMs;
      log.warn('nats-server does not answer', { pid: running?.pid });
    } else if (silentMs >= LIMITS.nodeHangMs) {
      log.error('nats-server hangs and is killed', { silentMs: Math.round(silentMs) });
      silentSinceMs = undefined;
      running?.kill();
    }
    timers.after(ASK_EVERY_MS, look);
  };
  timers.after(ASK_EVERY_MS, look);
  return {
    url: `nats://${host}:${port}`,
    port,
    slowConsumers: () => slow.seen(),
    isAnswering: () => silentSinceMs === undefined && running !== undefined,
    pid: () => running?.pid,
    restart: () => running?.kill(),
    admit: (members) => {
      access = access && { ...access, members };
      const written = write();
      if (written.ok) running?.reload?.();
      return written;
    },
    close: async () => {
      isClosed = true;
      running?.kill();
      await exited;
    },
  };
}
