/**
 * Real child processes, without a shell or an inherited environment. Each has a duplex pipe on file
 * descriptor 3 and a readable stderr.
 */

import { spawn } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import type { ProcessExit, Processes, ProcessHandle, ProcessorTimes } from '../contracts/index.ts';
import { signalProcess } from './signal-process.ts';
import { isProcessAlive } from './socket-folders.ts';
import { realTimers } from './timers.ts';

/** Starts real child processes. */
export const realProcesses: Processes = {
  start: (spec) => {
    const child = spawn(spec.file, [...spec.args], {
      env: { ...spec.env },
      stdio: ['ignore', 'ignore', spec.sharesStderr ? 'inherit' : 'pipe', 'pipe'],
      cwd: spec.cwd,
      detached: spec.isGroup === true,
    });
    if (spec.isExpendable) makeExpendable(child.pid);
    const kill = (): void => {
      if (spec.isGroup) {
        // A new descendant may have left the process group before arranging to die with its parent.
        for (const pid of childrenOf(child.pid)) killProcess(pid);
        killGroup(child.pid);
      }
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
    if (spec.isGroup) child.once('exit', () => killGroup(child.pid));
    const pipe = child.stdio[3] as Duplex;
    const exitListeners: ((exit: ProcessExit) => void)[] = [];
    let exit: ProcessExit | undefined;
    /** The nice value for the session that the kernel has not accepted yet. */
    let pendingNice: number | undefined;
    let innermost: number | undefined;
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
    child.stderr?.on('error', () => undefined);

    return {
      pid: child.pid,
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
      processorTimes: () => (child.pid === undefined || exit ? undefined : timesOf(child.pid)),
      memoryBytes: () => {
        innermost ??= innermostOf(child.pid);
        return exit ? undefined : privateBytesOf(innermost);
      },
      yieldProcessor: (nice) => {
        const isUnderWay = pendingNice !== undefined;
        pendingNice = nice;
        const change = (tries: number): void => {
          if (exit || tries === 0 || setSessionNice(child.pid, pendingNice ?? 0))
            pendingNice = undefined;
          else realTimers.after(RETRY_MS, () => change(tries - 1));
        };
        if (!isUnderWay) change(TRIES);
      },
      reload: () => void child.kill('SIGHUP'),
      kill,
    };
  },
};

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
    processorTimes: () => (pipe.destroyed ? undefined : timesOf(pid)),
    // While the socket is open, the PID cannot have been reused.
    kill: () => {
      if (!pipe.destroyed) process.kill(pid, 'SIGKILL');
    },
  };
}

/**
 * Sums `/proc/PID/task/TID/schedstat` over all threads and descendants:
 * https://docs.kernel.org/scheduler/sched-stats.html
 */
function timesOf(pid: number): ProcessorTimes | undefined {
  const folder = `/proc/${pid}/task`;
  const sum = { ranMs: 0, delayedMs: 0, isRunnable: false, isStopped: false };
  try {
    for (const thread of readdirSync(folder)) {
      const [ranNs, delayedNs] = readFileSync(`${folder}/${thread}/schedstat`, 'latin1').split(' ');
      const children = readFileSync(`${folder}/${thread}/children`, 'latin1').trim();
      const below =
        children === '' ? [] : children.split(' ').map((child) => timesOf(Number(child)));
      for (const each of below) {
        sum.ranMs += each?.ranMs ?? 0;
        sum.delayedMs += each?.delayedMs ?? 0;
        sum.isRunnable ||= each?.isRunnable === true;
        sum.isStopped ||= each?.isStopped === true;
      }
      sum.ranMs += Number(ranNs) / 1e6;
      sum.delayedMs += Number(delayedNs) / 1e6;
      // The state follows the command name, which may contain any character.
      const [state] = readFileSync(`${folder}/${thread}/stat`, 'latin1').split(') ').at(-1) ?? '';
      // A thread in disk wait, such as one paging in its own code, also counts as runnable.
      sum.isRunnable ||= state === 'R' || state === 'D';
      sum.isStopped ||= state === 'T' || state === 't';
    }
    return sum;
  } catch {
    return undefined;
  }
}

/**
 * Sets the autogroup nice value of the leaf processes, which do the work. Returns false if the
 * kernel asks for a retry. See https://man7.org/linux/man-pages/man7/sched.7.html
 */
function setSessionNice(pid: number | undefined, nice: number): boolean {
  const children = childrenOf(pid);
  if (children.length > 0) return children.every((child) => setSessionNice(child, nice));
  try {
    writeFileSync(`/proc/${pid}/autogroup`, String(nice));
    return true;
  } catch (thrown) {
    // Any other error means that the kernel has no autogroups.
    return (thrown as NodeJS.ErrnoException).code !== 'EAGAIN';
  }
}

/** Descendants that start later inherit the score. */
function makeExpendable(pid: number | undefined): void {
  try {
    writeFileSync(`/proc/${pid}/oom_score_adj`, '1000');
  } catch {
    // The process has exited, or the system has no such score.
  }
  for (const child of childrenOf(pid)) makeExpendable(child);
}

const PAGE_BYTES = 4_096;
/** Page tables, kernel stacks, namespaces and wrapper processes. */
const KERNEL_BYTES = 2 * 1024 * 1024;

/** Skips wrappers such as bubblewrap, which have a single thread. */
function innermostOf(pid: number | undefined): number | undefined {
  const [child] = /^Threads:\s+1$/m.test(readProc(pid, 'status')) ? childrenOf(pid) : [];
  return child === undefined ? pid : innermostOf(child);
}

function privateBytesOf(pid: number | undefined): number | undefined {
  const [, resident, shared] = readProc(pid, 'statm').split(' ');
  return shared ? (Number(resident) - Number(shared)) * PAGE_BYTES + KERNEL_BYTES : undefined;
}

const killProcess = (pid: number): void => void signalProcess(pid, 'SIGKILL');
const killGroup = (leader: number | undefined): void =>
  leader === undefined ? undefined : killProcess(-leader);

/** Returns the children of the process's main thread. */
function childrenOf(pid: number | undefined): readonly number[] {
  return readProc(pid, `task/${pid}/children`).split(' ').filter(Boolean).map(Number);
}

/** Returns an empty text if the process has exited, or the system has no such file. */
function readProc(pid: number | undefined, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return '';
  }
}

/** Returns the private memory of a process and its descendants, or 0 where the system does not report it. */
export const treeMemoryBytes = (pid: number | undefined): number =>
  childrenOf(pid).reduce((sum, child) => sum + treeMemoryBytes(child), privateBytesOf(pid) ?? 0);
