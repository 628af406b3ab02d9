/**
 * Keeps the pages of the last long stream that was read, for a few seconds. A signal to a suspended run
 * has its history read three times, and verifying and parsing a long one takes most of the delay.
 */
import type { Journal, TimerHandle, Timers } from '../../contracts/index.ts';
import { READ_LIMIT } from './event-limits.ts';

const KEEP_MS = 3_000;

export class PageCache {
  readonly #read: Journal['read'];
  readonly #timers: Timers;
  #stream: string | undefined;
  /** Only full pages are kept, because appends do not change them. The key is the position before the page. */
  readonly #pages = new Map<number, ReturnType<Journal['read']>>();
  #expiry: TimerHandle | undefined;
  /** Changes whenever a page that is being read may have become outdated. */
  #generation = 0;

  constructor(read: Journal['read'], timers: Timers) {
    this.#read = read;
    this.#timers = timers;
  }

  readonly read: Journal['read'] = (stream, options) => {
    const { afterStreamSequence: after = 0, limit = READ_LIMIT } = options ?? {};
    if (limit !== READ_LIMIT) return this.#read(stream, options);
    const known = stream === this.#stream && this.#pages.get(after);
    if (known) return known;
    const [page, generation] = [this.#read(stream, options), this.#generation];
    void page.then((read) => {
      if (!read.ok || read.value.length < limit || generation !== this.#generation) return;
      if (stream !== this.#stream) this.clear();
      this.#stream = stream;
      this.#pages.set(after, page);
      this.#expiry ??= this.#timers.after(KEEP_MS, () => this.clear());
    });
    return page;
  };

  /** Must be called when streams are deleted, and when the journal closes. */
  clear(): void {
    this.#expiry?.cancel();
    this.#expiry = this.#stream = undefined;
    this.#pages.clear();
    this.#generation++;
  }
}
