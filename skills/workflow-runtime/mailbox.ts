/** Keeps the signals of a run until its code consumes them. */
import { TrackedPromise, tracking } from './tracked-promise.ts';

interface Waiter extends ReturnType<typeof TrackedPromise.pending<unknown>> {
  readonly name: string;
  readonly isShielded: boolean;
}

/** A race that one signal wins is decided before the next is handed over: no promise has settled for this many microtasks. */
const SETTLING_TICKS = 32;

export class Mailbox {
  readonly #signals: { name: string; value: unknown; position: number }[] = [];
  #waiters: Waiter[] = [];
  #isDispatching = false;

  /** The names of the signals that the code waits for. */
  get awaited(): readonly string[] {
    const wanted = this.#waiters.filter(({ promise }) => promise.isWanted);
    return [...new Set(wanted.map(({ name }) => name))];
  }

  /** The positions of the signals that have not been consumed. */
  get unconsumed(): readonly number[] {
    return this.#signals.map(({ position }) => position);
  }

  add(name: string, value: unknown, position: number): void {
    this.#signals.push({ name, value, position });
    void this.dispatch();
  }

  next(name: string, isShielded: boolean): Promise<unknown> {
    const waiter = { ...TrackedPromise.pending<unknown>(), name, isShielded };
    this.#waiters.push(waiter);
    void this.dispatch();
    return waiter.promise;
  }

  /** Rejects the waits that are not shielded. */
  cancel(error: Error): void {
    for (const { isShielded, reject } of this.#waiters) if (!isShielded) reject(error);
    this.#waiters = this.#waiters.filter(({ isShielded }) => isShielded);
  }

  /** Drops all waits without settling them. */
  close(): void {
    this.#waiters = [];
  }

  /** Hands the kept signals to the waits that are wanted. */
  async dispatch(): Promise<void> {
    if (this.#isDispatching || this.#signals.length === 0) return;
    this.#isDispatching = true;
    let seen: number;
    do {
      seen = tracking.progress;
      for (let tick = 0; tick < SETTLING_TICKS; tick++) await undefined;
    } while (tracking.progress !== seen || this.#handOver());
    this.#isDispatching = false;
  }

  /** Gives the oldest signal that is wanted to its first waiter, and returns whether there was one. */
  #handOver(): boolean {
    const wanted = this.#waiters.filter(({ promise }) => promise.isWanted);
    for (const [at, { name, value }] of this.#signals.entries()) {
      const waiter = wanted.find((each) => each.name === name);
      if (!waiter) continue;
      this.#signals.splice(at, 1);
      this.#waiters.splice(this.#waiters.indexOf(waiter), 1);
      waiter.resolve(value);
      return true;
    }
    return false;
  }
}
