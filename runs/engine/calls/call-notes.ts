/** Tracks the calls of a run that report progress or keep failing, and gives each its `NotedCall`. */
import type { OfAttempt } from '../../../actors/index.ts';
import { LIMITS, type SkeinError, type ToolProgress } from '../../../contracts/index.ts';
import type { RunEvent } from '../../history/events.ts';
import type { Attempt } from './attempt.ts';
import { NotedCall, type NotingRun } from './noted-call.ts';
import { hasManyAttempts } from './workflow-call-options.ts';

/** Returns whether a call has reached the attempts that its history omits. Its note is prepared one attempt earlier. */
export const keepsFailing = ({ step, attempt }: Attempt): boolean =>
  hasManyAttempts(step) && attempt >= LIMITS.retryAttempts - 1;

export class CallNotes {
  readonly #run: NotingRun;
  readonly #calls = new Map<string, NotedCall>();
  #isClosed = false;

  constructor(run: NotingRun) {
    this.#run = run;
  }

  /** Returns whether the history omits the current attempt of a call, unless that is its last. */
  omits({ step }: Attempt): boolean {
    return this.#calls.get(step.id)?.isOmitting === true;
  }

  /** Records what an earlier incarnation has only noted, and then calls `resume`. Returns false if there is no need. */
  restore(step: string, resume: () => void): boolean {
    const run = this.#run;
    if (!run.recordOf(step, 0)?.isNoted || this.#calls.has(step)) return false;
    run.after(this.#of(step).claim(), (events) => {
      if (!events.ok) return run.interrupt(events.error);
      for (const event of events.value) run.emit(event);
      resume();
    });
    return true;
  }

  /** Ignores the progress of an attempt that has ended. It may be called outside a turn. */
  setProgress({ step, call, attempt }: OfAttempt, progress: ToolProgress): void {
    const now = this.#run.recordOf(step, call);
    if (!this.#isClosed && now?.attempt === attempt && now.state === 'running')
      this.#of(step).setProgress(attempt, progress);
  }

  beforeFailure(call: Attempt): void {
    if (keepsFailing(call)) this.#of(call.step.id).wantsToOmit = true;
  }

  /** Settles when the start of an omitted attempt is durable. */
  save({ step }: Attempt): Promise<SkeinError | undefined> {
    return this.#of(step.id).save();
  }

  /** Takes each event that has been applied, and returns whether it stays out of the history. */
  withholds(event: RunEvent): boolean {
    if (this.#calls.size === 0) return false;
    if (event.type === 'run.completed') for (const step of this.#calls.keys()) this.#end(step);
    if (event.type === 'step.failed' || event.type === 'step.succeeded') this.#end(event.step);
    return 'step' in event && this.#calls.get(event.step ?? '')?.withholds(event) === true;
  }

  /** Completes the history of a run that is being suspended. */
  release(): void {
    for (const call of this.#calls.values()) call.release();
  }

  close(): void {
    this.#isClosed = true;
    for (const call of this.#calls.values()) call.close();
  }

  #end(step: string): void {
    const call = this.#calls.get(step);
    this.#calls.delete(step);
    call?.release();
    void call?.delete();
  }

  #of(step: string): NotedCall {
    const call =
      this.#calls.get(step) ?? new NotedCall(this.#run, this.#run.args.workflows.values, step);
    this.#calls.set(step, call);
    return call;
  }
}
