/**
 * The lifecycle of a simulated thread or process, which can die, hang and resume. All of its
 * actions go through `act`.
 */
import type { Ports, Random, Timers } from '../../contracts/index.ts';
import type { DriftingClock } from '../../host/index.ts';
import type { SimulatedTime } from './simulated-clock.ts';

export class SimulatedLife {
  isAlive = true;
  readonly #deferred: (() => void)[] = [];
  readonly #onDeath: (() => void)[] = [];
  #isHung = false;

  get isHung(): boolean {
    return this.#isHung;
  }

  /** Runs the action now, defers it while hung, or drops it if dead. */
  act(action: () => void): void {
    if (!this.isAlive) return;
    if (this.#isHung) this.#deferred.push(action);
    else action();
  }

  die(): void {
    if (!this.isAlive) return;
    this.isAlive = false;
    this.#deferred.length = 0;
    for (const listener of this.#onDeath.splice(0)) listener();
  }

  onDeath(listener: () => void): void {
    if (this.isAlive) this.#onDeath.push(listener);
    else listener();
  }

  hang(): void {
    this.#isHung = true;
  }

  /** Resumes and runs the deferred actions in order, as after a long garbage collection. */
  wake(): void {
    this.#isHung = false;
    for (const action of this.#deferred.splice(0)) this.act(action);
  }
}

/**
 * Returns ports whose timers stop when `life` dies. Without a `clock` they use true simulated time.
 */
export function portsOf(
  life: SimulatedLife,
  time: SimulatedTime,
  random: Random,
  clock?: DriftingClock,
): Ports {
  const timers: Timers = {
    after: (delayMs, fire) => {
      let isCancelled = false;
      const trueMs = clock?.trueMs(delayMs) ?? delayMs;
      const timer = time.timers.after(trueMs, () => life.act(() => isCancelled || fire()));
      return {
        cancel: () => {
          // The timer may have become due during a hang, with its callback still deferred.
          isCancelled = true;
          timer.cancel();
        },
      };
    },
    immediate: (fire) => time.timers.immediate(() => life.act(fire)),
  };
  return { clock: clock ?? time.clock, timers, random };
}
