/**
 * Tracks how far `skein logs --follow` has read the log of each node. Nodes have separate cursors,
 * because their clocks differ and one may be unreachable while the others answer.
 */
import { type Clock, type Result, success } from '../../contracts/index.ts';
import type { LogFilter, LogLine } from '../../telemetry/index.ts';

export type ReadPage = (
  page: Required<Pick<LogFilter, 'sinceMs' | 'cursors' | 'limit'>>,
) => Promise<Result<readonly LogLine[]>>;

const PAGE_LINES = 500;
/** A thread may write its line this long after another thread has written a later one. */
const LATE_MS = 2_000;

export class LogCursors {
  readonly #clock: Clock;
  readonly #sinceMs: number;
  /** Every line before a node's cursor has been delivered. */
  readonly #cursors: Record<string, number> = {};
  /** How far recent polls have read. Cursors follow once no late line can precede those times. */
  readonly #recent: { readonly atMs: number; readonly reached: Record<string, number> }[] = [];
  /** The delivered lines that a poll may return again, by their JSON. Lines can be identical. */
  readonly #delivered = new Map<string, { readonly line: LogLine; readonly count: number }>();

  /** `shown` are the lines from `sinceMs` on that have been delivered already. */
  constructor(clock: Clock, sinceMs: number, shown: readonly LogLine[]) {
    this.#clock = clock;
    this.#sinceMs = sinceMs;
    this.#takeNew(shown);
  }

  /** Delivers each line that is new, page by page. After a failure, the next poll catches up. */
  async poll(read: ReadPage, deliver: (lines: readonly LogLine[]) => void): Promise<Result<void>> {
    const startedMs = this.#clock.monotonicMs();
    const reached = { ...this.#cursors };
    for (let limit = PAGE_LINES; ;) {
      const page = await read({ sinceMs: this.#sinceMs, cursors: { ...reached }, limit });
      if (!page.ok) return page;
      deliver(this.#takeNew(page.value));
      let hasMoved = false;
      for (const { node, time } of page.value) {
        if (Date.parse(time) <= (reached[node] ?? this.#sinceMs)) continue;
        reached[node] = Date.parse(time);
        hasMoved = true;
      }
      if (page.value.length < limit) break;
      // A whole page has the same time, so only a larger one gets past it.
      if (!hasMoved) limit *= 2;
    }
    this.#recent.push({ atMs: this.#clock.monotonicMs(), reached });
    this.#settle(startedMs - LATE_MS);
    return success(undefined);
  }

  /** Moves a node's cursor forward. The caller knows that it has no unread line before that time. */
  advance(node: string, toMs: number): void {
    this.#cursors[node] = Math.max(this.#cursorOf(node), toMs);
  }

  #cursorOf(node: string): number {
    return this.#cursors[node] ?? this.#sinceMs;
  }

  #isPassed({ node, time }: LogLine): boolean {
    return Date.parse(time) < this.#cursorOf(node);
  }

  #takeNew(page: readonly LogLine[]): readonly LogLine[] {
    const counts = new Map<string, number>();
    return page.filter((line) => {
      const text = JSON.stringify(line);
      const count = (counts.get(text) ?? 0) + 1;
      counts.set(text, count);
      if (this.#isPassed(line) || count <= (this.#delivered.get(text)?.count ?? 0)) return false;
      this.#delivered.set(text, { line, count });
      return true;
    });
  }

  #settle(beforeMs: number): void {
    while (this.#recent[0] && this.#recent[0].atMs <= beforeMs)
      for (const [node, toMs] of Object.entries(this.#recent.shift()?.reached ?? {}))
        this.advance(node, toMs);
    for (const [text, { line }] of this.#delivered)
      if (this.#isPassed(line)) this.#delivered.delete(text);
  }
}
