/**
 * The order of waiting calls that compete for the same thing. In the order of arrival, the next call of a run would
 * wait behind the first call of every newer run, so a backlog would keep runs from finishing. Older runs therefore go
 * first. Some turns still go to the call that has waited longest, so that an old run cannot starve the others.
 */

/** The call that has waited longest goes first once in this many turns. */
const ARRIVAL_TURNS = 4;

interface Entry<Call> {
  readonly call: Call;
  readonly runStartMs: number;
  readonly arrival: number;
}

export class CallLine<Call> {
  /** In the order of arrival. */
  readonly #entries = new Map<Call, Entry<Call>>();
  /** By the start of their runs, and then by arrival. */
  readonly #byAge: Entry<Call>[] = [];
  #arrivals = 0;
  #turns = 0;

  get size(): number {
    return this.#entries.size;
  }

  /** The call whose turn it is. */
  get next(): Call | undefined {
    const isArrivalTurn = (this.#turns + 1) % ARRIVAL_TURNS === 0;
    return isArrivalTurn ? this.#entries.keys().next().value : this.#byAge[0]?.call;
  }

  [Symbol.iterator](): Iterator<Call> {
    return this.#entries.keys();
  }

  has(call: Call): boolean {
    return this.#entries.has(call);
  }

  /** A call that is already in the line keeps its position. */
  add(call: Call, runStartMs: number): void {
    if (this.#entries.has(call)) return;
    const entry = { call, runStartMs, arrival: this.#arrivals++ };
    this.#entries.set(call, entry);
    this.#byAge.splice(this.#indexOf(entry), 0, entry);
  }

  /** Returns whether the call was in the line. Removing the `next` call uses up its turn. */
  delete(call: Call): boolean {
    const entry = this.#entries.get(call);
    if (!entry) return false;
    if (call === this.next) this.#turns++;
    this.#entries.delete(call);
    this.#byAge.splice(this.#indexOf(entry), 1);
    return true;
  }

  /** Returns the number of entries that come before this one. */
  #indexOf({ runStartMs, arrival }: Entry<Call>): number {
    let [low, high] = [0, this.#byAge.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = this.#byAge[middle] as Entry<Call>;
      if ((other.runStartMs - runStartMs || other.arrival - arrival) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
