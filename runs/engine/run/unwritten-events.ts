/**
 * Collects the events that a run has applied to its state, until they are appended to its history together.
 * The result of a call can wait for the code's next command, so that a step costs one durable write.
 */
import type { Json, SkeinError, TimerHandle, Timers } from '../../../contracts/index.ts';
import type { RunEvent } from '../../history/events.ts';
import { withCodeCpu } from '../../history/metered-events.ts';
import type { RunLog } from '../../history/run-log.ts';

/** Settles when events are durable, or with the error that kept them from it. */
export type Written = Promise<SkeinError | undefined>;

/** Nothing outside the run depends on these events until the code has reacted to them. */
const DEFERRABLE: ReadonlySet<RunEvent['type']> = new Set([
  'attempt.succeeded',
  'step.succeeded',
  'workflow.activated',
]);

/** Code that computes or is queued for longer than this no longer delays the results that it was given. */
export const DEFERRAL_MS = 100;

export class UnwrittenEvents {
  /** The result of the latest append. */
  written: Written = Promise.resolve(undefined);
  readonly #log: RunLog;
  readonly #timers: Timers;
  readonly #onAppend: (written: Written) => void;
  readonly #events: (RunEvent & { readonly atMs?: number })[] = [];
  readonly #audit: Json[] = [];
  /** The number of events from turns that have ended. */
  #deferred = 0;
  #isDeferrable = true;
  #deadline: TimerHandle | undefined;
  #nextAppend: PromiseWithResolvers<SkeinError | undefined> | undefined;
  #codeCpuMs = 0;

  constructor(log: RunLog, timers: Timers, onAppend: (written: Written) => void) {
    this.#log = log;
    this.#timers = timers;
    this.#onAppend = onAppend;
  }

  get isEmpty(): boolean {
    return this.#events.length === 0;
  }

  /** Whether there are events, and all of them could wait for a later turn. */
  get isDeferrable(): boolean {
    return this.#isDeferrable && !this.isEmpty;
  }

  add(event: RunEvent): void {
    const metered = this.#codeCpuMs > 0 && withCodeCpu(event, this.#codeCpuMs);
    if (metered) this.#codeCpuMs = 0;
    this.#events.push(metered || event);
    this.#isDeferrable &&= DEFERRABLE.has(event.type);
  }

  /** Adds an audit record to the next append. There must be events for it. */
  addAudit(record: Json): void {
    this.#audit.push(record);
  }

  /** Notes CPU time of the workflow's code, which the next suitable event records. */
  addCodeCpu(cpuMs: number): void {
    this.#codeCpuMs += cpuMs;
  }

  /** Ends a turn without a write. Its events keep their own time, which reports and traces show. */
  defer(atMs: number): void {
    for (const event of this.#events.splice(this.#deferred)) this.#events.push({ ...event, atMs });
    this.#deferred = this.#events.length;
    this.#deadline ??= this.#timers.after(DEFERRAL_MS, () => void this.append());
  }

  /** Settles when the events so far are durable, without hastening their append. */
  eventually(): Written {
    if (this.isEmpty) return this.written;
    this.#nextAppend ??= Promise.withResolvers();
    return this.#nextAppend.promise;
  }

  append(): Written {
    return this.#append(this.#events.splice(0), this.#audit.splice(0));
  }

  /** Appends the events of the turns that have ended, and none of the current turn. */
  appendDeferred(): void {
    void this.#append(this.#events.splice(0, this.#deferred), []);
  }

  #append(events: readonly RunEvent[], audit: readonly Json[]): Written {
    if (events.length === 0) return this.written;
    this.written = this.#log.appendTurn(events, audit);
    this.#deferred = 0;
    this.#isDeferrable = true;
    this.#deadline?.cancel();
    this.#deadline = undefined;
    this.#nextAppend?.resolve(this.written);
    this.#nextAppend = undefined;
    this.#onAppend(this.written);
    return this.written;
  }
}
