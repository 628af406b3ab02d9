/** Keeps JSON values in memory until they expire. Beyond its size limit, it drops the oldest. */
import type { Clock, Json } from '../../contracts/index.ts';

interface Memo {
  readonly json: string;
  readonly untilMs: number;
}

const ENTRY_BYTES = 200;

export class MemoStore {
  readonly #clock: Clock;
  readonly #limitBytes: number;
  /** The oldest comes first. */
  readonly #memos = new Map<string, Memo>();
  #bytes = 0;

  constructor(clock: Clock, limitBytes: number) {
    this.#clock = clock;
    this.#limitBytes = limitBytes;
  }

  /** Returns null if there is no such value. */
  read(key: string): Json {
    const memo = this.#memos.get(key);
    return memo && memo.untilMs > this.#clock.monotonicMs() ? JSON.parse(memo.json) : null;
  }

  /** Null deletes the value. */
  keep(key: string, value: Json, keptMs: number): void {
    this.#drop(key);
    if (value === null) return;
    const [json, nowMs] = [JSON.stringify(value), this.#clock.monotonicMs()];
    this.#memos.set(key, { json, untilMs: nowMs + keptMs });
    this.#bytes += json.length + ENTRY_BYTES;
    for (const [oldest, { untilMs }] of this.#memos) {
      if (this.#bytes <= this.#limitBytes && untilMs > nowMs) return;
      this.#drop(oldest);
    }
  }

  #drop(key: string): void {
    const memo = this.#memos.get(key);
    if (this.#memos.delete(key) && memo) this.#bytes -= memo.json.length + ENTRY_BYTES;
  }
}
