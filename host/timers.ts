/**
 * Real timers. They are unreferenced: the control port keeps a node alive, not a deadline that may
 * never matter.
 */
import type { Timers } from '../contracts/index.ts';
import { realClock } from './clock.ts';

/** Node treats a longer delay as 1 ms. */
const DELAY_MS_MAX = 2 ** 31 - 1;

let turnMs: number | undefined;
/**
 * All timers in one tick share one clock reading. Otherwise a later timer could be due while an
 * earlier one was not.
 */
function timeOfTurn(): number {
  if (turnMs === undefined) {
    turnMs = performance.now();
    setImmediate(() => {
      turnMs = undefined;
    }).unref();
  }
  return turnMs;
}

export const realTimers: Timers = {
  after: (delayMs, fire) => {
    const dueMs = performance.now() + realClock.trueMs(delayMs);
    let timer: NodeJS.Timeout;
    const wait = (ms: number): void => {
      timer = setTimeout(check, Math.min(Math.max(0, Math.ceil(ms)), DELAY_MS_MAX));
      timer.unref();
    };
    /** Node counts whole milliseconds from the start of the tick, so its timer may fire early. */
    const check = (): void => {
      const leftMs = dueMs - timeOfTurn();
      if (leftMs > 0) wait(leftMs);
      else fire();
    };
    wait(delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  immediate: (fire) => {
    setImmediate(fire);
  },
};
