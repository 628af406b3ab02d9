/**
 * Returns the free heap of an idle thread to the operating system. V8 does that only after a full
 * collection, which a thread that allocates little may never reach.
 */
import { performance } from 'node:perf_hooks';
import { getHeapStatistics } from 'node:v8';

const MIB = 1024 * 1024;
const CHECK_MS = 10_000;
const IDLE_UTILIZATION = 0.02;
/** A smaller growth since the last collection is not worth another. */
const GROWTH_BYTES_MIN = 8 * MIB;
/** The collection pauses the thread for a time that depends on the live objects, so V8 is left to manage a larger heap. */
const USED_BYTES_MAX = 64 * MIB;

export interface HeapSample {
  /** The share of the time since the previous sample that the thread was busy. */
  readonly utilization: number;
  readonly usedBytes: number;
  /** The growth of the heap's resident memory since the last collection, or all of it before the first. */
  readonly grownBytes: number;
}

export const isWorthTrimming = ({ utilization, usedBytes, grownBytes }: HeapSample): boolean =>
  utilization < IDLE_UTILIZATION && usedBytes <= USED_BYTES_MAX && grownBytes >= GROWTH_BYTES_MIN;

/** Watches the calling thread without keeping it alive, until the returned function is called. */
export function trimHeapWhenIdle(): () => void {
  let previous = performance.eventLoopUtilization();
  let trimmedBytes = 0;
  const check = async (): Promise<void> => {
    const now = performance.eventLoopUtilization();
    const { utilization } = performance.eventLoopUtilization(now, previous);
    previous = now;
    const { used_heap_size: usedBytes, total_physical_size: residentBytes } = getHeapStatistics();
    const grownBytes = residentBytes - trimmedBytes;
    if (!isWorthTrimming({ utilization, usedBytes, grownBytes })) return;
    await collectGarbage();
    trimmedBytes = getHeapStatistics().total_physical_size;
  };
  const stop = (): void => clearInterval(timer);
  // The check fails only where Node has no inspector or forbids its use.
  const timer = setInterval(() => check().catch(stop), CHECK_MS).unref();
  return stop;
}

/** The session is local to the thread and opens no port. `--expose-gc` would invalidate Node's cached code. */
export async function collectGarbage(): Promise<void> {
  const { Session } = await import('node:inspector/promises');
  const session = new Session();
  session.connect();
  try {
    await session.post('HeapProfiler.collectGarbage');
  } finally {
    // V8 still uses the session while it delivers the response.
    setImmediate(() => session.disconnect());
  }
}
