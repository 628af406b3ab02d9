/** The one timer that wakes all suspended runs of a node. */

import type { Clock, TimerHandle, Timers } from '../../../contracts/index.ts';

/** The longest delay that a Node.js timer accepts. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Fires at the earliest deadline that it has been given, and early if the wall clock jumps. */
export class WakeTimer {
  readonly #time: { readonly clock: Clock; readonly timers: Timers };
  readonly #onDue: () => void;
  readonly #stopWatching: (() => void) | undefined;
  #timer: TimerHandle | undefined;
  #firesAtMs = Number.POSITIVE_INFINITY;
  #isClosed = false;

  constructor(time: { readonly clock: Clock; readonly timers: Timers }, onDue: () => void) {
    this.#time = time;
    this.#onDue = onDue;
    this.#stopWatching = time.clock.onJump?.(
      () => {
        if (Number.isFinite(this.#firesAtMs)) this.#fireIn(0);
      },
      () => this.#firesAtMs,
    );
  }

  /** Makes the timer fire no later than the wall-clock time `atMs`. Null changes nothing. */
  fireBy(atMs: number | null): void {
    if (this.#isClosed || atMs === null || atMs >= this.#firesAtMs) return;
    this.#firesAtMs = atMs;
    this.#fireIn(Math.max(0, atMs - this.#time.clock.wallMs()) + 1);
  }

  #fireIn(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#time.timers.after(Math.min(delayMs, TIMER_MS_MAX), this.#onDue);
  }

  /** Clears the deadline, so that the next `fireBy` takes effect even if it is later. */
  reset(): void {
    this.#firesAtMs = Number.POSITIVE_INFINITY;
  }

  close(): void {
    this.#isClosed = true;
    this.#stopWatching?.();
    this.#timer?.cancel();
  }
}
