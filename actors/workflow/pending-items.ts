/** The items of an attempt that its run has not recorded yet. `skein/app` loads this module, so it must stay light. */
import type { Json } from '../../contracts/errors/outcome.ts';
import type { ItemBatch } from '../../contracts/runs/tool-protocol.ts';

/** The memory that an item takes besides its JSON. */
const OVERHEAD_BYTES = 64;
const BATCH_BYTES = 256 * 1024;

/** A queue of items, which are numbered from the start of their attempt. */
export class PendingItems {
  readonly #entries: { readonly item: Json; readonly bytes: number }[] = [];
  #confirmed: number;
  #bytes = 0;

  constructor(confirmed = 0) {
    this.#confirmed = confirmed;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The number of items so far, including the confirmed ones. */
  get count(): number {
    return this.#confirmed + this.#entries.length;
  }

  push(item: Json, jsonBytes: number): void {
    const bytes = jsonBytes + OVERHEAD_BYTES;
    this.#entries.push({ item, bytes });
    this.#bytes += bytes;
  }

  /** Returns some of the pending items that follow the first `count`, if there are any. */
  batchAfter(count = 0): ItemBatch | undefined {
    const from = Math.max(count, this.#confirmed);
    const items: Json[] = [];
    for (let bytes = 0; bytes < BATCH_BYTES;) {
      const entry = this.#entries[from - this.#confirmed + items.length];
      if (!entry) break;
      items.push(entry.item);
      bytes += entry.bytes;
    }
    return items.length > 0 ? { from, items } : undefined;
  }

  /** Drops the first `count` items of the attempt. */
  confirm(count: number): void {
    for (const { bytes } of this.#entries.splice(0, count - this.#confirmed)) {
      this.#confirmed++;
      this.#bytes -= bytes;
    }
  }
}
