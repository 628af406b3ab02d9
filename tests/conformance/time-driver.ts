/**
 * Lets a suite wait in the same way for real and simulated implementations: real time elapses, and
 * simulated time is advanced.
 */

import { setTimeout as delay } from 'node:timers/promises';
import { vi } from 'vitest';
import type { SimulatedTime } from '../../chaos/environment/index.ts';
import { until } from '../support/until.ts';

// Starting real threads and processes can be slow on a busy machine.
vi.setConfig({ testTimeout: 60_000, hookTimeout: 60_000 });

export interface TimeDriver {
  /** Lets time pass until the condition holds. */
  readonly until: (what: string, condition: () => boolean) => Promise<void>;
  /** Lets at least this much time pass. */
  readonly pass: (ms: number) => Promise<void>;
}

export const realTimeDriver: TimeDriver = {
  until: async (what, condition) => void (await until(what, condition)),
  pass: async (ms) => void (await delay(ms)),
};

const STEP_MS = 1;
const STEPS_MAX = 100_000;

export function simulatedTimeDriver(time: SimulatedTime): TimeDriver {
  return {
    until: async (what, condition) => {
      for (let step = 0; step < STEPS_MAX; step++) {
        if (condition()) return;
        await time.advance(STEP_MS);
      }
      throw new Error(`timed out after ${STEPS_MAX} virtual ms waiting until ${what}`);
    },
    pass: (ms) => time.advance(ms),
  };
}

/** Lets time pass until a promise settles, and returns its result. */
export async function settled<T>(
  driver: TimeDriver,
  what: string,
  promise: Promise<T>,
): Promise<T> {
  let isSettled = false;
  const seen = () => {
    isSettled = true;
  };
  promise.then(seen, seen);
  await driver.until(what, () => isSettled);
  return promise;
}
