/** What the machine, or the cgroup that this process is in, lets a node use. */
import { readFileSync } from 'node:fs';
import { availableParallelism, totalmem } from 'node:os';
import { join } from 'node:path';
import { LIMITS } from '../contracts/index.ts';

/** The resources that are available to a process and its children. */
export interface Machine {
  readonly cores: number;
  readonly memoryBytes: number;
  /** The limit on processes and threads together, or `Infinity`. */
  readonly tasks: number;
  /** Returns the memory that this process uses now. */
  readonly ownBytes: () => number;
}

type ReadFile = (file: string) => string;

const readOrEmpty: ReadFile = (file) => {
  try {
    return readFileSync(file, 'latin1');
  } catch {
    return '';
  }
};

/** Reads the limits of this machine. */
export function readMachine(read: ReadFile = readOrEmpty): Machine {
  const memoryFiles = ['memory.max', 'memory.high', 'memory.limit_in_bytes'];
  return {
    cores: availableParallelism(),
    memoryBytes: Math.min(totalmem(), cgroupLimit('memory', memoryFiles, read)),
    ownBytes: process.memoryUsage.rss,
    tasks: cgroupLimit('pids', ['pids.max'], read),
  };
}

/** Returns the default memory budget for the sandbox hosts of each of the `nodes` that share a machine. */
export const defaultHostMemoryMiB = ({ memoryBytes }: Machine, nodes = 1): number =>
  Math.max(LIMITS.hostMemoryMiBMin, Math.floor(memoryBytes / 2 ** 20 / 2 / nodes));

/** Returns the tightest limit of this process's cgroup and its ancestors, in cgroup v1 or v2. */
function cgroupLimit(controller: string, files: readonly string[], read: ReadFile): number {
  const folders = read('/proc/self/cgroup')
    .split('\n')
    .flatMap((line) => {
      const [, controllers = '', path] = /^\d+:([^:]*):(.*)$/.exec(line) ?? [];
      const applies = controllers === '' || controllers.split(',').includes(controller);
      const names = applies && path !== undefined ? path.split('/') : [];
      return names.map((_, at) => join('/sys/fs/cgroup', controllers, ...names.slice(0, at + 1)));
    });
  const limits = folders.flatMap((folder) => files.map((file) => Number(read(join(folder, file)))));
  return Math.min(...limits.filter((limit) => limit > 0));
}
