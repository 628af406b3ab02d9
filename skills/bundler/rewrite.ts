/**
 * Finishes esbuild's output: removes unused library code, restores names, lets a workflow's runtime
 * see what each async function awaits, and thins a large source map.
 * The parser runs on a worker thread, because a bundle may be large and untrusted.
 */
import { limitConcurrency } from '../../contracts/index.ts';
import { programBeside, realTimers, type TaskPool, taskPool } from '../../host/index.ts';
import { mayHaveRenamed } from './original-names.ts';
import type { MappedModule, RewriteTask } from './rewrite-thread.ts';

const THREAD_URL = programBeside(import.meta.url, 'rewrite-thread');
const FULL_MAPPINGS_MAX = 512 * 1024;
/** Without these helpers, esbuild's own tree shaking has left nothing to prune. */
const NAMESPACES_OR_WRAPPERS = /^var __(?:export|esm) = /m;
const THREADS_MAX = 2;
const IDLE_MS = 10_000;

/** Idle threads do not keep the process alive, so the pool is never closed. */
let threads: TaskPool<RewriteTask, MappedModule> | undefined;
/** The wait behind the other files of a deployment must not count against a timeout. */
const whenThreadIsFree = limitConcurrency(THREADS_MAX);

/** Rejects if the module cannot be parsed in time. */
export async function rewritten(
  bundle: Omit<RewriteTask, 'thinsMap' | 'prunes'> & { readonly isSandboxed: boolean },
  timeoutMs: number,
): Promise<MappedModule> {
  const thinsMap = bundle.mappings.length > FULL_MAPPINGS_MAX;
  const prunes = bundle.isSandboxed && NAMESPACES_OR_WRAPPERS.test(bundle.text);
  const task = { ...bundle, thinsMap, prunes };
  if (!task.isWorkflow && !thinsMap && !prunes && !mayHaveRenamed(task.text)) return bundle;
  return whenThreadIsFree(() => onThread(task, timeoutMs));
}

async function onThread(task: RewriteTask, timeoutMs: number): Promise<MappedModule> {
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
