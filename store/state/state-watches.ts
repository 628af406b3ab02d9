/**
 * Watches on an in-process shared state. Each receives the existing entries and then the changes,
 * in write order.
 */

import type { StateChange } from '../../contracts/index.ts';
import { type BucketWrite, changeOf, type StateBucket } from './state-bucket.ts';

type Listener = (change: StateChange) => void;

export class StateWatches {
  readonly #bucket: StateBucket;
  readonly #watches = new Map<Listener, string>();

  constructor(bucket: StateBucket) {
    this.#bucket = bucket;
  }

  /**
   * Starts a watch and returns a function that stops it. `onChange` is never called before this
   * returns.
   */
  watch(prefix: string, onChange: Listener): () => void {
    const listener: Listener = (change) => {
      queueMicrotask(() => {
        if (this.#watches.has(listener)) onChange(change);
      });
    };
    this.#watches.set(listener, prefix);
    listener({ kind: 'begin' });
    for (const entry of this.#bucket.entries(prefix)) listener({ kind: 'entry', ...entry });
    listener({ kind: 'caught-up' });
    return () => this.#watches.delete(listener);
  }

  /** Delivers a write to the matching watches. */
  notify(write: BucketWrite): void {
    for (const [listener, prefix] of this.#watches) {
      if (write.key.startsWith(prefix)) listener(changeOf(write));
    }
  }

  end(): void {
    this.#watches.clear();
  }
}
