/** Adds up counters that live in worker threads, and so start from 0 when a thread restarts. */

export class ThreadTotals<Name extends string> {
  readonly totals: Record<Name, number>;
  readonly #latest = new Map<string, { readonly epoch: number; counts: Record<Name, number> }>();

  constructor(zeros: Record<Name, number>) {
    this.totals = { ...zeros };
  }

  /** Takes the counters of one incarnation of a thread. */
  record(thread: string, epoch: number, counts: Readonly<Record<Name, number>>): void {
    const latest = this.#latest.get(thread);
    if (latest && latest.epoch > epoch) return;
    const highest = { ...counts } as Record<Name, number>;
    for (const name in this.totals) {
      const before = latest?.epoch === epoch ? latest.counts[name] : 0;
      highest[name] = Math.max(before, counts[name]);
      this.totals[name] += highest[name] - before;
    }
    this.#latest.set(thread, { epoch, counts: highest });
  }
}
