/**
 * Finds how much work may advance at once. All runs share one event loop, and a run passes through it dozens of times,
 * so the length of a turn decides every tenant's latency. The limit grows while work waits and turns are short, and
 * shrinks while they are long. A loop that is idle has no delay, so the limit never keeps a node idle.
 */
import { type Clock, LIMITS, type Timers } from '../../../contracts/index.ts';

export interface DelayLimitParts {
  readonly clock: Clock;
  readonly timers: Pick<Timers, 'after'>;
  readonly min: number;
  readonly initial: number;
  /** Returns the number of places in use. */
  readonly held: () => number;
  readonly onRaised: () => void;
}

/** How long a message that arrives at a random time may wait for the event loop, on average. */
const TARGET_DELAY_MS = 4;
const SAMPLE_MS = 5;
const WINDOW_MS = 250;
const FACTOR = { min: 0.75, max: 1.5 };

export class DelayLimit {
  readonly #parts: DelayLimitParts;
  #limit: number;
  #isSampling = false;
  #sampledMs = 0;
  /** The sum of the delay over the sampled time. A turn of length L delays what arrives in it by L / 2 on average. */
  #delayIntegral = 0;
  #heldMax = 0;

  constructor(parts: DelayLimitParts) {
    this.#parts = parts;
    this.#limit = parts.initial;
  }

  get value(): number {
    return Math.floor(this.#limit);
  }

  /** Must be called whenever a place is taken. The delay is sampled only under load, so an idle node sets no timer. */
  onTaken(): void {
    const held = this.#parts.held();
    this.#heldMax = Math.max(this.#heldMax, held);
    if (!this.#isSampling && held >= this.#parts.min) this.#sample();
  }

  #sample(): void {
    const { clock, timers, held, min } = this.#parts;
    const startMs = clock.monotonicMs();
    this.#isSampling = true;
    timers.after(SAMPLE_MS, () => {
      this.#isSampling = false;
      const lateMs = Math.max(0, clock.monotonicMs() - startMs - SAMPLE_MS);
      this.#sampledMs += SAMPLE_MS + lateMs;
      this.#delayIntegral += lateMs ** 2 / 2;
      if (this.#sampledMs >= WINDOW_MS) this.#adjust();
      if (held() >= min) this.#sample();
    });
  }

  #adjust(): void {
    const ratio = TARGET_DELAY_MS / (this.#delayIntegral / this.#sampledMs);
    // The root damps the response, because a change takes effect only as places are released.
    const factor = Math.min(FACTOR.max, Math.max(FACTOR.min, Math.sqrt(ratio)));
    // A limit that was not reached is neither the cause of a delay, nor known to be too low.
    const wasReached = this.#heldMax >= this.value;
    this.#sampledMs = 0;
    this.#delayIntegral = 0;
    this.#heldMax = this.#parts.held();
    if (!wasReached) return;
    this.#limit = Math.min(LIMITS.concurrentRuns, Math.max(this.#parts.min, this.#limit * factor));
    if (factor > 1) this.#parts.onRaised();
  }
}
