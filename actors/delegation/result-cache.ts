/** The results of recent delegated tasks, so that a task that arrives again is not executed again. */
import { keepNewest } from '../../contracts/index.ts';

const RESULTS_MAX = 64;
/** The total length of the cached results. The latest result is kept even if it is longer. */
const LENGTH_MAX = 64 * 1024 * 1024;

export class ResultCache {
  /** Oldest first. The length is 0 while the task runs. */
  readonly #entries = new Map<string, { readonly result: Promise<string>; length: number }>();

  get(key: string): Promise<string> | undefined {
    return this.#entries.get(key)?.result;
  }

  set(key: string, result: Promise<string>): void {
    const entry = { result, length: 0 };
    keepNewest(this.#entries, key, entry, RESULTS_MAX);
    result.then(
      ({ length }) => {
        entry.length = length;
        this.#evictAllBut(key);
      },
      () => this.#entries.delete(key),
    );
  }

  delete(key: string): void {
    this.#entries.delete(key);
  }

  #evictAllBut(latest: string): void {
    let total = [...this.#entries.values()].reduce((sum, { length }) => sum + length, 0);
    for (const [key, { length }] of this.#entries) {
      if (total <= LENGTH_MAX) return;
      if (key === latest || length === 0) continue;
      this.#entries.delete(key);
      total -= length;
    }
  }
}
