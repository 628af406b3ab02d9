/** Seeds on several threads: each has a whole simulated world of its own. */
import { moduleBeside, taskPool } from '../../host/index.ts';
import type { SeedOptions, SeedOutcome } from './sweep.ts';

const THREAD_URL = moduleBeside(import.meta.url, 'sweep-thread');

/** Runs seeds on several threads. */
export const sweepPool = (threads: number) =>
  taskPool<SeedOptions, SeedOutcome>(THREAD_URL, threads);
