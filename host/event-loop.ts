/** Measures this thread's CPU time and event loop delay. */
import { monitorEventLoopDelay } from 'node:perf_hooks';

const RESOLUTION_MS = 20;

/** Returns the CPU time that this thread has used since it started. */
export function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

/**
 * Starts measuring the event loop delay.
 * @returns a function that gives the longest delay since its last call, in seconds
 */
export function watchEventLoop(): () => number {
  const delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  delay.enable();
  return () => {
    const longestNs = delay.max;
    delay.reset();
    return longestNs / 1e9;
  };
}
