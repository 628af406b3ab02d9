/**
 * Writes a run's event history. Each event is in the journal before any listener receives it, and
 * before anything acts on it.
 */
import {
  type Journal,
  type Json,
  type Result,
  type RunId,
  type SkeinError,
  sleep,
  success,
  type Timers,
} from '../../contracts/index.ts';
import { type Contents, loadValue, type StoredValue } from '../../store/index.ts';
import { appendParts } from './append-parts.ts';
import type { RunEvent } from './events.ts';

/** Returns the name of a run's stream in the journal. */
export const runStream = (runId: string): string => `run/${runId}`;

export interface RunLogParts {
  readonly journal: Journal;
  readonly contents: Contents;
  readonly timers: Timers;
  readonly runId: RunId;
  /** The number of events already in the history. */
  readonly length: number;
  /** Returns whether to wait for the journal beyond the usual timeout. */
  readonly keepsWaiting?: () => boolean;
  /** `place` is the event's position in the history, from 1. */
  readonly onEvent: (event: RunEvent, place: number) => void;
}

/**
 * How long to wait for a full disk to get free space. Giving up would lose the record of side
 * effects that have already happened.
 */
const WRITE_TIMEOUT_MS = 60_000;
const RETRY_MS = 1_000;

/**
 * Appends in order, each time with the expected sequence number. After one append is rejected, no
 * more are made. A history may therefore end early but has no gaps, and two actors cannot both
 * write to one run.
 */
export class RunLog {
  readonly #parts: RunLogParts;
  #length: number;
  #writeError: SkeinError | undefined;
  #isBegun: boolean;
  #last: Promise<SkeinError | undefined> = Promise.resolve(undefined);
  #contents: Promise<unknown>[] = [];
  /** The write that later appends wait for, while a large turn is being written. */
  #backlog: Promise<unknown> | undefined;

  constructor(parts: RunLogParts) {
    this.#parts = parts;
    this.#length = parts.length;
    this.#isBegun = parts.length > 0;
  }

  /** Whether the journal has any event of the run. */
  get isBegun(): boolean {
    return this.#isBegun;
  }

  /** Whether the audit records of an append become as durable as its events. */
  get carriesAudit(): boolean {
    return this.#parts.journal.carriesAudit?.() === true;
  }

  /**
   * Stores a value for an event of the next append. `isFixed` promises that the object is never
   * mutated.
   */
  store(value: Json, isFixed = false): StoredValue {
    const { contents, runId } = this.#parts;
    const { stored, written } = isFixed
      ? contents.storeImmutable(value as object)
      : contents.store(value, runId);
    const again = async () => (await contents.store(value).written) ?? success(null);
    const keep = async (result: Result<unknown>) => {
      const kept = result.ok ? result : await this.#retryWrite(again, result);
      if (!kept.ok) this.#writeError ??= kept.error;
    };
    if (written) this.#contents.push(written.then(keep));
    return stored;
  }

  /**
   * Retries a write while the journal is temporarily not writable. A run that has not started yet
   * is rejected instead.
   */
  async #retryWrite<T>(write: () => Promise<Result<T>>, refused: Result<T>): Promise<Result<T>> {
    let written = refused;
    // The preceding append may have been delayed.
    if (!written.ok && written.error.code === 'JOURNAL_CONFLICT') written = await write();
    for (
      let waitedMs = 0;
      waitedMs < WRITE_TIMEOUT_MS || this.#parts.keepsWaiting?.();
      waitedMs += RETRY_MS
    ) {
      if (written.ok || written.error.code !== 'JOURNAL_UNAVAILABLE' || !this.#isBegun) break;
      await sleep(this.#parts.timers, RETRY_MS);
      written = await write();
    }
    return written;
  }

  /** Loads a stored value. Fails as `loadValue` does. */
  load(stored: StoredValue): Promise<Result<Json>> {
    return loadValue(stored, this.#parts.journal);
  }

  /**
   * Like `append`, but a crash may keep only a part of a very large turn. Each part waits for the one
   * before it, so that other runs can write in between.
   */
  appendTurn(
    events: readonly RunEvent[],
    audit: readonly Json[] = [],
  ): Promise<SkeinError | undefined> {
    const [first = [], ...rest] = appendParts(events);
    let written = this.append(first, audit);
    for (const part of rest) {
      const backlog = written;
      this.#backlog = backlog;
      void backlog.then(() => {
        if (this.#backlog === backlog) this.#backlog = undefined;
      });
      written = this.append(part);
    }
    return written;
  }

  /**
   * Appends all events or none. Settles when they are as durable as the journal makes them. If it
   * returns an error, nothing may act on them.
   */
  append(
    events: readonly RunEvent[],
    audit: readonly Json[] = [],
  ): Promise<SkeinError | undefined> {
    if (this.#writeError) return Promise.resolve(this.#writeError);
    const { journal, runId, onEvent } = this.#parts;
    const contents = this.#contents;
    this.#contents = [];
    const recorded = events.map(({ type, ...body }) => ({ type, body: body as unknown as Json }));
    const expectedStreamSequence = this.#length;
    this.#length += events.length;
    const options = { expectedStreamSequence, ...(audit.length > 0 && { audit }) };
    const append = () => journal.append(runStream(runId), recorded, options);
    const written = (result: Result<unknown>): SkeinError | undefined => {
      if (!result.ok) this.#writeError ??= result.error;
      else this.#isBegun = true;
      if (!this.#writeError)
        for (const [at, event] of events.entries()) onEvent(event, expectedStreamSequence + at + 1);
      return this.#writeError;
    };
    const appended = this.#backlog?.then((): Result<unknown> | Promise<Result<unknown>> =>
      this.#writeError ? { ok: false, error: this.#writeError } : append(),
    );
    this.#last = Promise.all([appended ?? append(), this.#last, ...contents]).then(([result]) =>
      result.ok || this.#writeError
        ? written(result)
        : this.#retryWrite(append, result).then(written),
    );
    return this.#last;
  }
}
