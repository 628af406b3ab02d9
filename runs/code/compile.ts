/**
 * Turns submitted code into JavaScript. The parser runs on worker threads, because some input keeps
 * it busy for long, and deeply nested input breaks it for good.
 */
import { errorOf, failure, KeyedMutex, type Result, success } from '../../contracts/index.ts';
import { programBeside, realPorts, type TaskPool, taskPool } from '../../host/index.ts';
import type { Compiled } from './compile-thread.ts';

/** The size limit of submitted code. */
export const CODE_BYTES = 1024 * 1024;
const THREAD_URL = programBeside(import.meta.url, 'compile-thread');
const THREADS_MAX = 4;
const IDLE_MS = 300_000;
const TIMEOUT_MS = 20_000;

/** Idle threads do not keep the process alive, so the pool is never closed. */
let threads: TaskPool<string, Compiled> | undefined;
/** A tenant occupies one thread at most. */
const turns = new KeyedMutex();

/** Returns the code without its types, at the same positions. Fails with CODE_INVALID. */
export async function compileCode(source: string, tenant: string): Promise<Result<string>> {
  const refuse = (message: string) => failure('CODE_INVALID', { problems: [{ message }] });
  const bytes = Buffer.byteLength(source);
  if (bytes > CODE_BYTES)
    return refuse(`It has ${bytes} bytes, and the limit is ${CODE_BYTES}. Pass data as input.`);
  if (!source.isWellFormed()) return refuse('It has a lone surrogate. Write it as an escape.');
  return turns.take(tenant, async () => {
    threads ??= taskPool(THREAD_URL, THREADS_MAX, { idleMs: IDLE_MS });
    const late = new AbortController();
    const timer = realPorts.timers.after(TIMEOUT_MS, () => late.abort());
    try {
      const compiled = await threads.run(source, late.signal);
      if ('body' in compiled) return success(compiled.body);
      return failure('CODE_INVALID', { problems: [compiled.problem] });
    } catch (thrown) {
      if (late.signal.aborted) return refuse(`Parsing took longer than ${TIMEOUT_MS} ms.`);
      if (/exited with code/.test(String(thrown)))
        return refuse('It is nested too deeply to parse.');
      return { ok: false, error: errorOf(thrown) };
    } finally {
      timer.cancel();
    }
  });
}
