/**
 * A machine's clock with injectable faults: an offset of the wall clock, and drift of all its
 * clocks.
 */
import type { Clock } from '../contracts/index.ts';

const ROUNDING_MS = 1e-6;

/** Wraps an accurate clock, and matches it until a skew or rate is set. */
export class DriftingClock implements Clock {
  readonly #true: Clock;
  readonly #listeners = new Set<() => void>();
  #skewMs = 0;
  #rate = 1;
  /** This clock's reading and the true time at the last change of rate. */
  #baseMs = 0;
  #sinceMs = 0;

  constructor(trueClock: Clock) {
    this.#true = trueClock;
  }

  readonly monotonicMs = (): number =>
    this.#baseMs + (this.#true.monotonicMs() - this.#sinceMs) * this.#rate;

  readonly wallMs = (): number => {
    const driftMs = this.monotonicMs() - this.#true.monotonicMs();
    return this.#true.wallMs() + driftMs + this.#skewMs;
  };

  readonly onJump = (listener: () => void, nextDueMs?: () => number): (() => void) => {
    const stop = this.#true.onJump?.(listener, nextDueMs && (() => nextDueMs() - this.#skewMs));
    this.#listeners.add(listener);
    return () => {
      stop?.();
      this.#listeners.delete(listener);
    };
  };

  /**
   * Returns the true time in which this clock advances by `delayMs` at its current rate, rounded
   * up.
   */
  trueMs(delayMs: number): number {
    return this.#sinceMs === 0 ? delayMs : delayMs / this.#rate + ROUNDING_MS;
  }

  /** Sets the offset of the wall clock. The monotonic clock is unaffected. */
  jump(skewMs: number): void {
    this.#skewMs = skewMs;
    for (const listener of [...this.#listeners]) listener();
  }

  /** Resets the wall clock to the true time. */
  correct(): void {
    this.jump(this.#true.monotonicMs() - this.monotonicMs());
  }

  /**
   * Sets the speed: 1 is accurate, and 1.01 gains 10 ms per second. Existing timers are not
   * rescheduled.
   */
  setRate(rate: number): void {
    this.#baseMs = this.monotonicMs();
    this.#sinceMs = this.#true.monotonicMs();
    this.#rate = rate;
  }
}
