/**
 * Watches on an in-process shared state. Each receives the existing entries and then the changes,
 * in write order.
 */

import type { StateChange } from '../../contracts/index.ts';
import { type BucketWrite, changeOf, type StateBucket } from './state-bucket.ts';

type Tell = (change: StateChange) => void;

export class StateWatches {
  readonly #bucket: StateBucket;
  readonly #watches = new Map<Tell, string>();

  constructor(bucket: StateBucket) {
    this.#bucket = bucket;
  }

  /**
   * Starts a watch and returns a function that stops it. `onChange` is never called before this
   * returns.
   */
  watch(prefix: string, onChange: Tell): () => void {
    const tell: Tell = (change) => {
      queueMicrotask(() => {
        if (this.#watches.has(tell)) onChange(change);
      });
    };
    this.#watches.set(tell, prefix);
    tell({ kind: 'begin' });
    for (const entry of this.#bucket.entries(prefix)) tell({ kind: 'entry', ...entry });
    tell({ kind: 'caught-up' });
    return () => this.#watches.delete(tell);
  }

  /** Delivers a write to the matching watches. */
  tell(write: BucketWrite): void {
    for (const [tell, prefix] of this.#watches) {
      if (write.key.startsWith(prefix)) tell(changeOf(write));
    }
  }

  end(): void {
    this.#watches.clear();
  }
}
