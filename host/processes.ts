/**
 * Real child processes, without a shell or an inherited environment. Each has a duplex pipe on file
 * descriptor 3 and a readable stderr.
 */

import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ProcessExit, Processes, ProcessHandle } from '../contracts/index.ts';
import { operatingSystem } from './os/current.ts';
import { signalProcess } from './signal-process.ts';
import { socketChannelTo } from './socket-channel.ts';
import { isProcessAlive } from './socket-folders.ts';
import { realTimers } from './timers.ts';

const table = operatingSystem.processes;

/** Starts real child processes. */
export const realProcesses: Processes = {
  start: (spec) => {
    const child = spawn(spec.file, [...spec.args], {
      env: { ...spec.env },
      stdio: [
        spec.holdsStdin ? 'pipe' : 'ignore',
        'ignore',
        spec.sharesStderr ? 'inherit' : 'pipe',
        'pipe',
        ...(spec.extraInput === undefined ? [] : ['pipe' as const]),
        ...(spec.sharesSockets ? ['ipc' as const] : []),
      ],
      cwd: spec.cwd,
      detached: spec.isGroup === true,
    });
    const { pid } = child;
    if (spec.extraInput !== undefined) writeAndClose(child.stdio[4] as Duplex, spec.extraInput);
    if (spec.isExpendable && pid !== undefined) table.makeExpendable?.(pid);
    const kill = (): void => {
      if (spec.isGroup && pid !== undefined) table.killGroup(pid);
      child.kill('SIGKILL');
      // A surviving descendant may hold the pipes open, so do not wait for them to close.
      const closePipes = (): void => {
        pipe.destroy();
        child.stderr?.destroy();
      };
      if (child.exitCode === null && child.signalCode === null) child.once('exit', closePipes);
      else closePipes();
    };
    // If something else kills the leader, the rest of its group would survive.
    if (spec.isGroup && pid !== undefined) child.once('exit', () => signalProcess(-pid, 'SIGKILL'));
    const pipe = child.stdio[3] as Duplex;
    if (spec.isBackground)
      for (const each of [child, ...child.stdio]) (each as Socket | null)?.unref();
    const exitListeners: ((exit: ProcessExit) => void)[] = [];
    let exit: ProcessExit | undefined;
    /** The nice value for the session that the kernel has not accepted yet. */
    let pendingNice: number | undefined;
    const yieldProcessor = (nice: number): void => {
      const isUnderWay = pendingNice !== undefined;
      pendingNice = nice;
      const change = (tries: number): void => {
        if (
          exit ||
          tries === 0 ||
          pid === undefined ||
          table.setSessionNice?.(pid, pendingNice ?? 0)
        )
          pendingNice = undefined;
        else realTimers.after(RETRY_MS, () => change(tries - 1));
      };
      if (!isUnderWay) change(TRIES);
    };
    const meter = pid === undefined ? undefined : table.memoryMeter?.(pid);
    const ended = (seen: ProcessExit): void => {
      if (exit) return;
      exit = seen;
      for (const listener of exitListeners) listener(seen);
    };
    // `close` comes after the pipes are drained; `error` alone means that the process never started.
    child.once('close', (exitCode, signal) => ended({ exitCode, signal }));
    child.once('error', (error) => {
      // A shell would report this on stderr too, and callers look there for the reason.
      child.stderr?.emit('data', Buffer.from(`${error.message}\n`));
      ended({ exitCode: null, signal: null });
    });
    pipe.on('error', () => undefined);
    child.stdin?.on('error', () => undefined);
    child.stderr?.on('error', () => undefined);

    return {
      pid,
      write: (bytes, sent) => {
        if (exit || !pipe.writable) return false;
        pipe.write(bytes, (error) => error ?? sent?.());
        return true;
      },
      backlogBytes: () => pipe.writableLength,
      onData: (receive) => {
        pipe.on('data', receive);
      },
      onStderr: (receive) => {
        child.stderr?.on('data', receive);
      },
      onExit: (listener) => {
        if (exit) listener(exit);
        else exitListeners.push(listener);
      },
      processorTimes: () => (pid === undefined || exit ? undefined : table.processorTimesOf(pid)),
      memoryBytes: () => (exit ? undefined : meter?.()),
      ...(table.setSessionNice && { yieldProcessor }),
      ...(child.connected && { sockets: socketChannelTo(child) }),
      reload: () => void child.kill('SIGHUP'),
      kill,
    };
  },
};

/** Closes the pipe at once if it has taken everything, because `end` would make the child wait for this thread's event loop. */
function writeAndClose(pipe: Duplex, base64: string): void {
  pipe.on('error', () => undefined);
  pipe.write(base64, 'base64');
  if (pipe.writableLength === 0) pipe.destroy();
  else pipe.end();
}

/** The kernel allows non-root users ten autogroup changes per second in total. */
const RETRY_MS = 150;
const TRIES = 40;
const POLL_MS = 50;

/**
 * Adopts a process that another parent started, using a socket as its pipe. Its exit status is
 * unknown, because only the parent can read it.
 */
export function processOver(pipe: Duplex, pid: number): ProcessHandle {
  const { promise: gone, resolve } = Promise.withResolvers<ProcessExit>();
  const poll = (): void => {
    if (isProcessAlive(pid)) realTimers.after(POLL_MS, poll);
    else resolve({ exitCode: null, signal: null });
  };
  pipe.on('error', () => undefined);
  pipe.once('close', poll);
  return {
    pid,
    write: (bytes, sent) => {
      if (!pipe.writable) return false;
      pipe.write(bytes, (error) => error ?? sent?.());
      return true;
    },
    backlogBytes: () => pipe.writableLength,
    onData: (receive) => {
      pipe.on('data', receive);
    },
    onStderr: () => undefined,
    onExit: (exited) => void gone.then(exited),
    processorTimes: () => (pipe.destroyed ? undefined : table.processorTimesOf(pid)),
    // While the socket is open, the PID cannot have been reused.
    kill: () => {
      if (!pipe.destroyed) process.kill(pid, 'SIGKILL');
    },
  };
}

/** Returns the memory of a process and its descendants, or 0 if it has exited. */
export const treeMemoryBytes = (pid: number | undefined): number =>
  pid === undefined ? 0 : table.treeMemoryBytes(pid);
