/** An LRU cache of decisions, keyed by policy hash and request. */
import { keepNewest } from '../../contracts/index.ts';
import type { Decision } from './policy-request.ts';

/** These limits cap the cache at about 4 MiB. Longer requests are not cached. */
const DECISIONS_MAX = 2_048;
const KEY_LENGTH_MAX = 2_000;

export class DecisionCache {
  readonly #max: number;
  readonly #entries = new Map<string, Decision>();

  constructor(max = DECISIONS_MAX) {
    this.#max = max;
  }

  get size(): number {
    return this.#entries.size;
  }

  get(policyHash: string, request: string): Decision | undefined {
    const key = `${policyHash} ${request}`;
    const found = this.#entries.get(key);
    if (!found) return undefined;
    this.#entries.delete(key);
    this.#entries.set(key, found);
    return found;
  }

  set(policyHash: string, request: string, decision: Decision): void {
    if (request.length > KEY_LENGTH_MAX || this.#max === 0) return;
    keepNewest(this.#entries, `${policyHash} ${request}`, { ...decision, cached: true }, this.#max);
  }
}
