/** The recent starts under a rate limit, in the rows `starts/KEY` of the actor that counts permits. */

/** The storage of one counter. */
export interface CounterRows {
  get(key: string): unknown;
  put(key: string, value: unknown): void;
  delete(key: string): unknown;
  range(range: {
    prefix?: string;
    start?: string;
    limit: number;
  }): readonly (readonly [string, unknown])[];
}

type Starts = readonly (readonly [atMs: number, count: number])[];

const PREFIX = 'starts/';
/** Starts that are this close, as a share of the period, count as made at the later time. This bounds a row. */
const RESOLUTION = 1 / 100;
/** A request takes a varying time from a tool to its service, so each start counts for slightly more than a period. */
const MARGIN_RATIO = 1 / 20;
const MARGIN_MS_MAX = 50;
/** Checking more rows than are added clears those of an earlier burst too. */
const SWEPT_PER_WRITE = 2;

export class StartTimes {
  readonly #rows: CounterRows;
  readonly #state: { cursor: string };
  readonly #periodMs: number;
  readonly #nowMs: number;

  constructor(rows: CounterRows, state: { cursor: string }, periodMs: number, nowMs: number) {
    this.#rows = rows;
    this.#state = state;
    this.#periodMs = periodMs + Math.min(MARGIN_MS_MAX, Math.ceil(periodMs * MARGIN_RATIO));
    this.#nowMs = nowMs;
  }

  count(key: string): number {
    return this.#recent(PREFIX + key).reduce((sum, [, count]) => sum + count, 0);
  }

  /** Returns the time until the oldest start stops counting. */
  nextExpiryInMs(key: string): number {
    const [[atMs = this.#nowMs] = []] = this.#recent(PREFIX + key);
    return Math.ceil(atMs + this.#periodMs - this.#nowMs);
  }

  add(key: string, count: number): void {
    const starts = this.#recent(PREFIX + key);
    const [lastMs = -Infinity, lastCount = 0] = starts.at(-1) ?? [];
    const slotOf = (atMs: number): number => Math.floor(atMs / (this.#periodMs * RESOLUTION));
    const changed: Starts =
      slotOf(this.#nowMs) > slotOf(lastMs)
        ? [...starts, [this.#nowMs, count]]
        : starts.with(-1, [Math.max(lastMs, this.#nowMs), lastCount + count]);
    this.#rows.put(PREFIX + key, changed);
    this.#sweep();
  }

  #recent(row: string): Starts {
    const stored = (this.#rows.get(row) ?? []) as Starts;
    return stored.filter(([atMs]) => atMs + this.#periodMs > this.#nowMs);
  }

  #sweep(): void {
    const start = `${this.#state.cursor || PREFIX}!`;
    const rows = this.#rows.range({ prefix: PREFIX, start, limit: SWEPT_PER_WRITE });
    for (const [row] of rows) if (this.#recent(row).length === 0) this.#rows.delete(row);
    this.#state.cursor = rows.length === SWEPT_PER_WRITE ? (rows.at(-1)?.[0] ?? '') : '';
  }
}
