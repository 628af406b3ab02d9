/**
 * Keeps the journal of a node within its bounds: runs that have been over for long enough are forgotten, and when it is too large the oldest of
 * them sooner. Once in the life of a node it also looks for damage among the events that its opening did not judge.
 */

import {
  type Clock,
  type Journal,
  type Log,
  reasonOf,
  type TimerHandle,
  type Timers,
  within,
} from '../../contracts/index.ts';
import type { Contents } from '../../store/index.ts';
import type { Keeping, RunIndex } from './run-index.ts';
import { runStream } from './run-log.ts';
import type { RunSummary } from './run-summary.ts';
import { traceStream } from './stored-traces.ts';
import type { ValueMover } from './value-mover.ts';

const DAY_MS = 86_400_000;
const MIB = 1_048_576;
/** For how long runs that are over are kept, and how much in all. */
export interface KeepSettings {
  /** Default 30 days. */
  readonly succeededMs?: number | undefined;
  /** Default 90 days. */
  readonly failedMs?: number | undefined;
  /** Beyond it the oldest are forgotten sooner. Default 10,240. */
  readonly journalMiB?: number | undefined;
}

/** So often, too, the table of runs keeps up with the journal, and the next start of the node need not. */
const EVERY_MS = 10_000;
/** Forgotten in one transaction, which holds up the node for 5 ms. */
const AT_ONCE = 25;
/** Between two parts of the journal that are looked at. */
const PAUSE_MS = 20;
const NOT_AT_ALL: Keeping = { succeededMs: 0, failedMs: 0 };

export interface RetentionParts {
  readonly journal: Journal;
  readonly contents: Pick<Contents, 'forget'>;
  /** Without it, all values stay in the journal. */
  readonly mover?: ValueMover | undefined;
  readonly clock: Clock;
  readonly log: Log;
  readonly index: RunIndex;
  readonly timers: Timers;
  readonly keep: KeepSettings | undefined;
}

/** Forgets what a node need not keep any more. */
export class Retention {
  readonly #parts: RetentionParts;
  readonly #mover: ValueMover | undefined;
  #timer: TimerHandle | undefined;
  #isChecked = false;
  #isClosed = false;
  #isFull = false;

  constructor(parts: RetentionParts) {
    this.#parts = parts;
    this.#mover = parts.mover;
    // Whoever has mistyped a store learns it now.
    this.#timer = parts.timers.after(parts.mover?.hasStore ? 0 : EVERY_MS, () => void this.#look());
  }

  /** What is wrong with the operator's store, as of some seconds ago. */
  get storeProblem(): string | undefined {
    return this.#mover?.problem;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  async #look(): Promise<void> {
    try {
      await this.tidy();
      if (!this.#isChecked && !this.#isClosed) await this.#check();
    } catch (thrown) {
      // The table of runs is on a disk that may be full.
      if (!this.#isClosed)
        this.#parts.log.warn('the journal could not be tidied', { reason: reasonOf(thrown) });
    }
    if (!this.#isClosed) this.#timer = this.#parts.timers.after(EVERY_MS, () => void this.#look());
  }

  /** Moves and forgets what is due. */
  async tidy(): Promise<void> {
    await this.#mover?.round(() => this.#isClosed);
    const { clock, log, keep = {} } = this.#parts;
    const { succeededMs = 30 * DAY_MS, failedMs = 90 * DAY_MS, journalMiB = 10_240 } = keep;
    const keeping = { succeededMs, failedMs };
    let forgotten = 0;
    for (let isTooLarge = false; !this.#isClosed; ) {
      const found = await this.#parts.index.expired(
        isTooLarge ? NOT_AT_ALL : keeping,
        clock.wallMs(),
        AT_ONCE,
      );
      const gone = found.ok && (await this.#forget(found.value));
      if (!found.ok || !gone) break;
      forgotten += found.value.length;
      const wasTooLarge = isTooLarge;
      isTooLarge = gone.bytes > journalMiB * MIB;
      if (gone.count > 0 || (isTooLarge && !wasTooLarge)) continue;
      if (isTooLarge && !this.#isFull)
        log.warn('the journal is too large, and holds nothing that may be forgotten', {
          bytes: gone.bytes,
          journalMiB,
        });
      this.#isFull = isTooLarge;
      break;
    }
    if (forgotten > 0) log.info('runs that are over were forgotten', { forgotten });
  }

  /** @returns what is left, and how much has gone; undefined when the journal takes nothing now */
  async #forget(
    over: readonly Pick<RunSummary, 'runId' | 'correlationId'>[],
  ): Promise<{ readonly bytes: number; readonly count: number } | undefined> {
    const { journal, index, contents } = this.#parts;
    const runs = over.map(({ runId }) => runId);
    const traces = over.map(({ correlationId }) => traceStream(correlationId));
    const forgotten = await journal.forget([...runs.map(runStream), ...traces]);
    // What a node that ends does not tell its table, the next life of it finds again.
    if (!forgotten.ok || this.#isClosed) return undefined;
    index.drop(runs);
    const values = await contents.forget(index.unspoken(AT_ONCE));
    if (!values.ok || (await this.#mover?.forget(values.value))?.ok === false || this.#isClosed)
      return undefined;
    index.dropValues(values.value);
    return { bytes: forgotten.value.bytes, count: runs.length + values.value.length };
  }

  async #check(): Promise<void> {
    const { journal, timers, log } = this.#parts;
    const verifying = journal.verify(PAUSE_MS);
    while (!this.#isClosed && (await within(timers, EVERY_MS, verifying)) === 'late')
      await this.#mover?.round(() => this.#isClosed, false);
    const verified = await verifying;
    if (this.#isClosed) return;
    this.#isChecked = true;
    if (!verified.ok)
      log.error('an older event of the journal is damaged: the run that it is of cannot be read', {
        error: verified.error.message,
      });
  }
}
