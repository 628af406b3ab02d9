/**
 * Rewrites the async functions of a workflow's bundle, so that its runtime sees what each one awaits.
 * The parser runs on a worker thread, because a bundle may be large and untrusted.
 */
import { moduleBeside, realTimers, type TaskPool, taskPool } from '../../host/index.ts';
import type { TrackedModule, TrackingTask } from './track-async-thread.ts';

const THREAD_URL = moduleBeside(import.meta.url, 'track-async-thread');
const THREADS_MAX = 2;
const IDLE_MS = 10_000;

/** Idle threads do not keep the process alive, so the pool is never closed. */
let threads: TaskPool<TrackingTask, TrackedModule> | undefined;

/** Rejects if the module cannot be parsed in time. */
export async function trackAsyncFunctions(
  task: TrackingTask,
  timeoutMs: number,
): Promise<TrackedModule> {
  threads ??= taskPool(THREAD_URL, THREADS_MAX, { idleMs: IDLE_MS });
  const late = new AbortController();
  const timer = realTimers.after(timeoutMs, () => late.abort());
  try {
    return await threads.run(task, late.signal);
  } catch (thrown) {
    throw late.signal.aborted ? new Error(`parsing took longer than ${timeoutMs} ms`) : thrown;
  } finally {
    timer.cancel();
  }
}
