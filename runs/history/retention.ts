/**
 * Keeps a node's journal within its limits. Finished runs are deleted when their retention period
 * ends, or earlier, oldest first, if the journal is too large. Once per node start it also verifies
 * the older events, which opening the journal does not check.
 */

import {
  type Clock,
  failure,
  type Journal,
  type Log,
  type RunId,
  reasonOf,
  sleep,
  type TimerHandle,
  type Timers,
  valueIn,
  within,
} from '../../contracts/index.ts';
import { type Contents, FRESH_MS } from '../../store/index.ts';
import type { ExpiredRun } from './expired-runs.ts';
import type { RunIndex } from './run-index.ts';
import { packagesIn } from './run-index-tables.ts';
import { runStream } from './run-log.ts';
import type { RunSummary } from './run-summary.ts';
import type { RetentionPeriods } from './run-table.ts';
import type { StorageUsage } from './storage-usage.ts';
import { traceStream } from './stored-traces.ts';
import type { ValueMover } from './value-mover.ts';

const DAY_MS = 86_400_000;
const MIB = 1_048_576;
/** The retention periods for finished runs and audit records, and the size limit of the journal. */
export interface KeepSettings {
  /** How long succeeded runs are kept. Default: 30 days. */
  readonly succeededMs?: number | undefined;
  /** How long failed runs are kept. Default: 90 days. */
  readonly failedMs?: number | undefined;
  /** Above this size, the oldest finished runs are deleted early. Default: 10,240. */
  readonly journalMiB?: number | undefined;
  /** How long actors remember idempotency keys, with their replies. Default: 24 hours. */
  readonly actorKeysMs?: number | undefined;
  /** How long audit records and approvals are kept. By default they are never deleted. */
  readonly auditMs?: number | undefined;
  /** A folder or `s3+https://HOST/BUCKET/PREFIX` that receives audit records before they are deleted. */
  readonly auditArchive?: string | undefined;
}

/**
 * The cleanup interval. Each pass also brings the run index up to date, which shortens the next
 * startup.
 */
const EVERY_MS = 10_000;
/** The number of runs deleted in one transaction, which blocks the node for about 5 ms. */
const AT_ONCE = 25;
/** The pause between batches of the journal verification. */
const PAUSE_MS = 20;
const PROTECTED_POLL_MS = 1_000;
const NOT_WRITABLE = failure('JOURNAL_UNAVAILABLE', { reason: 'the journal is not writable' });
/** Returns the retention periods, with their defaults. */
export const periodsOf = ({
  succeededMs = 30 * DAY_MS,
  failedMs = 90 * DAY_MS,
}: KeepSettings = {}): RetentionPeriods => ({ succeededMs, failedMs });

const NO_RETENTION: RetentionPeriods = { succeededMs: 0, failedMs: 0 };

export interface RetentionParts {
  readonly journal: Journal;
  readonly contents: Pick<Contents, 'forget' | 'release'>;
  /** Without it, all values stay in the journal. */
  readonly mover?: ValueMover | undefined;
  readonly clock: Clock;
  readonly log: Log;
  readonly index: RunIndex;
  /** Returns whether a finished run is being reopened. */
  readonly isRetried?: (runId: RunId) => boolean;
  /** Settles when the usage of these runs has been counted. */
  readonly beforeDeleting?: ((runs: readonly RunId[]) => Promise<void>) | undefined;
  readonly timers: Timers;
  readonly keep: KeepSettings | undefined;
}

/** Deletes the data that a node no longer needs to keep. */
export class Retention {
  readonly #parts: RetentionParts;
  readonly #mover: ValueMover | undefined;
  #timer: TimerHandle | undefined;
  #isChecked = false;
  #isClosed = false;
  #isFull = false;
  /** The values of erased runs that may still be in the journal. */
  readonly #erasedValues = new Map<string, 'code' | 'data'>();
  /** The journal's size and limit, as of the last pass. */
  usage: StorageUsage | undefined;

  constructor(parts: RetentionParts) {
    this.#parts = parts;
    this.#mover = parts.mover;
    // With a blob store, the first pass starts at once, so that a misconfiguration is reported
    // immediately.
    this.#timer = parts.timers.after(parts.mover?.hasStore ? 0 : EVERY_MS, () => void this.#tick());
  }

  /** The blob store's problem, if the last pass found one. */
  get storeProblem(): string | undefined {
    return this.#mover?.problem;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  async #tick(): Promise<void> {
    try {
      await this.tidy();
      if (!this.#isChecked && !this.#isClosed) await this.#verify();
    } catch (thrown) {
      // The disk that holds the run index may be full.
      if (!this.#isClosed)
        this.#parts.log.warn('journal cleanup failed', { reason: reasonOf(thrown) });
    }
    if (!this.#isClosed) this.#timer = this.#parts.timers.after(EVERY_MS, () => void this.#tick());
  }

  /** Offloads the values and deletes the runs that are due. */
  async tidy(): Promise<void> {
    await this.#mover?.round(() => this.#isClosed);
    const { clock, log, keep = {} } = this.#parts;
    const { journalMiB = 10_240 } = keep;
    const keeping = periodsOf(keep);
    let forgotten = 0;
    for (let isTooLarge = false; !this.#isClosed;) {
      const found = await this.#expired(isTooLarge ? NO_RETENTION : keeping, clock.wallMs());
      if (!found.ok) break;
      const over = found.value.filter(({ runId }) => !this.#parts.isRetried?.(runId));
      const gone = await this.#delete(over);
      if (!gone) break;
      forgotten += over.length;
      this.usage = { bytes: gone.bytes, maxBytes: journalMiB * MIB };
      const wasTooLarge = isTooLarge;
      isTooLarge = gone.bytes > journalMiB * MIB;
      if (gone.count > 0 || (isTooLarge && !wasTooLarge)) continue;
      if (isTooLarge && !this.#isFull)
        log.warn('journal exceeds its size limit and has no finished runs to delete', {
          bytes: gone.bytes,
          journalMiB,
        });
      this.#isFull = isTooLarge;
      break;
    }
    if (forgotten > 0) log.info('finished runs deleted', { forgotten });
  }

  /** Deletes the journal's copy of a run now, but not a later run with its ID. Rejects if the journal fails. */
  async erase(run: ExpiredRun, local: Pick<Journal, 'read'>): Promise<void> {
    const { index } = this.#parts;
    await this.#parts.beforeDeleting?.([run.runId]);
    const start = await local.read(runStream(run.runId), { limit: 1 });
    if (valueIn(await index.find(run.runId))?.correlationId !== run.correlationId) return;
    const code = start.ok ? start.value.flatMap(({ body }) => packagesIn(body)) : [];
    for (const hash of index.referencesOf(run.runId))
      this.#erasedValues.set(hash, code.includes(hash) ? 'code' : 'data');
    if (!(await this.#delete([run]))) valueIn(NOT_WRITABLE);
  }

  /**
   * Deletes the values that only erased runs have referenced, and rejects if the journal fails. One that was
   * stored within the last minute is still protected, so this waits for it, unless it is code and `keepsCode`.
   */
  async eraseValues(keepsCode: boolean): Promise<void> {
    const { index, timers } = this.#parts;
    const erased = [...this.#erasedValues].filter(([, kind]) => kind === 'data' || !keepsCode);
    for (const untilMs = this.#parts.clock.monotonicMs() + 2 * FRESH_MS; ;) {
      const kept = new Set<string>();
      for (let isMore = true; isMore;) {
        // The query brings the references up to date.
        valueIn(await index.lastChange());
        const hashes = index.unreferenced(kept.size + AT_ONCE).filter((hash) => !kept.has(hash));
        const deleted = (await this.#deleteValues(hashes)) ?? valueIn<never>(NOT_WRITABLE);
        for (const hash of hashes) if (!deleted.includes(hash)) kept.add(hash);
        isMore = hashes.length > 0;
      }
      // A value that keeps being stored belongs to other runs too.
      if (!erased.some(([hash]) => kept.has(hash)) || this.#parts.clock.monotonicMs() > untilMs)
        break;
      await sleep(timers, PROTECTED_POLL_MS);
    }
    for (const [hash] of erased) this.#erasedValues.delete(hash);
  }

  /**
   * Returns the journal's remaining size and the number of items deleted, or undefined if the
   * journal is not writable.
   */
  async #delete(
    over: readonly Pick<RunSummary, 'runId' | 'correlationId'>[],
  ): Promise<{ readonly bytes: number; readonly count: number } | undefined> {
    const { journal, index, contents } = this.#parts;
    const runs = over.map(({ runId }) => runId);
    const traces = over.map(({ correlationId }) => traceStream(correlationId));
    contents.release(runs);
    const forgotten = await journal.forget([...runs.map(runStream), ...traces]);
    // If the node stops before it updates the index, the next incarnation finds these runs again.
    if (!forgotten.ok || this.#isClosed) return undefined;
    index.drop(runs);
    const values = await this.#deleteValues(index.unreferenced(AT_ONCE));
    return values && { bytes: forgotten.value.bytes, count: runs.length + values.length };
  }

  /** Returns the hashes of the deleted values, or undefined if the journal is not writable. */
  async #deleteValues(hashes: readonly string[]): Promise<readonly string[] | undefined> {
    const { index, contents } = this.#parts;
    const values = await contents.forget(hashes);
    if (!values.ok || (await this.#mover?.forget(values.value))?.ok === false || this.#isClosed)
      return undefined;
    index.dropValues(values.value);
    return values.value;
  }

  /** A run can be retried while its usage is counted, so the search is repeated afterwards. */
  async #expired(periods: RetentionPeriods, nowMs: number) {
    const { index, beforeDeleting } = this.#parts;
    const found = await index.expired(periods, nowMs, AT_ONCE);
    if (!beforeDeleting || !found.ok || found.value.length === 0) return found;
    await beforeDeleting(found.value.map(({ runId }) => runId));
    return index.expired(periods, nowMs, AT_ONCE);
  }

  async #verify(): Promise<void> {
    const { journal, timers, log } = this.#parts;
    const verifying = journal.verify(PAUSE_MS, 'older');
    while (!this.#isClosed && (await within(timers, EVERY_MS, verifying)) === 'late')
      await this.#mover?.round(() => this.#isClosed, false);
    const verified = await verifying;
    if (this.#isClosed) return;
    this.#isChecked = true;
    if (!verified.ok)
      log.error('journal event is corrupt; its run cannot be read', {
        error: verified.error.message,
      });
  }
}
