/**
 * Virtual time. Timers fire in order of due time, with ties in creation order, and immediates run
 * before the next timer. As in Node, microtasks run after each callback.
 */
import type { Clock, Timers } from '../../contracts/index.ts';

interface PendingTimer {
  readonly atMs: number;
  readonly order: number;
  fire: (() => void) | undefined;
}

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
const QUIET_ROUNDS = 10;
/**
 * A shorter delay could round to zero. Code that waits for the remaining time would then loop
 * without time advancing.
 */
const DELAY_MS_MIN = 0.001;

async function drainMicrotasks(): Promise<void> {
  for (let round = 0; round < QUIET_ROUNDS; round++) await Promise.resolve();
}

/**
 * Creates virtual time. Its wall clock starts at `startWallMs`, by default 2026-01-01 UTC.
 * @example
 * const time = simulatedTime();
 * time.timers.after(60_000, () => console.log('fired'));
 * await time.advance(60_000);
 */
export function simulatedTime(startWallMs = 1_767_225_600_000): SimulatedTime {
  let nowMs = 0;
  let order = 0;
  const pending = new TimerHeap();
  const immediates: (() => void)[] = [];

  const settle = async (): Promise<void> => {
    await drainMicrotasks();
    while (immediates.length > 0) {
      for (const fire of immediates.splice(0)) {
        fire();
        await drainMicrotasks();
      }
    }
  };
  return {
    clock: { wallMs: () => startWallMs + nowMs, monotonicMs: () => nowMs },
    timers: {
      after: (delayMs, fire) => {
        const atMs = nowMs + (delayMs > 0 ? Math.max(DELAY_MS_MIN, delayMs) : 0);
        const timer: PendingTimer = { atMs, order: order++, fire };
        pending.add(timer);
        return { cancel: () => pending.cancel(timer) };
      },
      immediate: (fire) => {
        immediates.push(fire);
      },
    },
    advance: async (byMs) => {
      const untilMs = nowMs + byMs;
      await settle();
      for (let due = pending.take(untilMs); due; due = pending.take(untilMs)) {
        nowMs = Math.max(nowMs, due.atMs);
        due.fire?.();
        await settle();
      }
      nowMs = untilMs;
    },
    settle,
    pendingTimers: () => pending.size,
  };
}

/** A min-heap by due time. Cancelled timers stay in it until they are due. */
class TimerHeap {
  readonly #timers: PendingTimer[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(timer: PendingTimer): void {
    this.#size++;
    const timers = this.#timers;
    let at = timers.push(timer) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!isEarlier(timer, timers[parent] as PendingTimer)) break;
      timers[at] = timers[parent] as PendingTimer;
      at = parent;
    }
    timers[at] = timer;
  }

  cancel(timer: PendingTimer): void {
    if (timer.fire) this.#size--;
    timer.fire = undefined;
  }

  /** Removes and returns the first timer that is due by `untilMs`. */
  take(untilMs: number): PendingTimer | undefined {
    for (;;) {
      const first = this.#timers[0];
      if (!first || first.atMs > untilMs) return undefined;
      this.#removeFirst();
      if (!first.fire) continue;
      this.#size--;
      const { fire } = first;
      first.fire = undefined;
      return { ...first, fire };
    }
  }

  #removeFirst(): void {
    const timers = this.#timers;
    const last = timers.pop() as PendingTimer;
    if (timers.length === 0) return;
    let at = 0;
    for (;;) {
      let child = at * 2 + 1;
      if (child >= timers.length) break;
      const right = timers[child + 1];
      if (right && isEarlier(right, timers[child] as PendingTimer)) child++;
      if (!isEarlier(timers[child] as PendingTimer, last)) break;
      timers[at] = timers[child] as PendingTimer;
      at = child;
    }
    timers[at] = last;
  }
}

const isEarlier = (a: PendingTimer, b: PendingTimer): boolean =>
  a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
