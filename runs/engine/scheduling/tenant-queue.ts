/** The order in which the waiting work of one tenant is served. */

/** `continue`: the work is in memory. `wake`: a suspended run is due. `start`: the work is new. */
export type Priority = 'continue' | 'wake' | 'start';
export type Waiter = () => void;

const PRIORITIES: readonly Priority[] = ['continue', 'wake', 'start'];
/** The lower priorities go first once in this many turns, so that they never starve. */
const WAKE_TURNS = 4;
const START_TURNS = 16;

interface Line {
  /** The time at which each began to wait. */
  readonly waiters: Map<Waiter, number>;
  /** A new iterator would have to skip all the entries that have been deleted. */
  readonly head: MapIterator<Waiter>;
}

export class TenantQueue {
  readonly #lines: Partial<Record<Priority, Line>> = {};
  #size = 0;
  #turns = 0;

  get size(): number {
    return this.#size;
  }

  /** The time at which the oldest waiter was added. */
  get oldestMs(): number {
    const firstOf = ({ waiters }: Line): number => waiters.values().next().value ?? Infinity;
    return Math.min(...Object.values(this.#lines).map(firstOf));
  }

  add(priority: Priority, waiter: Waiter, nowMs: number): void {
    const waiters = this.#lines[priority]?.waiters ?? new Map<Waiter, number>();
    this.#lines[priority] ??= { waiters, head: waiters.keys() };
    waiters.set(waiter, nowMs);
    this.#size++;
  }

  /** Returns whether the waiter was in the queue. */
  delete(priority: Priority, waiter: Waiter): boolean {
    const wasQueued = this.#lines[priority]?.waiters.delete(waiter) ?? false;
    if (wasQueued) this.#size--;
    return wasQueued;
  }

  /** Returns whether a waiter has an allowed priority. */
  has(isAllowed: (priority: Priority) => boolean): boolean {
    return PRIORITIES.some((priority) => this.#isWaiting(priority) && isAllowed(priority));
  }

  /** Removes and returns the next waiter that has an allowed priority. */
  take(isAllowed: (priority: Priority) => boolean): Waiter | undefined {
    const order = [favouredIn(this.#turns + 1), ...PRIORITIES];
    const priority = order.find((each) => this.#isWaiting(each) && isAllowed(each));
    const waiter = priority && this.#lines[priority]?.head.next().value;
    if (!waiter) return undefined;
    this.#turns++;
    this.delete(priority, waiter);
    return waiter;
  }

  #isWaiting(priority: Priority): boolean {
    return (this.#lines[priority]?.waiters.size ?? 0) > 0;
  }
}

function favouredIn(turn: number): Priority {
  if (turn % START_TURNS === 0) return 'start';
  return turn % WAKE_TURNS === 0 ? 'wake' : 'continue';
}
