/** Keeps the signals of a run until its code consumes them. */
import { type Pending, peek, pending, Task } from './tasks.ts';

interface Waiter extends Pending {
  /** Earlier waits have lower numbers, and are served first. */
  readonly order: number;
  readonly name: string;
  readonly isShielded: boolean;
  /** Once its timeout has passed, it takes only a signal from before this position. */
  expiredAt?: number;
}

/**
 * A race must be decided before its loser is offered a signal. The mailbox therefore waits until no
 * promise has got a subscriber for this many microtasks, and longer for each promise that it has woken.
 */
const SETTLING_TICKS = 32;
const TICKS_PER_PROMISE = 4;
/** After this many waits, those that have lost are withdrawn even if no signal has come for them. */
const SWEEP_EVERY = 256;

const UNREAD_NAMES_MAX = 100;

export class Mailbox {
  readonly #signals: { name: string; value: unknown; position: number }[] = [];
  #waiters: Waiter[] = [];
  /** The waits that have lost a race. A loop can leave thousands, which a signal must not have to pass. */
  readonly #withdrawn = new Set<Waiter>();
  #waits = 0;
  #nextPosition = 0;
  #isDispatching = false;

  /** The names of the signals that the code waits for. */
  get awaited(): readonly string[] {
    const wanted = this.#waiters.filter(({ task }) => task.isWanted);
    return [...new Set(wanted.map(({ name }) => name))];
  }

  /** The positions of the signals that have not been consumed. */
  get unconsumed(): readonly number[] {
    return this.#signals.map(({ position }) => position);
  }

  /** The number of signals that have not been consumed, by name. */
  get unread(): Readonly<Record<string, number>> {
    const counts = new Map<string, number>();
    for (const { name } of this.#signals)
      if (counts.has(name) || counts.size < UNREAD_NAMES_MAX)
        counts.set(name, (counts.get(name) ?? 0) + 1);
    return Object.fromEntries(counts);
  }

  add(name: string, value: unknown, position: number): void {
    this.#signals.push({ name, value, position });
    this.#nextPosition = position + 1;
    void this.#dispatch();
  }

  /** Resolves to the next signal of a name, or to undefined if `timeout` resolves before it arrives. */
  next(name: string, isShielded: boolean, timeout?: Promise<unknown>): Promise<unknown> {
    const waiter: Waiter = { ...pending(), order: ++this.#waits, name, isShielded };
    if (this.#waits % SWEEP_EVERY === 0)
      for (const each of [...this.#waiters]) this.#checkWanted(each);
    this.#waiters.push(waiter);
    const expire = (): void => {
      waiter.expiredAt = this.#nextPosition;
      void this.#dispatch();
    };
    if (timeout) void peek(timeout, expire, () => undefined);
    void this.#dispatch();
    return waiter.promise;
  }

  /** Rejects the waits that are not shielded. */
  cancel(error: Error): void {
    for (const waiter of [...this.#withdrawn, ...this.#waiters]) {
      if (waiter.isShielded) continue;
      this.#withdrawn.delete(waiter);
      waiter.reject(error);
    }
    this.#waiters = this.#waiters.filter(({ isShielded }) => isShielded);
  }

  /** Drops all waits without settling them. */
  close(): void {
    this.#waiters = [];
    this.#withdrawn.clear();
  }

  /** Settles the waits that are wanted and have a signal or have expired. */
  async #dispatch(): Promise<void> {
    if (this.#isDispatching) return;
    if (this.#signals.length === 0 && !this.#waiters.some(hasExpired)) return;
    this.#isDispatching = true;
    let woken = 0;
    do {
      for (let seen = -1; seen !== Task.progress; woken = 0) {
        seen = Task.progress;
        for (let tick = SETTLING_TICKS + woken * TICKS_PER_PROMISE; tick > 0; tick--)
          await undefined;
      }
      woken = [...(this.#settleOne()?.task.dependents() ?? [])].length;
    } while (woken > 0);
    this.#isDispatching = false;
  }

  /** Gives the oldest signal that is wanted to its first waiter, or else ends a wait that has expired. */
  #settleOne(): Waiter | undefined {
    for (const [at, { name, value, position }] of this.#signals.entries()) {
      const waiter = this.#firstWanted(
        (each) => each.name === name && position < (each.expiredAt ?? Infinity),
      );
      if (!waiter) continue;
      this.#signals.splice(at, 1);
      return this.#settle(waiter, value);
    }
    const expired = this.#firstWanted(hasExpired);
    return expired && this.#settle(expired, undefined);
  }

  #firstWanted(isMatch: (waiter: Waiter) => boolean): Waiter | undefined {
    return this.#waiters.filter(isMatch).find((waiter) => this.#checkWanted(waiter));
  }

  /** Returns whether a wait is wanted, and otherwise withdraws it until it may be again. */
  #checkWanted(waiter: Waiter): boolean {
    if (waiter.task.isWanted) return true;
    this.#waiters.splice(this.#waiters.indexOf(waiter), 1);
    this.#withdrawn.add(waiter);
    waiter.task.onWanted(() => {
      if (!this.#withdrawn.delete(waiter)) return;
      const at = this.#waiters.findLastIndex(({ order }) => order < waiter.order) + 1;
      this.#waiters.splice(at, 0, waiter);
      void this.#dispatch();
    });
    return false;
  }

  #settle(waiter: Waiter, value: unknown): Waiter {
    this.#waiters.splice(this.#waiters.indexOf(waiter), 1);
    waiter.resolve(value);
    return waiter;
  }
}

const hasExpired = ({ expiredAt }: Waiter): boolean => expiredAt !== undefined;
