/** Keeps the signals and updates of a run until its code consumes them. */

import { awaitsAbort, type Interruptible, onAbort } from './abort.ts';
import { type Demand, demandFor } from './demand.ts';
import { servesShield } from './shields.ts';
import { type Pending, peek, pending, subscriptionCount, Task } from './tasks.ts';

export interface Message {
  readonly name: string;
  readonly value: unknown;
  /** Its position among the run's inputs. */
  readonly position: number;
  /** The key of an update, whose sender waits for a reply. Only a handler takes one. */
  readonly update?: string;
  /** It starts another run if this one leaves it unread. */
  readonly startsRun?: true;
}

interface Waiter extends Pending, Interruptible {
  /** Earlier waits have lower numbers, and are served first. */
  readonly order: number;
  readonly name: string;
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
  /** In runtime version 1, any subscriber outside a decided race keeps a wait first in line. */
  ranksWaits = true;
  readonly #warn: (message: string) => void;
  #signals: Message[] = [];
  #mayHaveUpdates = false;
  /** For each name, the latest withdrawn wait that has code behind it. */
  readonly #stoppedBranches = new Map<string, Waiter>();
  #waiters: Waiter[] = [];
  /** The waits that have lost a race. A loop can leave thousands, which a signal must not have to pass. */
  readonly #withdrawn = new Set<Waiter>();
  #waits = 0;
  #added = 0;
  #nextPosition = 0;
  #isDispatching = false;
  #isReserved: ((message: Message) => boolean) | undefined;

  constructor(warn: (message: string) => void) {
    this.#warn = warn;
  }

  /** Such a branch would continue in plain JavaScript, and the author may count on that. */
  get warnings(): readonly string[] {
    return [...this.#stoppedBranches]
      .filter(
        ([name, waiter]) =>
          this.#withdrawn.has(waiter) && this.#signals.some((each) => each.name === name),
      )
      .map(
        ([name]) =>
          `the signal ${name} is kept for the next ctx.signal, because the branch that waited for it has lost a race; to handle it at any time, use ctx.on`,
      );
  }

  /** The names of the signals that the code waits for. */
  get awaited(): readonly string[] {
    const wanted = this.#waiters.filter((waiter) => this.#demandFor(waiter) !== 'none');
    return [...new Set(wanted.map(({ name }) => name))];
  }

  get isAnyShielded(): boolean {
    return this.#waiters.some((each) => servesShield(each) && this.#demandFor(each) !== 'none');
  }

  /** The number of messages that the code has consumed. */
  get consumed(): number {
    return this.#added - this.#signals.length;
  }

  get awaitsAbort(): boolean {
    return this.#waiters.some(awaitsAbort);
  }

  /** The positions of the signals that have not been consumed. */
  get unconsumed(): readonly number[] {
    return this.#signals.map(({ position }) => position);
  }

  /** The number of signals that have not been consumed, by name. The sender of an update is told instead. */
  get unread(): Readonly<Record<string, number>> {
    const counts = new Map<string, number>();
    for (const { name, update } of this.#signals)
      if (update === undefined && (counts.has(name) || counts.size < UNREAD_NAMES_MAX))
        counts.set(name, (counts.get(name) ?? 0) + 1);
    return Object.fromEntries(counts);
  }

  add(message: Message): void {
    this.#signals.push(message);
    this.#added++;
    this.#mayHaveUpdates ||= message.update !== undefined;
    this.#nextPosition = message.position + 1;
    void this.#dispatch();
  }

  /** Consumes the oldest message that matches. */
  take(isMatch: (message: Message) => boolean): Message | undefined {
    const at = this.#signals.findIndex(isMatch);
    return at < 0 ? undefined : this.#signals.splice(at, 1)[0];
  }

  takeUpdates(isMatch: (name: string) => boolean): readonly Message[] {
    if (!this.#mayHaveUpdates) return [];
    const isTaken = ({ name, update }: Message): boolean => update !== undefined && isMatch(name);
    const updates = this.#signals.filter(isTaken);
    this.#signals = this.#signals.filter((each) => !isTaken(each));
    this.#mayHaveUpdates = this.#signals.some(({ update }) => update !== undefined);
    return updates;
  }

  /** Resolves to the next signal of a name, or to undefined if `timeout` resolves before it arrives. */
  next(name: string, options: Interruptible, timeout?: Promise<unknown>): Promise<unknown> {
    const waiter: Waiter = { ...pending(), order: ++this.#waits, name, ...options };
    if (this.#waits % SWEEP_EVERY === 0)
      for (const each of [...this.#waiters]) this.#checkDemand(each);
    this.#waiters.push(waiter);
    const expire = (): void => {
      waiter.expiredAt = this.#nextPosition;
      void this.#dispatch();
    };
    if (timeout) void peek(timeout, expire, () => undefined);
    // The wait reports the abort of its timer.
    if (waiter.signal) Task.of(timeout)?.addConsumer(waiter.task);
    onAbort(waiter.signal, waiter.promise, (reason) => {
      this.#withdrawn.delete(waiter);
      this.#waiters = this.#waiters.filter((each) => each !== waiter);
      waiter.reject(reason);
    });
    void this.#dispatch();
    return waiter.promise;
  }

  /** Rejects the waits that are not shielded. */
  cancel(error: () => Error): void {
    for (const waiter of [...this.#withdrawn, ...this.#waiters]) {
      if (waiter.shield?.isOpen) continue;
      this.#withdrawn.delete(waiter);
      waiter.reject(error());
    }
    this.#waiters = this.#waiters.filter(({ shield }) => shield?.isOpen);
  }

  /**
   * Keeps the matching signals from all waits outside a shield, or with undefined ends that. Returns whether
   * it has left microtasks to run.
   */
  reserve(isReserved: ((message: Message) => boolean) | undefined): boolean {
    const isReleased = this.#isReserved !== undefined && isReserved === undefined;
    this.#isReserved = isReserved;
    if (isReleased) void this.#dispatch();
    return isReleased;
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
      for (let seen = -1; seen !== subscriptionCount(); woken = 0) {
        seen = subscriptionCount();
        for (let tick = SETTLING_TICKS + woken * TICKS_PER_PROMISE; tick > 0; tick--)
          await undefined;
      }
      woken = [...(this.#settleOne()?.task.dependents() ?? [])].length;
    } while (woken > 0);
    this.#isDispatching = false;
  }

  /** Gives the oldest signal that is wanted to its first waiter, or else ends a wait that has expired. */
  #settleOne(): Waiter | undefined {
    for (const [at, message] of this.#signals.entries()) {
      const { name, value, position, update } = message;
      if (update !== undefined) continue;
      const isReserved = this.#isReserved?.(message);
      const waiter = this.#firstWanted(
        (each) =>
          each.name === name &&
          position < (each.expiredAt ?? Infinity) &&
          (!isReserved || servesShield(each)),
      );
      if (!waiter) continue;
      this.#signals.splice(at, 1);
      if (this.#demandFor(waiter) === 'doubtful')
        this.#warn(
          `the signal ${name} went to a callback of a wait that has lost a race, so no later ctx.signal gets it; to handle it at any time, use ctx.on`,
        );
      return this.#settle(waiter, value);
    }
    const expired = this.#firstWanted(hasExpired);
    return expired && this.#settle(expired, undefined);
  }

  #firstWanted(isMatch: (waiter: Waiter) => boolean): Waiter | undefined {
    let doubtful: Waiter | undefined;
    for (const waiter of this.#waiters.filter(isMatch)) {
      const demand = this.#checkDemand(waiter);
      if (demand === 'certain') return waiter;
      if (demand === 'doubtful') doubtful ??= waiter;
    }
    return doubtful;
  }

  #demandFor({ task }: Waiter): Demand {
    if (this.ranksWaits) return demandFor(task);
    return task.isWanted ? 'certain' : 'none';
  }

  /** Withdraws a wait for which there is no demand, until there may be again. */
  #checkDemand(waiter: Waiter): Demand {
    const demand = this.#demandFor(waiter);
    if (demand !== 'none') return demand;
    if (waiter.task.dependents().some(({ role }) => role === 'callback' || role === 'function'))
      this.#stoppedBranches.set(waiter.name, waiter);
    this.#waiters.splice(this.#waiters.indexOf(waiter), 1);
    this.#withdrawn.add(waiter);
    waiter.task.onWanted(() => {
      if (!this.#withdrawn.delete(waiter)) return;
      const at = this.#waiters.findLastIndex(({ order }) => order < waiter.order) + 1;
      this.#waiters.splice(at, 0, waiter);
      void this.#dispatch();
    });
    return demand;
  }

  #settle(waiter: Waiter, value: unknown): Waiter {
    this.#waiters.splice(this.#waiters.indexOf(waiter), 1);
    waiter.resolve(value);
    return waiter;
  }
}

const hasExpired = ({ expiredAt }: Waiter): boolean => expiredAt !== undefined;
