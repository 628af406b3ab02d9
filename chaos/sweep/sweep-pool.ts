/** Runs the seeds of a sweep in parallel. Each thread has its own simulated environment. */
import { moduleBeside, taskPool } from '../../host/index.ts';
import type { SeedOptions, SeedOutcome } from './sweep.ts';

const THREAD_URL = moduleBeside(import.meta.url, 'sweep-thread');

/** Returns a pool that runs seeds on `threads` worker threads. */
export const sweepPool = (threads: number) =>
  taskPool<SeedOptions, SeedOutcome>(THREAD_URL, threads);
