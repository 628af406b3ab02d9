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

const JUMP_POLL_MS = 1_000;
const jumpListeners = new Set<() => void>();
let jumpPoll: NodeJS.Timeout | undefined;

/** Node has no event for a change of the system clock, so one timer per thread polls for it. */
function onJump(listener: () => void): () => void {
  let offsetMs = Date.now() - performance.now();
  jumpListeners.add(listener);
  jumpPoll ??= setInterval(() => {
    const beforeMs = offsetMs;
    offsetMs = Date.now() - performance.now();
    if (Math.abs(offsetMs - beforeMs) > CLOCK_STEP_MS)
      for (const each of [...jumpListeners]) each();
  }, JUMP_POLL_MS).unref();
  return () => {
    jumpListeners.delete(listener);
    if (jumpListeners.size > 0) return;
    clearInterval(jumpPoll);
    jumpPoll = undefined;
  };
}

/** The system clock, unless an injected fault skews it. */
export const realClock = new DriftingClock({
  wallMs: wallClock({ timeOrigin: performance.timeOrigin, now: () => performance.now() }, Date.now),
  monotonicMs: () => performance.now(),
  onJump,
});
