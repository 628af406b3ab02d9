/** Where a run is written down: each event is in the journal before anybody hears of it, and before anything follows from it. */
import {
  type Journal,
  type Json,
  type Result,
  type RunId,
  type SkeinError,
  skeinError,
  sleep,
  success,
  type Timers,
} from '../../contracts/index.ts';
import { type Contents, loadValue, type StoredValue } from '../../store/index.ts';
import type { RunEvent } from './events.ts';

/** The stream of a run in its node's journal. */
export const runStream = (runId: string): string => `run/${runId}`;

export interface RunLogParts {
  readonly journal: Journal;
  readonly contents: Contents;
  readonly timers: Timers;
  readonly runId: RunId;
  /** Events that it has already. */
  readonly length: number;
  /** Lets the cluster know what the journal has of the run. Default: the run is this node's alone. */
  readonly share?: (() => Promise<'kept' | 'lost'>) | undefined;
  /** `place`: of the event in the record, from 1. */
  readonly onEvent: (event: RunEvent, place: number) => void;
}

/** For a disk that is full to have room again. What has happened outside by then would else be nobody's knowledge. */
const PATIENCE_MS = 60_000;
const AGAIN_MS = 1_000;

/**
 * Appends in order; each append expects what came before it. After one that was refused there is none, so that a record may end early but has
 * no gap, and two that carry out one run cannot both write.
 */
export class RunLog {
  readonly #parts: RunLogParts;
  #length: number;
  #lost: SkeinError | undefined;
  #isBegun: boolean;
  #last: Promise<SkeinError | undefined> = Promise.resolve(undefined);
  #contents: Promise<unknown>[] = [];

  constructor(parts: RunLogParts) {
    this.#parts = parts;
    this.#length = parts.length;
    this.#isBegun = parts.length > 0;
  }

  /** The journal knows of the run. */
  get isBegun(): boolean {
    return this.#isBegun;
  }

  /** For an event of the next append. `isFixed`: an object that never changes. */
  store(value: Json, isFixed = false): StoredValue {
    const { contents } = this.#parts;
    const { stored, written } = isFixed
      ? contents.storeImmutable(value as object)
      : contents.store(value);
    const again = async () => (await contents.store(value).written) ?? success(null);
    const keep = async (result: Result<unknown>) => {
      const kept = result.ok ? result : await this.#patiently(again, result);
      if (!kept.ok) this.#lost ??= kept.error;
    };
    if (written) this.#contents.push(written.then(keep));
    return stored;
  }

  /** Writes again what a journal did not take that takes nothing for a while. A run that has not begun is refused instead. */
  async #patiently<T>(write: () => Promise<Result<T>>, refused: Result<T>): Promise<Result<T>> {
    let written = refused;
    // What is to stand before it may have been late.
    if (!written.ok && written.error.code === 'JOURNAL_CONFLICT') written = await write();
    for (let waitedMs = 0; waitedMs < PATIENCE_MS; waitedMs += AGAIN_MS) {
      if (written.ok || written.error.code !== 'JOURNAL_UNAVAILABLE' || !this.#isBegun) break;
      await sleep(this.#parts.timers, AGAIN_MS);
      written = await write();
    }
    return written;
  }

  /** Failures: those of `loadValue`. */
  load(stored: StoredValue): Promise<Result<Json>> {
    return loadValue(stored, this.#parts.journal);
  }

  /** Settles when the events are as durable as the journal makes them; with the error when they are not, and then nothing may follow. */
  append(events: readonly RunEvent[]): Promise<SkeinError | undefined> {
    if (this.#lost) return Promise.resolve(this.#lost);
    const { journal, runId, onEvent } = this.#parts;
    const contents = this.#contents;
    this.#contents = [];
    const recorded = events.map(({ type, ...body }) => ({ type, body: body as unknown as Json }));
    const expectedStreamSequence = this.#length;
    this.#length += events.length;
    const append = () => journal.append(runStream(runId), recorded, { expectedStreamSequence });
    const written = (result: Result<unknown>): SkeinError | undefined => {
      if (!result.ok) this.#lost ??= result.error;
      else {
        this.#isBegun = true;
        void this.shared();
      }
      if (!this.#lost)
        for (const [at, event] of events.entries()) onEvent(event, expectedStreamSequence + at + 1);
      return this.#lost;
    };
    this.#last = Promise.all([append(), this.#last, ...contents]).then(([result]) =>
      result.ok || this.#lost ? written(result) : this.#patiently(append, result).then(written),
    );
    return this.#last;
  }

  /** Settles when the cluster knows it all; with the error when another node has gone on with the run. */
  async shared(): Promise<SkeinError | undefined> {
    const { share, runId } = this.#parts;
    if ((await share?.()) !== 'lost') return this.#lost;
    const reason = 'another node goes on with it';
    this.#lost ??= skeinError('RUN_INTERRUPTED', { runId, reason });
    return this.#lost;
  }
}
