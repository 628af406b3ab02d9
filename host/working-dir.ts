/**
 * The working directory of the command that is being served. It decides what a skill folder may import, and a node is often started
 * somewhere other than the project of the commands that it serves.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { sep } from 'node:path';

const served = new AsyncLocalStorage<{ directory: string | undefined }>();

/** The directory given to the enclosing `withWorkingDir`, or else that of this process. */
export const currentWorkingDir = (): string => served.getStore()?.directory ?? ownWorkingDir();

/** Runs `work` for a command in `directory`. Timers that outlive `work` fall back to the directory of this process. */
export async function withWorkingDir<T>(
  directory: string | undefined,
  work: () => T | Promise<T>,
): Promise<T> {
  if (directory === undefined || directory === currentWorkingDir()) return work();
  const scope: { directory: string | undefined } = { directory };
  try {
    return await served.run(scope, work);
  } finally {
    scope.directory = undefined;
  }
}

function ownWorkingDir(): string {
  try {
    return process.cwd();
  } catch {
    // The directory was deleted. The root is no project, so every skill is then confined to its folder.
    return sep;
  }
}
