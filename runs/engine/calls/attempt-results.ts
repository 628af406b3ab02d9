/** Records how an attempt has ended, and decides what follows: the call's result, a retry, or a wait. */
import { type Execution, isOnce, replicasOf } from '../../../actors/index.ts';
import { type Json, type SkeinError, success } from '../../../contracts/index.ts';
import { hasSentNothing } from '../../../sandbox/index.ts';
import { isLost } from '../../history/run-record.ts';
import type { CallControl, RunContext } from '../run/run-context.ts';
import {
  executionDetails,
  isOwnHalt,
  nameOf,
  packageOf,
  placeOf,
  storeReplayData,
} from './attempt.ts';
import { completeWith } from './call-endings.ts';
import type { CallNotes } from './call-notes.ts';
import type { CallsAwaitingApproval } from './calls-awaiting-approval.ts';
import type { Backoffs } from './calls-awaiting-retry.ts';
import { isUnwanted, loadCheckpoints, mayRecover } from './checkpoints.ts';
import { mayWait } from './held-calls.ts';
import type { LiveCall } from './live-step.ts';
import { DETACHED } from './long-tools.ts';
import { delayOf } from './outage-delays.ts';
import { classifyFailure, decideRetry, type RetryDecision } from './retry-policy.ts';
import { verifyCall } from './verify-call.ts';
import { isLong } from './workflow-call-options.ts';

/** Where a call can go after an attempt. */
export interface NextSteps extends Pick<CallControl, 'complete'> {
  readonly notes: CallNotes;
  readonly backoffs: Backoffs;
  readonly approvals: CallsAwaitingApproval;
  schedule(call: LiveCall): void;
  awaitsHost(call: LiveCall, isNew: boolean): boolean;
}

export class AttemptResults {
  readonly #run: RunContext;
  readonly #calls: NextSteps;

  constructor(run: RunContext, calls: NextSteps) {
    this.#run = run;
    this.#calls = calls;
  }

  onDone(call: LiveCall, answer: Execution | SkeinError): void {
    this.#onAnswer(call, answer);
    this.#run.budget.settle(nameOf(call, call.attempt));
  }

  #onAnswer(call: LiveCall, answer: Execution | SkeinError): void {
    const run = this.#run;
    if ('result' in answer) {
      const { result } = answer;
      if (result.ok) return this.#succeeded(call, answer, result.value);
      if (result.error === DETACHED.error) return;
      if (isOwnHalt(result.error)) return run.interrupt(result.error);
      const isHeld = result.error.code === 'APPROVAL_REQUIRED' && mayWait(call, answer);
      if (isHeld && run.args.approvals)
        return this.#calls.approvals.start(call, answer, result.error);
      if (result.error.code === 'THREAD_LOST') return this.onCutOff(call, answer);
      return this.#failedAsRecorded(call, answer);
    }
    // The attempt's start was not recorded, so it never ran.
    run.record.attempts--;
    this.#calls.complete(call.live, call.call, { ok: false, error: answer });
  }

  /** Resumes an attempt that was lost with its thread or its node, if it has recorded its effects. */
  onCutOff(call: LiveCall, execution: Execution): void {
    const run = this.#run;
    const record = run.recordOf(call.step.id, call.call);
    const isStopped = (): boolean => isUnwanted(call, run);
    if (!mayRecover(call, record) || isStopped()) return this.#failedAsRecorded(call, execution);
    if (run.isDraining) return;
    run.after(loadCheckpoints(run, record), (resumes) => {
      if (!resumes.ok) return run.interrupt(resumes.error);
      if (!resumes.value || isStopped()) return this.#failedAsRecorded(call, execution);
      run.emit({ type: 'attempt.recovered', ...placeOf(call) });
      this.#calls.schedule({ ...call, resumes: resumes.value });
    });
  }

  /** A lost attempt cannot report its side effects, so the event history decides. */
  #failedAsRecorded(call: LiveCall, execution: Execution): void {
    const delayed = delayOf(this.#run, call, execution);
    if (delayed) {
      this.#run.emit(delayed);
      if (!this.#calls.awaitsHost(call, true)) this.#calls.backoffs.start(call, delayed.retryInMs);
      return;
    }
    const { hasReached = true } = this.#run.recordOf(call.step.id, call.call) ?? {};
    const hasCalled = hasReached || execution.usage.hostCalls > 0;
    this.onFailed(call, execution, hasCalled && !hasSentNothing(execution.tape));
  }

  #succeeded(call: LiveCall, execution: Execution, value: Json): void {
    const run = this.#run;
    const { step, skill, attempt, live } = call;
    const output = run.log.store(value);
    run.emit({
      type: 'attempt.succeeded',
      step: step.id,
      call: call.call,
      attempt,
      ...packageOf(skill),
      ...executionDetails(execution),
      output,
      ...storeReplayData(execution, step, run.log),
    });
    // No replica keeps this result, and a crash before its write would leave the call in doubt.
    if (isOnce(skill) && !call.connected) void run.durable();
    // The run continues from the queue when there is memory for it again.
    if (run.args.lease.isCrowdedOut && !run.isDraining) run.drain('restart');
    if (replicasOf(step)) verifyCall(run, call, execution);
    else this.#calls.complete(live, call.call, success(value));
  }

  /** `hasReachedOutside`: the attempt may have caused a side effect. */
  onFailed(made: LiveCall, execution: Execution, hasReachedOutside: boolean): void {
    const run = this.#run;
    const { result, thread, usage } = execution;
    if (result.ok) return;
    const call = made.afterFailure?.(made, result.error) ?? made;
    const { step, skill, attempt, live } = call;
    const error = classifyFailure(result.error, call, run.budget, hasReachedOutside);
    const before = run.recordOf(step.id, call.call) ?? {};
    const terms = { system: run.system, args: run.args, budget: run.budget };
    // A cancelled call is repeated only if it was cut off, to learn whether it took effect.
    const wasLost = call.isTool && (run.recordOf(step.id, call.call)?.lost ?? 0) > 0;
    const mayCancel = !(isLost(error) || wasLost) || isLong(step);
    const decision: RetryDecision =
      live.cancellation && mayCancel
        ? { retryInMs: null }
        : decideRetry(call, error, before, terms);
    const { retryInMs, pausedBy, instead, ...by } = decision;
    const place = { step: step.id, call: call.call, attempt, ...packageOf(skill), thread };
    const isOmitted = retryInMs !== null && this.#calls.notes.omits(call);
    const tape = isOmitted ? {} : storeReplayData(execution, step, run.log);
    this.#calls.notes.beforeFailure(call);
    run.emit({ type: 'attempt.failed', ...place, usage, error, retryInMs, ...tape, ...by });
    // The call is retried when the run is resumed.
    if (pausedBy) return run.isDraining ? undefined : run.pause(pausedBy, { spent: error });
    if (instead !== undefined) return completeWith(run, call, run.log.store(instead), by);
    if (retryInMs === null) return this.#calls.complete(live, call.call, { ok: false, error });
    this.#calls.backoffs.start(call, retryInMs);
  }
}
