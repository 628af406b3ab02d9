/** Keeps the open timers of a workflow in the order in which they fire. */

interface Timer<T> {
  readonly untilMs: number;
  readonly step: T;
}

/** Orders timers by deadline, and then by command. Adding or removing many at once costs one sort. */
export class TimerQueue<T extends { readonly seq: number }> {
  /** The next timer is the last. Removed timers stay until they get there. */
  readonly #timers: Timer<T>[] = [];
  readonly #open = new Set<T>();
  #isSorted = true;

  get next(): Timer<T> | undefined {
    const timers = this.#timers;
    if (!this.#isSorted) timers.sort((a, b) => b.untilMs - a.untilMs || b.step.seq - a.step.seq);
    this.#isSorted = true;
    for (let last = timers.at(-1); last && !this.#open.has(last.step); last = timers.at(-1))
      timers.pop();
    return timers.at(-1);
  }

  add(step: T, untilMs: number): void {
    if (untilMs >= (this.#timers.at(-1)?.untilMs ?? Infinity)) this.#isSorted = false;
    this.#timers.push({ untilMs, step });
    this.#open.add(step);
  }

  remove(step: T): void {
    this.#open.delete(step);
  }
}
