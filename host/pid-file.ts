/** PID files, and the handling of processes that a previous process left running. */
import { readFileSync, writeFileSync } from 'node:fs';
import { sleep, type Timers } from '../contracts/index.ts';
import { keepAlive } from './keep-alive.ts';
import { signalProcess } from './signal-process.ts';

const STOP_MS = 3_000;
const POLL_MS = 20;

/** The PID file of the group's supervisor in a data directory. */
export const SUPERVISOR_FILE = 'supervisor.pid';

/** Reads a PID file. Returns undefined if there is none. */
export function pidIn(file: string): number | undefined {
  try {
    return Number(readFileSync(file, 'utf8')) || undefined;
  } catch {
    return undefined;
  }
}

/**
 * Stops a process with SIGTERM, or with SIGKILL if it has not exited after a while, and waits for it.
 * The PID may have been reused, so its command line must contain `mark`.
 * @returns whether there was such a process
 */
export async function stopLeftover(
  pid: number | undefined,
  mark: string,
  timers: Timers,
): Promise<boolean> {
  if (pid === undefined || !commandLineHas(pid, mark)) return false;
  const release = keepAlive();
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    if (commandLineHas(pid, mark)) signalProcess(pid, signal);
    for (let waitedMs = 0; waitedMs < STOP_MS && commandLineHas(pid, mark); waitedMs += POLL_MS)
      await sleep(timers, POLL_MS);
  }
  release();
  return true;
}

/**
 * Pauses a process while `act` runs, if the process exists and its command line contains `mark`.
 */
export async function whilePaused<T>(
  pid: number | undefined,
  mark: string,
  act: () => Promise<T>,
): Promise<T> {
  if (pid === undefined || !commandLineHas(pid, mark)) return act();
  process.kill(pid, 'SIGSTOP');
  try {
    return await act();
  } finally {
    // The process may have exited in the meantime.
    if (commandLineHas(pid, mark)) process.kill(pid, 'SIGCONT');
  }
}

function commandLineHas(pid: number | undefined, mark: string): boolean {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(mark);
  } catch {
    return false;
  }
}

/**
 * Returns the start time in ticks since boot, which with the PID identifies a process uniquely:
 * https://man7.org/linux/man-pages/man5/proc_pid_stat.5.html
 */
const startTimeOf = (pid: number | string): string => {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  // A zombie still has an entry in /proc.
  return 'ZX'.includes(fields[0] ?? '') ? '' : (fields[19] ?? '');
};

/** Writes this process's PID and start time to a file, so that a successor can kill it. */
export function noteProcess(file: string): void {
  try {
    writeFileSync(file, `${process.pid} ${startTimeOf(process.pid)}`);
  } catch {
    // The disk is full or there is no /proc. An operator then has to stop the process.
  }
}

/**
 * Returns the PID that `noteProcess` wrote, if that process is still running and is not this one.
 */
export function notedIn(file: string): number | undefined {
  try {
    const [pid = '', birth] = readFileSync(file, 'utf8').split(' ');
    return startTimeOf(pid) === birth && Number(pid) !== process.pid ? Number(pid) : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Kills the process that `noteProcess` recorded.
 * @returns whether it was still running
 */
export function endNoted(file: string): boolean {
  try {
    const pid = notedIn(file);
    return pid !== undefined && process.kill(pid, 'SIGKILL');
  } catch {
    // The process has just exited.
    return false;
  }
}
