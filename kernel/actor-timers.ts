/** The named timers of one actor. They are cancelled when it stops or restarts. */
import type { TimerHandle, Timers } from '../contracts/index.ts';

export class ActorTimers {
  readonly #running = new Map<string, TimerHandle>();
  readonly #timers: Timers;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Replaces a timer of the same name. */
  once(name: string, delayMs: number, fire: () => void): void {
    this.cancel(name);
    const handle = this.#timers.after(delayMs, () => {
      this.#running.delete(name);
      fire();
    });
    this.#running.set(name, handle);
  }

  /**
   * Each period starts when the previous one fires, so a slow thread skips ticks instead of
   * queueing them.
   */
  every(name: string, periodMs: number, fire: () => void): void {
    this.once(name, periodMs, () => {
      this.every(name, periodMs, fire);
      fire();
    });
  }

  cancel(name: string): void {
    this.#running.get(name)?.cancel();
    this.#running.delete(name);
  }

  cancelAll(): void {
    for (const handle of this.#running.values()) handle.cancel();
    this.#running.clear();
  }
}
