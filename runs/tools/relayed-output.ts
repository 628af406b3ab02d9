/** The items and the progress of one call, on their way from a replica's connection to the owner of the run. */
import { PendingItems } from '../../actors/index.ts';
import type { ItemBatch, ToolProgress } from '../../contracts/index.ts';
import type { CallNews, CallPoll } from './peer-messages.ts';

/** The replica is told at once when it can drop this much, and otherwise with the next ping. */
const RECEIPT_BYTES = 32 * 1024;

export class RelayedOutput {
  readonly #connection: number;
  #items: PendingItems | undefined;
  #progress: CallNews['progress'];
  #progressBytes = 0;
  #heartbeats = 0;
  #recorded = 0;
  #droppableBytes = 0;

  constructor(connection: number) {
    this.#connection = connection;
  }

  get hasItems(): boolean {
    return (this.#items?.bytes ?? 0) > 0;
  }

  get bytes(): number {
    return (this.#items?.bytes ?? 0) + this.#progressBytes;
  }

  get isReceiptDue(): boolean {
    return this.#droppableBytes >= RECEIPT_BYTES;
  }

  /** Drops repeats. Returns false if items are missing before these. */
  addItems({ from, items }: ItemBatch, bytes: number): boolean {
    this.#items ??= new PendingItems(from);
    if (from > this.#items.count) return false;
    for (const item of items.slice(this.#items.count - from))
      this.#items.push(item, Math.ceil(bytes / items.length));
    this.confirm(this.#recorded);
    return true;
  }

  setProgress(value: ToolProgress, bytes: number): void {
    this.#progress = { tag: `${this.#connection}/${++this.#heartbeats}`, value };
    this.#progressBytes = bytes;
  }

  /** Drops the first `count` items, which the run has recorded. */
  confirm(count: number): void {
    const { bytes } = this;
    this.#recorded = Math.max(this.#recorded, count);
    this.#items?.confirm(this.#recorded);
    this.#droppableBytes += bytes - this.bytes;
  }

  /** Returns the number of recorded items, unless the replica has been told. */
  takeReceipt(): number | undefined {
    if (this.#droppableBytes === 0) return undefined;
    this.#droppableBytes = 0;
    return this.#recorded;
  }

  newsFor({ progressTag }: CallPoll): CallNews | undefined {
    const batch = this.#items?.batchAfter();
    const progress = this.#progress?.tag === progressTag ? undefined : this.#progress;
    return (batch || progress) && { ...(batch && { batch }), ...(progress && { progress }) };
  }
}
