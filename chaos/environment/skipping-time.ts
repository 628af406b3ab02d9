/**
 * Virtual time that can skip days. An idle node still has timers every second, and firing them for a week
 * would take minutes. A skip therefore moves only the wall clock, as far as the next deadline that
 * depends on it. Leases and heartbeats use the monotonic clock, and do not notice.
 */
import type { Clock, TimerHandle, Timers } from '../../contracts/index.ts';
import { holdableTime, type SimulatedTime } from './simulated-clock.ts';

interface Listener {
  readonly onJump: () => void;
  readonly nextDueMs: (() => number) | undefined;
}

export class SkippingTime implements SimulatedTime {
  readonly clock: Required<Clock>;
  readonly timers: Timers;
  readonly advance: SimulatedTime['advance'];
  readonly settle: SimulatedTime['settle'];
  readonly pendingTimers: SimulatedTime['pendingTimers'];
  readonly #listeners = new Set<Listener>();
  #skippedMs = 0;

  /** Time does not advance while a promise from `held` is pending. */
  constructor(held: () => Promise<void> | undefined) {
    const { clock, timers, advance, settle, pendingTimers } = holdableTime(held);
    this.timers = timers;
    this.advance = advance;
    this.settle = settle;
    this.pendingTimers = pendingTimers;
    this.clock = {
      monotonicMs: clock.monotonicMs,
      wallMs: () => clock.wallMs() + this.#skippedMs,
      onJump: (onJump, nextDueMs) => {
        const listener = { onJump, nextDueMs };
        this.#listeners.add(listener);
        return () => void this.#listeners.delete(listener);
      },
    };
  }

  /** Returns the time since the start, including what was skipped. */
  elapsedMs(): number {
    return this.clock.monotonicMs() + this.#skippedMs;
  }

  /** Like `timers.after`, but skipped time counts towards the delay. */
  afterElapsed(delayMs: number, fire: () => void): TimerHandle {
    const dueMs = this.clock.wallMs() + delayMs;
    const due = (): void => {
      stop();
      fire();
    };
    let timer = this.timers.after(delayMs, due);
    const rearm = (): void => {
      timer.cancel();
      timer = this.timers.after(dueMs - this.clock.wallMs(), due);
    };
    const stop = this.clock.onJump(rearm, () => dueMs);
    return {
      cancel: () => {
        stop();
        timer.cancel();
      },
    };
  }

  /** Returns the time until the next wall-clock deadline, or infinity. */
  untilDueMs(): number {
    const nowMs = this.clock.wallMs();
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { nextDueMs } of this.#listeners) {
      const dueMs = nextDueMs?.() ?? nextMs;
      // A node that has crashed leaves its deadlines behind.
      if (dueMs >= nowMs) nextMs = Math.min(nextMs, dueMs);
    }
    return nextMs - nowMs;
  }

  skip(byMs: number): void {
    this.#skippedMs += byMs;
    for (const { onJump } of [...this.#listeners]) onJump();
  }
}
