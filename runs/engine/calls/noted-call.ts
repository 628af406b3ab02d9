/**
 * Keeps the progress and the late attempts of one call out of its run's history. Their events change the
 * run's state as usual, but are stored in a note, which each of them overwrites. They reach the history,
 * summed up, before any other event of the call. See docs/internals/workflows.md#long-calls.
 */

import type { OfCall } from '../../../actors/index.ts';
import {
  addUsage,
  type Json,
  type KeyValue,
  LIMITS,
  NO_USAGE,
  type Result,
  type SkeinError,
  success,
  type TimerHandle,
  type ToolProgress,
} from '../../../contracts/index.ts';
import type { AttemptsOmitted, CallNoted } from '../../history/call-events.ts';
import { type CallNote, newEventsIn, noteKeyOf } from '../../history/call-note.ts';
import type { RunEvent } from '../../history/events.ts';
import { applyEvent, type CallRecord } from '../../history/run-record.ts';
import { sourceKeyOf } from '../../history/stream-record.ts';
import type { RunContext } from '../run/run-context.ts';

type Written = Promise<SkeinError | undefined>;
type Failed = Extract<RunEvent, { readonly type: 'attempt.failed' }>;

export interface NotingRun extends RunContext {
  /** Adds an event that the run's state already has to the next append. */
  addToHistory(event: RunEvent): void;
  writeAside(record: () => void): Written;
}

/** Progress is stored at most this often. While only the history takes it, the interval grows. */
const PROGRESS_MS = 1_000;
const PROGRESS_MS_MAX = 600_000;
const WITHHELD_MAX = 16;
const MESSAGE_LENGTH_MAX = 2_000;

export class NotedCall {
  /** Whether the call has failed so often that its attempts should be omitted. */
  wantsToOmit = false;
  readonly #run: NotingRun;
  readonly #values: KeyValue;
  readonly #place: OfCall;
  readonly #key: readonly [string, string];
  /** The revision of the note: 0 if there is none, and undefined if that is unknown. */
  #revision: number | undefined;
  /** Set while attempts are omitted. */
  #withheld: Pick<CallNote, 'after' | 'events'> | undefined;
  #recordedVersion: number;
  /** The oldest and the newest progress that is ahead of the recorded items. */
  #early: readonly ToolProgress[] = [];
  #saved: Written = Promise.resolve(undefined);
  #failedSaves = 0;
  #isReporting = false;
  #nextReport: TimerHandle | undefined;
  #mayExist = false;
  #isClosed = false;

  constructor(run: NotingRun, values: KeyValue, step: string) {
    this.#run = run;
    this.#values = values;
    this.#place = { step, call: 0 };
    this.#key = noteKeyOf(run.args, step);
    this.#recordedVersion = this.#version;
  }

  get isOmitting(): boolean {
    return this.#withheld !== undefined;
  }

  get #record(): Partial<CallRecord> {
    return this.#run.recordOf(this.#place.step, this.#place.call) ?? {};
  }

  get #version(): number {
    return this.#record.progress?.version ?? 0;
  }

  get #noted(): CallNoted {
    const { progress } = this.#record;
    return { type: 'step.noted', ...this.#place, ...(progress && { progress }) };
  }

  /**
   * Returns what an earlier incarnation has only noted. Writing the note again fences that incarnation,
   * which may still be executing on another node. Fails as the store does.
   */
  async claim(): Promise<Result<readonly RunEvent[]>> {
    const found = await this.#values.get(...this.#key);
    if (!found.ok) return found;
    this.#revision = found.value?.revision ?? 0;
    if (!found.value) return success([]);
    const note = found.value.value as unknown as CallNote;
    const claimed = await this.#put(note);
    if (claimed.ok) return success(newEventsIn(note, this.#record));
    return claimed.error.code === 'JOURNAL_CONFLICT' ? this.claim() : claimed;
  }

  /** A progress counts once the items before it are recorded, because the next attempt would skip those. */
  setProgress(attempt: number, progress: ToolProgress): void {
    this.#early = [...this.#early.slice(0, 1), progress];
    this.#catchUp(attempt);
  }

  #catchUp(attempt: number): void {
    const { items = 0 } = this.#run.record.stream.calls.get(sourceKeyOf(this.#place)) ?? {};
    const reached = this.#early.findLast(({ emitted }) => emitted <= items);
    this.#early = this.#early.filter(({ emitted }) => emitted > items);
    if (reached) this.#applyProgress(attempt, reached);
  }

  #applyProgress(attempt: number, { progress: value, emitted }: ToolProgress): void {
    const { record, nowMs } = this.#run;
    const json = JSON.stringify(value);
    if (json === this.#record.progress?.json) return;
    const progress = {
      json,
      version: this.#version + 1,
      attempt,
      emitted,
      atMs: Math.floor(nowMs),
    };
    applyEvent(record, { ...this.#noted, progress }, nowMs);
    if (!this.#isReporting) void this.#report();
  }

  /** Takes an event of the call that has been applied, and returns whether it stays out of the history. */
  withholds(event: RunEvent): boolean {
    if (event.type === 'attempt.failed') this.#early = [];
    if (event.type === 'stream.emitted') this.#catchUp(event.attempt ?? 0);
    const withheld = this.#withheld;
    const events = withheld && this.#extended(withheld.events, event);
    const isRetry = event.type === 'attempt.failed' && event.retryInMs !== null;
    if (withheld && events) {
      this.#withheld = { after: withheld.after, events };
      if (isRetry) void this.#reportFailure(event);
      return true;
    }
    this.#releaseAttempts();
    if (event.type === 'step.noted') this.#recordedVersion = this.#version;
    if (event.type === 'attempt.failed') this.release();
    if (!isRetry || !this.wantsToOmit) return false;
    // The note exists before this event is durable, so any later owner of the run finds and claims it.
    if (this.#revision) this.#withheld = { after: event.attempt, events: [] };
    else void this.save();
    return false;
  }

  /** Adds everything that only the note has to the history. */
  release(): void {
    this.#releaseAttempts();
    if (this.#version > this.#recordedVersion) this.#recordProgress();
  }

  /** Settles when the call's state is durable, in its note or else in the history. */
  save(): Written {
    this.#saved = this.#saved.then(() => this.#save());
    return this.#saved;
  }

  close(): void {
    this.#isClosed = true;
    this.#nextReport?.cancel();
  }

  /** Deletes the note once the end of the call is durable. */
  async delete(): Promise<void> {
    this.close();
    await this.#saved;
    if (this.#mayExist && !(await this.#run.durable())) await this.#values.delete(...this.#key);
  }

  /** Returns the withheld events with one more, or undefined if that belongs in the history. */
  #extended(events: readonly RunEvent[], event: RunEvent): readonly RunEvent[] | undefined {
    if (events.length >= WITHHELD_MAX) return undefined;
    switch (event.type) {
      case 'attempt.started':
      case 'attempt.recovered':
      case 'step.paused':
        return [...events, event];
      // The delivery keeps its own time, because the event may be recorded much later.
      case 'attempt.reached':
        return event.delivery && [...events, { ...event, delivery: this.#record.delivery }];
      case 'attempt.failed':
        return event.retryInMs === null ? undefined : [this.#summary(events[0], event)];
      default:
        return undefined;
    }
  }

  #summary(first: RunEvent | undefined, { attempt, usage, error }: Failed): AttemptsOmitted {
    const before = first?.type === 'attempt.omitted' ? first : { count: 0, usage: NO_USAGE };
    const { retryAtMs = 0, lost = 0, excused = 0 } = this.#record;
    const message = error.message.slice(0, MESSAGE_LENGTH_MAX).toWellFormed();
    const isSmall = JSON.stringify(error.details).length <= MESSAGE_LENGTH_MAX;
    return {
      type: 'attempt.omitted',
      ...this.#place,
      attempt,
      count: before.count + 1,
      usage: addUsage(before.usage, usage),
      error: { ...error, message, details: isSmall ? error.details : {} } as SkeinError,
      retryAtMs,
      lost,
      excused,
    };
  }

  #releaseAttempts(): void {
    for (const event of this.#withheld?.events ?? []) this.#run.addToHistory(event);
    this.#withheld = undefined;
  }

  #recordProgress(): void {
    this.#recordedVersion = this.#version;
    this.#run.addToHistory(this.#noted);
  }

  async #report(): Promise<void> {
    const { args, system } = this.#run;
    const { progress } = this.#record;
    if (!progress) return;
    const { json, attempt, version } = progress;
    this.#isReporting = true;
    // A call that ends soon after its first progress needs no note.
    const error = await (version === 1 ? this.#saveInHistory() : this.save());
    if (error || this.#isClosed) return;
    args.publish({ type: 'step.progressed', ...this.#place, attempt, progress: JSON.parse(json) });
    const pauseMs = Math.min(PROGRESS_MS * 2 ** this.#failedSaves, PROGRESS_MS_MAX);
    this.#nextReport = system.timers.after(pauseMs, () => {
      this.#isReporting = false;
      if (this.#version > version) void this.#report();
    });
  }

  async #reportFailure({ attempt, error }: Failed): Promise<void> {
    if ((await this.save()) || this.#isClosed) return;
    this.#run.args.publish({ type: 'step.progressed', ...this.#place, attempt, error });
  }

  async #save(): Written {
    if (this.#revision === undefined && !this.#isClosed) {
      const found = await this.#values.get(...this.#key);
      // The append proves that this incarnation still owned the run when it read the revision.
      const error = await this.#saveInHistory();
      if (!found.ok) this.#failedSaves++;
      if (error || !found.ok) return error;
      this.#revision = found.value?.revision ?? 0;
    }
    const note = { noted: this.#noted, after: 0, events: [], ...this.#withheld };
    const error = await this.#run.durable();
    if (error) return error;
    return !this.#isClosed && (await this.#put(note)).ok ? undefined : this.#saveInHistory();
  }

  async #put(note: CallNote): Promise<Result<unknown>> {
    const options = { expectedRevision: this.#revision ?? 0, expiresInMs: LIMITS.workflowWallMs };
    this.#mayExist = true;
    const written = await this.#values.put(...this.#key, note as unknown as Json, options);
    this.#revision = written.ok ? written.value.revision : undefined;
    this.#failedSaves = written.ok ? 0 : this.#failedSaves + 1;
    return written;
  }

  async #saveInHistory(): Written {
    // Lets the current turn end first.
    await undefined;
    return this.#run.writeAside(() => {
      if (this.#isClosed) return;
      this.#releaseAttempts();
      this.#recordProgress();
    });
  }
}
