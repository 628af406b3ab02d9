/**
 * Shares the esbuild process of a thread, and stops it after its last task. esbuild never settles a
 * request that is in flight when it stops, so every use of it must go through here.
 */
import type * as Esbuild from 'esbuild';
import { reasonOf } from '../contracts/index.ts';
import { realTimers } from './timers.ts';

/** The abort function of each running task. */
const running = new Set<(reason: Error) => void>();
const RETRIES_MAX = 3;

class ServiceEnded extends Error {}

/**
 * Rejects as the task does, or after `timeoutMs`. A source that hangs or crashes esbuild takes the
 * process down, and the other tasks are then repeated.
 */
export async function withEsbuild<T>(
  task: (esbuild: Pick<typeof Esbuild, 'build' | 'transform'>) => Promise<T>,
  timeoutMs?: number,
  retriesLeft = RETRIES_MAX,
): Promise<T> {
  const { build, transform, stop } = await import('esbuild');
  const aborted = Promise.withResolvers<never>();
  running.add(aborted.reject);
  const endAll = (why: string): void => {
    void stop();
    for (const abort of running) abort(new ServiceEnded(why));
  };
  let isTimedOut = false;
  const timeOut = (): void => {
    isTimedOut = true;
    endAll('a build timed out');
  };
  const deadline = timeoutMs === undefined ? undefined : realTimers.after(timeoutMs, timeOut);
  try {
    return await Promise.race([task({ build, transform }), aborted.promise]);
  } catch (thrown) {
    if (isTimedOut)
      throw new Error(
        `the build timed out after ${timeoutMs} ms: the machine is overloaded, or a source file makes the bundler hang`,
      );
    if ('errors' in (thrown as object) || retriesLeft === 0) throw thrown;
    if (!(thrown instanceof ServiceEnded)) endAll(reasonOf(thrown));
    return await withEsbuild(task, timeoutMs, retriesLeft - 1);
  } finally {
    deadline?.cancel();
    running.delete(aborted.reject);
    if (running.size === 0) await stop();
  }
}
