/**
 * Decides when the trace of an unfinished run is exported so far. A run can stay open for months, and its finished
 * steps must not wait for that. Each export reads the run's whole history, so those of a busy run become rarer.
 */
import type { Clock, CorrelationId, RunId, TimerHandle, Timers } from '../../contracts/index.ts';

/** Most runs finish within this time, and are exported once. */
const FIRST_MS = 5_000;
const INTERVAL_MS_MAX = 300_000;
/** An event reaches the journal shortly after its time, so the latest spans are left to the next export. */
const MARGIN_MS = 1_000;

export interface OpenTracesParts {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Has the spans exported that ended by `untilMs`. */
  readonly onProgress: (correlationId: CorrelationId, runId: RunId, untilMs: number) => void;
}

interface OpenTrace {
  readonly runId: RunId;
  intervalMs: number;
  dueAtMs: number;
  /** When the run was suspended. Infinity while it executes. */
  changedAtMs: number;
}

/** Tracks the runs that have spans which no export has covered. */
export class OpenTraces {
  readonly #parts: OpenTracesParts;
  readonly #open = new Map<CorrelationId, OpenTrace>();
  #timer: TimerHandle | undefined;

  constructor(parts: OpenTracesParts) {
    this.#parts = parts;
  }

  executing(correlationId: CorrelationId, runId: RunId): void {
    const dueAtMs = this.#parts.clock.wallMs() + FIRST_MS;
    const known = this.#open.get(correlationId) ?? { runId, intervalMs: FIRST_MS, dueAtMs };
    this.#open.set(correlationId, { ...known, changedAtMs: Infinity });
    this.#checkLater();
  }

  suspended(correlationId: CorrelationId): void {
    const trace = this.#open.get(correlationId);
    if (trace) trace.changedAtMs = this.#parts.clock.wallMs();
  }

  finished(correlationId: CorrelationId): void {
    this.#open.delete(correlationId);
  }

  /** Reports every trace, for a node whose runs have stopped. They may not execute again for a long time. */
  close(): void {
    this.#timer?.cancel();
    const nowMs = this.#parts.clock.wallMs();
    for (const [id, { runId }] of this.#open) this.#parts.onProgress(id, runId, nowMs);
    this.#open.clear();
  }

  #checkLater(): void {
    this.#timer ??= this.#parts.timers.after(MARGIN_MS, () => {
      this.#timer = undefined;
      this.#check();
      if (this.#open.size > 0) this.#checkLater();
    });
  }

  #check(): void {
    const nowMs = this.#parts.clock.wallMs();
    const untilMs = nowMs - MARGIN_MS;
    for (const [id, trace] of this.#open) {
      const isIdle = trace.changedAtMs <= nowMs - FIRST_MS;
      if (trace.dueAtMs > nowMs && !isIdle) continue;
      this.#parts.onProgress(id, trace.runId, untilMs);
      if (trace.changedAtMs <= untilMs) this.#open.delete(id);
      trace.intervalMs = Math.min(2 * trace.intervalMs, INTERVAL_MS_MAX);
      trace.dueAtMs = nowMs + trace.intervalMs;
    }
  }
}
