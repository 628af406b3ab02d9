/** The part of a running `Run` that its helpers (driver, forwarding, children, verification) may use. */

import type { Execution, OfAttempt } from '../../../actors/index.ts';
import {
  type Json,
  type ResponsePart,
  type Result,
  type RunId,
  type SkeinError,
  skeinError,
  type ToolProgress,
} from '../../../contracts/index.ts';
import type { ActorSystem } from '../../../kernel/index.ts';
import type { Demand } from '../../../sandbox/index.ts';
import type { RunEvent, RunFailure } from '../../history/events.ts';
import type { RunLog } from '../../history/run-log.ts';
import type { CallRecord, RunRecord } from '../../history/run-record.ts';
import type { CallTarget, LiveCall, LiveStep } from '../calls/live-step.ts';
import type { Wait } from '../plans/plan-waits.ts';
import type { RunArgs } from './run-args.ts';
import type { RunBudget } from './run-budget.ts';
import type { DrainCause } from './state-machine.ts';

/** The write side of a run's stream. It may be used outside a turn. */
export interface RunStream {
  /**
   * Adds the items that an attempt has emitted after its first `from`, and drops those that it has already.
   * Settles when they are durable. Returns an error if they are not, as when the attempt has ended.
   */
  add(attempt: OfAttempt, from: number, items: readonly Json[]): Promise<SkeinError | undefined>;
  /** Returns the sequence of the next event. It must be called inside a turn. */
  next(): number;
  /** Returns WORKFLOW_LIMIT_EXCEEDED if the stream has no room for this many more bytes. */
  refusalOf(bytes: number): SkeinError | undefined;
}

/** The answer to an operation of a run that has stopped since. */
export const RUN_STOPPED = skeinError('RUN_CANCELLED', { reason: 'the run has finished' });

/** The calls of a run. Apart from `beforeEffect` and `setProgress`, these methods must be called inside a turn. */
export interface CallControl {
  /** Aborts when the next incarnation is wanted. This one then stops following its long calls. */
  readonly detached: AbortSignal;
  /** Starts a call, or resumes it from its recorded state. */
  start(live: LiveStep, index: number, target: CallTarget): void;
  /** Fails a call that cannot start, or pauses the run if its budget is exhausted and the plan asks for that. */
  cannotStart(call: LiveCall, error: SkeinError): void;
  /** Returns an attempt with the policy's permit, if that can be had before the attempt's start is written. */
  withClearance<Call extends LiveCall>(call: Call): Call;
  /** Waits until the call's start is durable. Returns an error if the call must not be made. */
  beforeEffect(call: LiveCall): Promise<SkeinError | undefined>;
  setProgress(attempt: OfAttempt, progress: ToolProgress): void;
  /** Records that a call waits for a time, a signal or a peer cluster, and resumes it then. */
  waitFor(call: LiveCall, wait: Wait): void;
  /** Records the result of an attempt, or the error that kept it from starting. */
  onAttemptDone(call: LiveCall, answer: Execution | SkeinError): void;
  /** Completes a call and starts the next calls of its step. */
  complete(live: LiveStep, index: number, result: Result<Json>): void;
}

/** Apart from those that wait for a write, these methods must be called inside an actor turn of the run. */
export interface RunContext {
  readonly args: RunArgs;
  readonly system: ActorSystem;
  readonly nowMs: number;
  readonly record: RunRecord;
  readonly log: RunLog;
  readonly budget: RunBudget;
  readonly stream: RunStream;
  readonly calls: CallControl;

  /** Whether this incarnation takes no further turn. */
  readonly isOver: boolean;
  /** Whether this incarnation starts nothing more, because it drains or is over. */
  readonly isDraining: boolean;
  /** Whether it drains because the run is moving to another node, or its node is stopping. */
  readonly isHandingOver: boolean;
  /** Whether nothing is executing, so that the run only waits. */
  readonly isWaiting: boolean;
  /** Returns the reason why no call may start, if there is one. `isNew`: the history does not have the call. */
  whyStopped(isNew?: boolean): SkeinError | undefined;

  recordOf(step: string, call: number): CallRecord | undefined;
  /** Applies an event to the run's state. The event is appended to the journal when the turn ends. */
  emit(event: RunEvent): void;
  /** Notes CPU time of the workflow's code, which the next suitable event records. */
  addCodeCpu(cpuMs: number): void;
  /** Settles when this turn's events are durable. Returns an error if they are not. */
  durable(): Promise<SkeinError | undefined>;
  /** Like `durable`, but lets the result of a call wait for the append of the next command. */
  eventuallyDurable(): Promise<SkeinError | undefined>;

  /** Handles the result of `work` in a turn of its own. The run is not suspended until then. */
  after<T>(work: Promise<T>, act: (value: T) => void): void;
  /** Like `after`, for a short delay. Only one delay of a name may be pending. */
  afterDelay(name: string, delayMs: number, act: () => void): void;
  /** Causes a turn after a delay, unless the run has been suspended by then. It replaces a timer of the same name. */
  wakeIn(name: string, delayMs: number): void;

  /** Finishes the run with a failure, or with its output if `failed` is undefined. */
  end(failed: RunFailure | undefined): void;
  /** Records that the run waits for an operator, and drains it. */
  pause(by: string, why?: { readonly spent: SkeinError }): void;
  /** Starts nothing more in this incarnation, which stops once its calls have ended. */
  drain(cause: DrainCause): void;
  /** Stops this incarnation at once. The next one resumes from the event history. */
  interrupt(error: SkeinError): void;
}

/** Decides which calls a run makes. A plan's graph is one driver, and workflow code is the other. */
export interface RunDriver {
  /** The driver's next deadline, such as the timeout of a child. */
  readonly nextTimerMs?: number | undefined;
  /** Whether the run has calls that have not ended. */
  readonly hasOpenCalls: boolean;
  /** Whether the next deadline is too near for a suspension. */
  readonly awaitsTimer: boolean;
  /** Whether the run has just had an input, and a replay would cost more than a short wait for the next. */
  readonly isCostlyToReplay: boolean;
  /** Whether the driver awaits work of its own, for which the run keeps its place. */
  readonly isComputing: boolean;
  /** Set while flow control holds the run. It wakes at this time, whatever its calls wait for. */
  readonly queuedUntilMs?: number | undefined;
  /** Restores what earlier incarnations did. */
  begin(): void;
  /** Starts whatever can start. It is called at the end of every turn. */
  advance(): void;
  completeCall(live: LiveStep, index: number, result: Result<Json>): void;
  /** Receives a part of a response that is still arriving. */
  receive?(attempt: OfAttempt, part: ResponsePart): Demand | undefined;
  /** Settles when an attempt may begin. */
  prepareAttempt?(call: LiveCall): Promise<undefined> | undefined;
  /** Records what the next incarnation needs to know, just before the run is suspended. */
  suspend?(): void;
  /** Records what will not happen any more, just before the run's outcome. */
  stop?(): void;
  /** Returns the output of a run that has not failed. */
  output(): Result<Json> & { readonly continuedAs?: RunId };
  /** Frees what this incarnation holds. */
  release?(): void;
}
