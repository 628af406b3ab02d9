/** Tells runs that their turn has come or that they are superseded, until they have reacted. */
import type { VirtualContext } from '../../cluster/index.ts';
import type { RunId } from '../../contracts/index.ts';
import { type Rows, runIn } from './gate-queue.ts';

/** Without `supersededBy`, a notice invites its run to claim. */
export interface Notice {
  readonly supersededBy?: RunId;
  readonly dueAtMs?: number;
  readonly tries?: number;
}

export const ROWS_PER_TURN = 100;
const REPEAT_MS_MIN = 1_000;
const REPEAT_MS_MAX = 15_000;

/** Sets a reminder, unless it is already due sooner. */
export function remindBy(ctx: VirtualContext, name: string, afterMs: number): void {
  const nowMs = ctx.clock.wallMs();
  const { dueAtMs = Infinity } = ctx.listReminders?.().find((each) => each.name === name) ?? {};
  // A reminder that is overdue may be the one that is firing now.
  if (dueAtMs <= nowMs || dueAtMs > nowMs + afterMs)
    ctx.remind(name, { afterMs: Math.max(0, Math.ceil(afterMs)) });
}

export class GateNotices {
  readonly #ctx: VirtualContext;
  readonly #rows: Rows;

  constructor(ctx: VirtualContext, rows: Rows) {
    this.#ctx = ctx;
    this.#rows = rows;
  }

  /** The notices that must be sent now. */
  get due(): readonly (readonly [RunId, Notice])[] {
    const nowMs = this.#ctx.clock.wallMs();
    return this.#page().filter(([, { dueAtMs = 0 }]) => dueAtMs <= nowMs);
  }

  of(run: RunId): Notice | undefined {
    return this.#rows.get(`notice/${run}`) as Notice | undefined;
  }

  /** Adds a notice, unless the run has one. */
  add(run: RunId, notice: Notice = {}): void {
    if (!this.of(run)) this.#rows.put(`notice/${run}`, notice);
  }

  /** Sends a run's notice later, by default with exponential backoff. */
  postpone(run: RunId, delayMs?: number): void {
    const { tries = 0, ...notice } = this.of(run) ?? {};
    const afterMs = delayMs ?? Math.min(REPEAT_MS_MAX, REPEAT_MS_MIN * 2 ** tries);
    const dueAtMs = this.#ctx.clock.wallMs() + afterMs;
    this.#rows.put(`notice/${run}`, { ...notice, dueAtMs, tries: tries + 1 });
  }

  delete(run: RunId): void {
    this.#rows.delete(`notice/${run}`);
  }

  /** Sets the reminder for the next notice, and returns whether there is one. */
  schedule(): boolean {
    const nextMs = Math.min(...this.#page().map(([, { dueAtMs = 0 }]) => dueAtMs));
    if (nextMs === Infinity) return false;
    remindBy(this.#ctx, 'notify', nextMs - this.#ctx.clock.wallMs());
    return true;
  }

  #page(): readonly (readonly [RunId, Notice])[] {
    const rows = this.#rows.range({ prefix: 'notice/', limit: ROWS_PER_TURN });
    return rows.map(([row, notice]) => [runIn(row), notice as Notice]);
  }
}
