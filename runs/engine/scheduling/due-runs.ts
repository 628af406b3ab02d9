/** Finds the suspended runs whose time has come. It reads each once, however long they then stay queued. */
import type { ActorSystem } from '../../../kernel/index.ts';
import type { DuePosition, DueRun, RunTable } from '../../history/run-table.ts';
import { WakeTimer } from './wake-timer.ts';

export interface DueRunsParts {
  readonly system: ActorSystem;
  readonly index: Pick<RunTable, 'due'>;
  readonly mayResume: () => boolean;
  /** Returns whether runs are queued. */
  readonly hasBacklog: () => boolean;
  readonly onDue: (run: DueRun) => void;
}

/** The delay before the index is read again after a failure, or for runs that could not be resumed. */
const RECHECK_MS = 2_000;

export class DueRuns {
  readonly #parts: DueRunsParts;
  readonly #timer: WakeTimer;
  /** The runs up to this position have been reported. */
  #position: DuePosition | undefined;
  /** The earliest deadline that has been announced since the latest read began. */
  #announcedMs = Number.POSITIVE_INFINITY;
  #reads = 0;

  constructor(parts: DueRunsParts) {
    this.#parts = parts;
    this.#timer = new WakeTimer(parts.system, () => void this.#read());
  }

  /** Makes sure that suspended runs are checked no later than a wall-clock time. */
  wakeBy(atMs: number | null): void {
    this.#announcedMs = Math.min(this.#announcedMs, atMs ?? Number.POSITIVE_INFINITY);
    this.#timer.fireBy(atMs);
  }

  /** Reads the index from its beginning, because it may have gained runs. Settles after the first page. */
  checkAll(): Promise<void> {
    this.#announcedMs = Number.NEGATIVE_INFINITY;
    return this.#read();
  }

  close(): void {
    this.#timer.close();
  }

  async #read(): Promise<void> {
    const { index, system, mayResume, hasBacklog, onDue } = this.#parts;
    this.#timer.reset();
    if (!mayResume()) return;
    if (this.#position && this.#announcedMs <= this.#position.wakeMs)
      this.#position = { wakeMs: this.#announcedMs, runId: '' };
    this.#announcedMs = Number.POSITIVE_INFINITY;
    const nowMs = system.clock.wallMs();
    const read = ++this.#reads;
    const due = await index.due(nowMs, this.#position);
    // A later read has begun at the same position or before it.
    if (read !== this.#reads) return;
    if (!due.ok) return this.#timer.fireBy(nowMs + RECHECK_MS);
    const { runs, nextMs } = due.value;
    for (const run of runs) onDue(run);
    this.#position = runs.at(-1) ?? this.#position;
    this.#timer.fireBy(nextMs);
    if (this.#position) this.#timer.fireBy(nowMs + RECHECK_MS);
    if (runs.length === 0 && !hasBacklog()) this.#position = undefined;
  }
}
