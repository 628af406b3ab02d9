import type { Timers } from './ports.ts';

/** Waits no longer than `limitMs` for work, which itself goes on. @returns what it came to, or `late`; rejects as it does */
export async function within<T>(
  timers: Timers,
  limitMs: number,
  work: Promise<T>,
): Promise<T | 'late'> {
  const { promise: late, resolve } = Promise.withResolvers<'late'>();
  const timer = timers.after(limitMs, () => resolve('late'));
  try {
    return await Promise.race([work, late]);
  } finally {
    timer.cancel();
  }
}

/** Settles when so much time has passed. */
export const sleep = (timers: Pick<Timers, 'after'>, forMs: number): Promise<void> =>
  new Promise((due) => void timers.after(forMs, due));
