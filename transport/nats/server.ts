/**
 * Runs a managed nats-server with JetStream on a free loopback port, for the members of one
 * cluster. An operator may take over its configuration file. If the server exits, it is restarted
 * with backoff on the same port, so that clients can reconnect.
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
} from '../../contracts/index.ts';
import {
  dyingWithParent,
  makeFolder,
  outlivingParent,
  pidIn,
  stopLeftover,
} from '../../host/index.ts';
import { backoffDelayMs } from '../backoff.ts';
import type { MemberLine } from '../identity/member-keys.ts';
import { keyText, nodeKeyOf } from '../identity/node-key.ts';
import { refuseDowngrade } from './downgrade.ts';
import { lastPort, writeServerConfig, writeUsers } from './server-config.ts';
import { type SlowConsumerCount, SlowConsumers } from './slow-consumers.ts';
import { type ServerAccess, usersConfig } from './users.ts';

export interface NatsServerOptions {
  /** The path of the nats-server executable (see `findProgram`). */
  readonly program: string;
  /** Holds `nats-server.conf`, `users.conf` and JetStream's files. It is created if missing. */
  readonly dataDir: string;
  /**
   * The clients to admit, each with a member's permissions. Without it, any client has full access.
   */
  readonly access?: ServerAccess;
  /** Syncs each write to disk before it is acknowledged, which takes nats-server 2.10. */
  readonly syncsAlways?: boolean;
  readonly processes: Processes;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  /** Defaults to the port of the previous start, or else a free port. */
  readonly port?: number;
  /**
   * An optional liveness probe. A server that fails it for `LIMITS.nodeHangMs` is killed and
   * restarted.
   */
  readonly isAlive?: (host: string, port: number) => Promise<boolean>;
  /**
   * Returns the IDs of the processes for which the server keeps running if this process dies. By
   * default it exits with this process.
   */
  readonly dependents?: (() => readonly number[]) | undefined;
}

/** A nats-server process that Skein starts and supervises. */
export interface NatsServer {
  readonly url: string;
  readonly port: number;
  /**
   * Replaces the admitted members and disconnects all other clients. Fails with FILE_UNWRITABLE.
   */
  readonly admit: (members: readonly MemberLine[]) => Result<void>;
  readonly slowConsumers: () => SlowConsumerCount;
  /** Whether the latest liveness probe succeeded. The probe runs every second. */
  readonly isAnswering: () => boolean;
  /** The ID of the current server process. */
  readonly pid: () => number | undefined;
  /** Kills the process so that it is restarted. */
  readonly restart: () => void;
  /** Stops the server permanently. Resolves when the process has exited. */
  readonly close: () => Promise<void>;
}

const START_MS = 10_000;
const RESTART = { minMs: 100, maxMs: 5_000, jitterRatio: 0.2 };
/** A server that has run this long is considered stable, and the backoff is reset. */
const STEADY_MS = 30_000;
/** How many times to try the previous port, where clients expect the server. */
const PORT_TRIES = 40;
const PORT_RETRY_MS = 250;
const PID_FILE = 'nats-server.pid';
const OUTPUT_BYTES = 4_096;
const PROBE_INTERVAL_MS = 1_000;
const LISTENING = /Listening for client connections on (\S*):(\d+)/;
const READY = /Server is ready/;
const SLOW = /Slow Consumer/;
const ANY_ADDRESS = ['0.0.0.0', '::', '[::]', ''];

/** Starts the server and supervises it. Fails with NATS_FAILED or FILE_UNWRITABLE. */
export async function startNatsServer(options: NatsServerOptions): Promise<Result<NatsServer>> {
  const { dataDir, access, syncsAlways, clock, log } = options;
  const configure = (port: number) => writeServerConfig({ dataDir, port, access, syncsAlways });
  try {
    makeFolder(dataDir);
    const tooOld = await refuseDowngrade(options.program, dataDir);
    if (tooOld) return tooOld;
    if (access) writeUsers(dataDir, access);
    const last = options.port ?? (await lastPort(dataDir));
    const { file, isKept } = await configure(last ?? -1);
    if (isKept) log.info('nats-server is using an operator-maintained configuration', { file });
    const slow = new SlowConsumers(clock, log);
    // The previous server may have outlived its parent, and two must not share JetStream's files.
    if (await stopLeftover(pidIn(join(dataDir, PID_FILE)), dataDir, options.timers))
      log.warn('stopped a leftover nats-server from an earlier start', { port: last });
    let first = await startOnce(options, ['-c', file], slow);
    const isMovable = !first.ok && last !== undefined && options.port === undefined && !isKept;
    // The previous port may be in use for a moment.
    for (let tries = 1; isMovable && !first.ok && tries < PORT_TRIES; tries++) {
      await sleep(options.timers, PORT_RETRY_MS);
      first = await startOnce(options, ['-c', file], slow);
    }
    if (isMovable && !first.ok && !(access && hasOtherGroups(access))) {
      log.warn('previous nats-server port is unavailable; using another', { port: last });
      await configure(-1);
      first = await startOnce(options, ['-c', file], slow);
    }
    if (!first.ok) return first;
    // Restarts use this port, whatever the configuration file says.
    const { port: found } = first.value;
    if (!isKept) await configure(found);
    const args = ['-c', file, '-p', String(found)];
    return success(supervise(options, args, first.value, slow));
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: dataDir, reason: reasonOf(thrown) });
  }
}

/**
 * Returns whether other groups have joined. They know the server by its port, so it must not
 * change.
 */
const hasOtherGroups = ({ keySeed, members }: ServerAccess): boolean => {
  const own = keyText(nodeKeyOf(keySeed).publicKey);
  return members.some(({ kind, key }) => kind === 'group' && key !== own);
};

interface Started {
  readonly handle: ProcessHandle;
  readonly host: string;
  readonly port: number;
}

/** Resolves when the server logs that it is ready, or with its last output if it fails. */
function startOnce(
  options: NatsServerOptions,
  args: readonly string[],
  slow: SlowConsumers,
): Promise<Result<Started>> {
  const { program, processes, timers, dependents } = options;
  // A separate process group keeps Ctrl-C from reaching the server, so it serves until its owner
  // stops it.
  const all = [...args, '-P', join(options.dataDir, PID_FILE)];
  const spec = { file: program, args: all, env: {}, isGroup: true };
  // SIGTERM lets the server flush its files.
  const starter = dependents
    ? outlivingParent(processes, dependents)
    : dyingWithParent(processes, 'TERM');
  const handle = starter.start(spec);
  const { promise, resolve } = Promise.withResolvers<Result<Started>>();
  let output = '';
  const fail = (reason: string): void => {
    resolve(failure('NATS_FAILED', { reason: `${reason}: ${lastLines(output)}` }));
  };
  const timer = timers.after(START_MS, () => {
    fail(`nats-server was not ready within ${START_MS} ms`);
    handle.kill();
  });
  let line = '';
  handle.onStderr((bytes) => {
    const text = Buffer.from(bytes).toString('utf8');
    const lines = (line + text).split('\n');
    line = (lines.pop() ?? '').slice(-OUTPUT_BYTES);
    for (const each of lines) if (SLOW.test(each)) slow.add(each);
    output = (output + text).slice(-OUTPUT_BYTES);
    const [, host = '', port] = LISTENING.exec(output) ?? [];
    if (port === undefined || !READY.test(output)) return;
    timer.cancel();
    resolve(success({ handle, host, port: Number(port) }));
  });
  handle.onExit(({ exitCode, signal }) => {
    timer.cancel();
    fail(`nats-server exited (${signal ?? `exit code ${exitCode}`})`);
  });
  return promise;
}

const lastLines = (output: string): string =>
  output.trim().split('\n').slice(-3).join(' | ') || 'silent';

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
        log.error('nats-server exited; restarting', { exitCode, signal, delayMs });
        timers.after(delayMs, restart);
      });
    });
  };
  let access = options.access;
  let writtenUsers = access && usersConfig(access);
  const write = (): Result<void> => {
    try {
      if (access) writeUsers(options.dataDir, access);
      writtenUsers = access && usersConfig(access);
      return success(undefined);
    } catch (thrown) {
      return failure('FILE_UNWRITABLE', { file: options.dataDir, reason: reasonOf(thrown) });
    }
  };
  const restart = async (): Promise<void> => {
    if (isClosed) return;
    // The server cannot start without the users file, which may have been deleted.
    write();
    const again = await startOnce(options, args, slow);
    if (again.ok && isClosed) again.value.handle.kill();
    else if (again.ok) watch(again.value.handle);
    else {
      attempt++;
      log.error('nats-server failed to start', { error: again.error });
      timers.after(backoffDelayMs(RESTART, attempt, random), restart);
    }
  };
  watch(first.handle);
  let silentSinceMs: number | undefined;
  const probe = async (): Promise<void> => {
    if (isClosed || !options.isAlive) return;
    const isAlive = running === undefined || (await options.isAlive(host, port));
    const nowMs = clock.monotonicMs();
    const silentMs = nowMs - (silentSinceMs ?? nowMs);
    if (isAlive) {
      if (silentMs > 0)
        log.warn('nats-server is responding again', { silentMs: Math.round(silentMs) });
      silentSinceMs = undefined;
    } else if (silentSinceMs === undefined) {
      silentSinceMs = nowMs;
      log.warn('nats-server is not responding', { pid: running?.pid });
    } else if (silentMs >= LIMITS.nodeHangMs) {
      log.error('nats-server is hung; killing it', { silentMs: Math.round(silentMs) });
      silentSinceMs = undefined;
      running?.kill();
    }
    timers.after(PROBE_INTERVAL_MS, probe);
  };
  timers.after(PROBE_INTERVAL_MS, probe);
  return {
    url: `nats://${host}:${port}`,
    port,
    slowConsumers: () => slow.seen(),
    isAnswering: () => silentSinceMs === undefined && running !== undefined,
    pid: () => running?.pid,
    restart: () => running?.kill(),
    admit: (members) => {
      access = access && { ...access, members };
      const before = writtenUsers;
      const written = write();
      // A reload interrupts JetStream, so it happens only if the users have changed.
      if (writtenUsers !== before) running?.reload?.();
      return written;
    },
    close: async () => {
      isClosed = true;
      // A server that is killed saves no index of its streams, and can bring back deleted messages.
      await Promise.race([stopLeftover(running?.pid, options.dataDir, timers), exited]);
      running?.kill();
      await exited;
    },
  };
}
