/**
 * Calls that execute a workflow as a run of its own. A child that finishes wakes its parent, which also
 * checks from time to time, because that notice is not durable.
 */
import {
  type Failure,
  type Json,
  NO_USAGE,
  type Result,
  type RunId,
  type SkeinError,
  type StructuredOutcome,
  success,
} from '../../../contracts/index.ts';
import { earliest } from '../plans/plan-waits.ts';
import type { RunContext } from '../run/run-context.ts';
import { nameOf, suppliedOutput } from './attempt.ts';
import { ChildStarts } from './child-starts.ts';
import type { LiveCall } from './live-step.ts';

/** The interval between checks is a quarter of the run's age, within these bounds. */
const CHECK_MS_MIN = 30_000;
const CHECK_MS_MAX = 3_600_000;

/** The child may have succeeded, so its parent must not take this for a failure of its work. */
const lostChild = (child: RunId, { error }: Failure): Failure => ({
  ok: false,
  error: {
    ...error,
    message: `the child ${child} has been erased or has expired, so its outcome is unknown`,
  },
});

export class ChildCalls {
  readonly starts: ChildStarts;
  readonly #run: RunContext;
  readonly #awaited = new Map<RunId, LiveCall>();

  constructor(run: RunContext) {
    this.#run = run;
    this.starts = new ChildStarts(
      run,
      (call, child) => this.#onCreated(call, child),
      () => this.#checkIntervalMs,
      () => this.#awaited.size > 0,
    );
  }

  /** The wall-clock time at which a suspended run checks its children, or null if it has none. */
  get nextCheckMs(): number | null {
    const checkMs =
      this.#awaited.size > 0 ? Math.ceil(this.#run.nowMs + this.#checkIntervalMs) : null;
    return earliest([{ untilMs: checkMs }, { untilMs: this.starts.retryAtMs }]);
  }

  get #checkIntervalMs(): number {
    const { nowMs, record, args } = this.#run;
    const { childCheckMsMax = CHECK_MS_MAX } = args.workflows;
    const intervalMs = Math.max(CHECK_MS_MIN, (nowMs - record.startedAtMs) / 4);
    return Math.min(intervalMs, childCheckMsMax);
  }

  /** Starts a child, or resumes waiting for it. */
  start(call: LiveCall): void {
    const run = this.#run;
    const { waitsFor, hasReached } = run.recordOf(call.step.id, call.call) ?? {};
    if (waitsFor?.kind === 'child')
      return hasReached ? this.#await(call, waitsFor.run) : this.starts.add(call);
    // A child's needs are unknown, so it starts as long as anything is left of the budget.
    const name = nameOf(call, 1);
    const wanted = { attempts: 1, cpuMs: 1 };
    const go = (granted: Result<unknown>): void => {
      if (granted.ok) this.starts.add(call);
      else run.calls.cannotStart(call, granted.error);
      run.budget.settle(name);
    };
    run.budget.reserve({ call: name, wanted, go });
  }

  /** Handles the notice that a child has finished, which may leave room for another. */
  onEnded(child: RunId): void {
    this.#check(child);
    this.starts.retry();
  }

  /** Completes the call of a child if that has finished. */
  #check(child: RunId): void {
    if (!this.#awaited.has(child)) return;
    const run = this.#run;
    run.after(run.args.related.outcomeOf(child), (found) => {
      const call = this.#awaited.get(child);
      if (!call || (found.ok && !found.value)) return;
      if (!found.ok && found.error.code !== 'RUN_NOT_FOUND') return run.interrupt(found.error);
      this.#awaited.delete(child);
      this.#complete(call, found.ok ? (found.value as StructuredOutcome) : lostChild(child, found));
      if (this.#awaited.size === 0) this.starts.retry();
    });
  }

  #onCreated(call: LiveCall, child: RunId): void {
    // From here on, a missing child has been deleted, and must not be started again.
    this.#run.emit({ type: 'attempt.reached', step: call.step.id, call: call.call, attempt: 1 });
    this.#await(call, child);
  }

  #await(call: LiveCall, child: RunId): void {
    const run = this.#run;
    const { live } = call;
    if (call.child?.isDetached) return this.#complete(call, success({ runId: child }));
    this.#awaited.set(child, call);
    live.interruptWait = () => {
      const cancelled = run.args.related.cancel(child, live.cancellation as SkeinError);
      run.after(cancelled, () => this.#check(child));
    };
    if (live.cancellation) live.interruptWait();
    else this.#check(child);
  }

  /** What the child has used counts against its parent's budget. */
  #complete(
    call: LiveCall,
    ended: Result<unknown> & Partial<Pick<StructuredOutcome, 'usage'>>,
  ): void {
    const run = this.#run;
    const { usage = NO_USAGE } = ended;
    const { step, call: index, live } = call;
    const skill = call.child?.name ?? call.skill.manifest.name;
    if (!ended.ok) {
      const { error } = ended;
      const place = { step: step.id, call: index, attempt: 1, skill, thread: '' };
      run.emit({ type: 'attempt.failed', ...place, usage, error, retryInMs: null, isChild: true });
      return run.calls.complete(live, index, { ok: false, error });
    }
    const value = ended.value as Json;
    run.emit({ ...suppliedOutput({ step, call: index, skill }, 1, run.log.store(value)), usage });
    run.calls.complete(live, index, success(value));
  }
}
