/**
 * Lifeguard's local health multiplier (Dadgar, Phillips, Currey 2018, IV-A). A node that misses
 * acks may itself be the slow one, so the higher its score, the longer it waits before suspecting
 * others.
 */
const SCORE_MAX = 8;

export class LocalHealth {
  #score = 0;

  /** The score, where 0 is healthy. */
  get score(): number {
    return this.#score;
  }

  worse(by = 1): void {
    this.#score = Math.min(SCORE_MAX, this.#score + by);
  }

  better(): void {
    this.#score = Math.max(0, this.#score - 1);
  }

  scale(ms: number): number {
    return ms * (this.#score + 1);
  }
}
