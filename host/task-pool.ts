/**
 * Runs tasks on worker threads with Piscina. A task is one call of a module's default export, with
 * plain data in and out.
 */
import { createRequire } from 'node:module';
import type * as Library from 'piscina';
import { isInspected } from './debugger.ts';

/** A pool of threads that run the same function. */
export interface TaskPool<I, O> {
  /** Rejects if the task throws. Aborting `signal` ends the task's thread, and rejects too. */
  readonly run: (input: I, signal?: AbortSignal) => Promise<O>;
  readonly close: () => Promise<void>;
}

/** Loads Piscina on first use, because most commands start no thread. */
export const piscina = (): typeof Library => createRequire(import.meta.url)('piscina');

/**
 * Creates a pool for CPU-bound work. With `idleMs`, a thread exits after being idle for that long.
 */
export function taskPool<I, O>(
  moduleUrl: string,
  threads: number,
  { idleMs }: { readonly idleMs?: number } = {},
): TaskPool<I, O> {
  const pool = new (piscina().Piscina)({
    filename: moduleUrl,
    maxThreads: threads,
    ...(idleMs === undefined ? { minThreads: threads } : { minThreads: 0, idleTimeout: idleMs }),
    // A thread that inherited `--inspect-brk` would wait for a debugger of its own.
    ...(isInspected() && { execArgv: [] }),
    atomics: 'disabled',
    recordTiming: false,
  });
  return {
    run: (input, signal) => pool.run(input, { signal }) as Promise<O>,
    close: () => pool.close(),
  };
}
