/** The one timer that wakes all suspended runs of a node. */

import type { Clock, TimerHandle, Timers } from '../../contracts/index.ts';

/** The longest delay that a Node.js timer accepts. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Fires at the earliest deadline that it has been given. */
export class WakeTimer {
  readonly #time: { readonly clock: Clock; readonly timers: Timers };
  readonly #onDue: () => void;
  #timer: TimerHandle | undefined;
  #firesAtMs = Number.POSITIVE_INFINITY;
  #isClosed = false;

  constructor(time: { readonly clock: Clock; readonly timers: Timers }, onDue: () => void) {
    this.#time = time;
    this.#onDue = onDue;
  }

  /** Makes the timer fire no later than the wall-clock time `atMs`. Null changes nothing. */
  fireBy(atMs: number | null): void {
    const { clock, timers } = this.#time;
    if (this.#isClosed || atMs === null || atMs >= this.#firesAtMs) return;
    this.#firesAtMs = atMs;
    this.#timer?.cancel();
    const delayMs = Math.min(Math.max(0, atMs - clock.wallMs()) + 1, TIMER_MS_MAX);
    this.#timer = timers.after(delayMs, this.#onDue);
  }

  /** Clears the deadline, so that the next `fireBy` takes effect even if it is later. */
  reset(): void {
    this.#firesAtMs = Number.POSITIVE_INFINITY;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }
}
