/**
 * Records every refusal in the audit log without letting a flood fill it. The first of a kind is
 * written at once, and its repeats as one count.
 */
import type { TimerHandle, Timers } from '../../contracts/index.ts';
import type { AuditEvent } from '../../runtime/index.ts';

const WINDOW_MS = 10_000;
/** The maximum of distinct refusals per window. Further ones share one count. */
const KINDS_MAX = 100;

export class Refusals {
  readonly #write: (event: AuditEvent) => Promise<void>;
  readonly #timers: Timers;
  readonly #repeats = new Map<string, { node: string; reason: string; count: number }>();
  #timer: TimerHandle | undefined;

  constructor(write: (event: AuditEvent) => Promise<void>, timers: Timers) {
    this.#write = write;
    this.#timers = timers;
  }

  count(node: string, reason: string): void {
    const hasCapacity = this.#repeats.has(`${node} ${reason}`) || this.#repeats.size < KINDS_MAX;
    const kind = hasCapacity ? { node, reason } : { node: 'others', reason: 'other reasons' };
    const known = this.#repeats.get(`${kind.node} ${kind.reason}`);
    if (known) return void known.count++;
    this.#repeats.set(`${kind.node} ${kind.reason}`, { ...kind, count: 0 });
    void this.#write({ type: 'work.refused', body: { ...kind, count: 1 } });
    this.#timer ??= this.#timers.after(WINDOW_MS, () => this.close());
  }

  /** Ends the window and writes the counts of repeats. */
  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const body of this.#repeats.values())
      if (body.count > 0) void this.#write({ type: 'work.refused', body });
    this.#repeats.clear();
  }
}
