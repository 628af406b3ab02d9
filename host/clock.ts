/**
 * The real clock. Both readings share one source, so the spans of different threads in a process
 * are comparable.
 */
import { performance } from 'node:perf_hooks';
import { DriftingClock } from './drifting-clock.ts';

/**
 * A larger difference means that the system clock was set or the machine slept, which `now` does
 * not notice.
 */
const CLOCK_STEP_MS = 100;

/** Creates a wall clock with sub-millisecond precision that follows changes of the system clock. */
export function wallClock(
  { timeOrigin, now }: { readonly timeOrigin: number; readonly now: () => number },
  date: () => number,
): () => number {
  let originMs = timeOrigin;
  return () => {
    const elapsedMs = now();
    const trueMs = date();
    if (Math.abs(originMs + elapsedMs - trueMs) > CLOCK_STEP_MS) originMs = trueMs - elapsedMs;
    return originMs + elapsedMs;
  };
}

/** The system clock, unless an injected fault skews it. */
export const realClock = new DriftingClock({
  wallMs: wallClock({ timeOrigin: performance.timeOrigin, now: () => performance.now() }, Date.now),
  monotonicMs: () => performance.now(),
});
