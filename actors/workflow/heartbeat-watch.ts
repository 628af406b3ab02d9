/** Notices that a tool has stopped sending heartbeats. */
import type { TimerHandle, Timers } from '../../contracts/index.ts';

const TICK_MS_MAX = 2_000;
const TICKS_MIN = 4;

export interface WatchedTool {
  /** Returns whether the tool may be waiting for its items to be recorded. */
  readonly isHeldUp: () => boolean;
  readonly onMissed: () => void;
}

/** Counts ticks instead of time, so that a stall of this process is not held against the tool. */
export class HeartbeatWatch {
  #timer: TimerHandle;
  #silentMs = 0;

  constructor(timers: Timers, timeoutMs: number, { isHeldUp, onMissed }: WatchedTool) {
    const tickMs = Math.min(TICK_MS_MAX, Math.ceil(timeoutMs / TICKS_MIN));
    const tick = (): void => {
      this.#silentMs = isHeldUp() ? 0 : this.#silentMs + tickMs;
      // The first tick may have come right after a heartbeat.
      if (this.#silentMs - tickMs >= timeoutMs) onMissed();
      else this.#timer = timers.after(tickMs, tick);
    };
    this.#timer = timers.after(tickMs, tick);
  }

  beat(): void {
    this.#silentMs = 0;
  }

  stop(): void {
    this.#timer.cancel();
  }
}
