/**
 * Virtual time. Timers fire in order of due time, with ties in creation order, and immediates run
 * before the next timer. As in Node, microtasks run after each callback.
 */
import type { Clock, Timers } from '../../contracts/index.ts';
import { TimerQueue } from './timer-queue.ts';

/** A virtual clock with its timers. Time moves only when `advance` is called. */
export interface SimulatedTime {
  readonly clock: Clock;
  readonly timers: Timers;
  /**
   * Advances time by `byMs` and fires the timers that become due. Promises settle between timers.
   */
  readonly advance: (byMs: number) => Promise<void>;
  /** Runs all pending immediates and promises without advancing time. */
  readonly settle: () => Promise<void>;
  /** Returns the number of timers that have neither fired nor been cancelled. */
  readonly pendingTimers: () => number;
}

/** The number of microtask turns after which the queue is assumed to be empty. */
const QUIET_ROUNDS = 11;
/** Awaiting a promise that already exists takes one turn and allocates no other. */
const SETTLED = Promise.resolve();
/**
 * A shorter delay could round to zero. Code that waits for the remaining time would then loop
 * without time advancing.
 */
const DELAY_MS_MIN = 0.001;

/**
 * Creates virtual time. Its wall clock starts at `startWallMs`, by default 2026-01-01 UTC.
 * @example
 * const time = simulatedTime();
 * time.timers.after(60_000, () => console.log('fired'));
 * await time.advance(60_000);
 */
export function simulatedTime(startWallMs?: number): SimulatedTime {
  return holdableTime(() => undefined, startWallMs);
}

/** Creates virtual time that does not advance while a promise from `held` is pending. */
export function holdableTime(
  held: () => Promise<void> | undefined,
  startWallMs = 1_767_225_600_000,
): SimulatedTime {
  let nowMs = 0;
  const pending = new TimerQueue();
  const immediates: (() => void)[] = [];

  const settle = async (): Promise<void> => {
    for (let round = 0; round < QUIET_ROUNDS; round++) await SETTLED;
    for (let hold = held(); hold || immediates.length > 0; hold = held()) {
      if (hold) await hold;
      for (const fire of immediates.splice(0)) {
        fire();
        for (let round = 0; round < QUIET_ROUNDS; round++) await SETTLED;
      }
    }
  };
  return {
    clock: { wallMs: () => startWallMs + nowMs, monotonicMs: () => nowMs },
    timers: {
      after: (delayMs, fire) => {
        const atMs = nowMs + (delayMs > 0 ? Math.max(DELAY_MS_MIN, delayMs) : 0);
        return pending.add(atMs, fire);
      },
      immediate: (fire) => {
        immediates.push(fire);
      },
    },
    advance: async (byMs) => {
      const untilMs = nowMs + byMs;
      await settle();
      for (
        let dueMs = pending.nextDueMs();
        dueMs !== undefined && dueMs <= untilMs;
        dueMs = pending.nextDueMs()
      ) {
        nowMs = Math.max(nowMs, dueMs);
        pending.fireNext();
        await settle();
      }
      nowMs = untilMs;
    },
    settle,
    pendingTimers: () => pending.size,
  };
}
