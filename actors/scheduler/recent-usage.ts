/** A sum whose terms lose half of their weight in each half-life. */
export class RecentUsage {
  readonly #halfLifeMs: number;
  #sum = 0;
  #atMs = 0;

  constructor(halfLifeMs: number) {
    this.#halfLifeMs = halfLifeMs;
  }

  at(nowMs: number): number {
    return this.#sum === 0 ? 0 : this.#sum * 2 ** ((this.#atMs - nowMs) / this.#halfLifeMs);
  }

  add(amount: number, nowMs: number): void {
    this.#sum = this.at(nowMs) + amount;
    this.#atMs = nowMs;
  }
}
