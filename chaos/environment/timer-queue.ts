/** The pending timers of virtual time, in order of due time, with ties in creation order. */
import type { TimerHandle } from '../../contracts/index.ts';

interface PendingTimer {
  readonly order: number;
  fire: (() => void) | undefined;
}

/** A min-heap. A cancelled timer stays in it until it reaches the top. */
export class TimerQueue {
  readonly #timers: PendingTimer[] = [];
  /** The due time of each timer. An array of plain numbers is compared without loading objects. */
  readonly #dueMs: number[] = [];
  #added = 0;
  #size = 0;

  /** The number of timers that have neither fired nor been cancelled. */
  get size(): number {
    return this.#size;
  }

  add(dueMs: number, fire: () => void): TimerHandle {
    const timer: PendingTimer = { order: this.#added++, fire };
    this.#size++;
    let at = this.#timers.length;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const parentMs = this.#dueMs[parent] as number;
      if (!(dueMs < parentMs)) break;
      this.#put(at, this.#timers[parent] as PendingTimer, parentMs);
      at = parent;
    }
    this.#put(at, timer, dueMs);
    return { cancel: () => this.#disarm(timer) };
  }

  /** Returns the due time of the first timer that has not been cancelled. */
  nextDueMs(): number | undefined {
    while (this.#timers[0] && !this.#timers[0].fire) this.#removeFirst();
    return this.#dueMs[0];
  }

  /** Fires the timer whose due time `nextDueMs` has just returned. */
  fireNext(): void {
    const timer = this.#timers[0] as PendingTimer;
    const { fire } = timer;
    this.#removeFirst();
    this.#disarm(timer);
    fire?.();
  }

  #disarm(timer: PendingTimer): void {
    if (timer.fire) this.#size--;
    timer.fire = undefined;
  }

  #put(at: number, timer: PendingTimer, dueMs: number): void {
    this.#timers[at] = timer;
    this.#dueMs[at] = dueMs;
  }

  #removeFirst(): void {
    const last = this.#timers.length - 1;
    let at = 0;
    for (let child = 1; child < last; child = at * 2 + 1) {
      if (child + 1 < last && this.#isEarlier(child + 1, child)) child++;
      if (!this.#isEarlier(child, last)) break;
      this.#put(at, this.#timers[child] as PendingTimer, this.#dueMs[child] as number);
      at = child;
    }
    this.#put(at, this.#timers[last] as PendingTimer, this.#dueMs[last] as number);
    this.#timers.pop();
    this.#dueMs.pop();
  }

  #isEarlier(one: number, other: number): boolean {
    const oneMs = this.#dueMs[one] as number;
    const otherMs = this.#dueMs[other] as number;
    if (oneMs !== otherMs) return oneMs < otherMs;
    return (this.#timers[one] as PendingTimer).order < (this.#timers[other] as PendingTimer).order;
  }
}
