/** The part of a running `Run` that its helpers (driver, forwarding, children, verification) may use. */

import type { Execution, OfAttempt } from '../../../actors/index.ts';
import type {
  Json,
  ResponsePart,
  Result,
  RunId,
  SkeinError,
  ToolProgress,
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

/** Apart from `durable` and `beforeEffect`, these methods must be called inside an actor turn of the run. */
export interface RunContext {
  readonly args: RunArgs;
  readonly log: RunLog;
  readonly budget: RunBudget;
  readonly stream: RunStream;
  readonly system: ActorSystem;
  readonly nowMs: number;
  readonly record: RunRecord;
  /** Whether the run's outcome is decided. */
  readonly isOver: boolean;
  /** Whether the run starts nothing more in this incarnation, because it is being paused or moved, or is over. */
  readonly isResting: boolean;
  /** Whether the run rests because it is moving to another node, or its node is stopping. */
  readonly isLeaving: boolean;
  /** Aborts when the next incarnation is wanted. This one then stops following its long calls. */
  readonly restarting: AbortSignal;
  readonly notes: { setProgress(attempt: OfAttempt, progress: ToolProgress): void };
  /** Whether nothing is executing, so that the run only waits. */
  readonly isWaiting: boolean;
  recordOf(step: string, call: number): CallRecord | undefined;
  /** Applies an event to the run's state. The event is appended to the journal when the turn ends. */
  emit(event: RunEvent): void;
  /** Handles the result of `work` in a turn of its own. The run is not suspended until then. */
  after<T>(work: Promise<T>, act: (value: T) => void): void;
  /** Settles when this turn's events are durable. Returns an error if they are not. */
  durable(): Promise<SkeinError | undefined>;
  /** Causes a turn after a delay, unless the run has been suspended by then. It replaces a timer of the same name. */
  wakeIn(name: string, delayMs: number): void;
  /** Returns the reason why no call may start, if there is one. `isNew`: the history does not have the call. */
  whyStopped(isNew?: boolean): SkeinError | undefined;
  /** Starts a call, or resumes it from its recorded state. */
  startCall(live: LiveStep, index: number, target: CallTarget): void;
  /** Finishes the run with a failure, or with its output if `failed` is undefined. */
  end(failed: RunFailure | undefined): void;
  pause(by: string, why?: { readonly spent: SkeinError }): void;
  /** Notes CPU time of the workflow's code, which the next suitable event records. */
  addCodeCpu(cpuMs: number): void;
  /** Starts nothing more in this incarnation. */
  rest(): void;
  /** Ends this incarnation. The next one resumes from the event history. */
  interrupt(error: SkeinError): void;
  /** Waits until the call's start is durable. Returns an error if the call must not be made. */
  beforeEffect(call: LiveCall): Promise<SkeinError | undefined>;
  /** Makes a call wait for a time, a signal or a peer cluster. `isNew`: the wait is not in the event history yet. */
  waitFor(call: LiveCall, wait: Wait, isNew: boolean): void;
  /** Records the result of an attempt, or the error that kept it from starting. */
  onAttemptDone(call: LiveCall, answer: Execution | SkeinError): void;
  /** Fails a call that cannot start, or pauses the run if its budget is exhausted and the plan asks for that. */
  cannotStart(call: LiveCall, error: SkeinError): void;
  /** Completes a call and starts the next calls of its step. */
  completeCall(live: LiveStep, index: number, result: Result<Json>): void;
}

/** Decides which calls a run makes. A plan's graph is one driver, and workflow code is the other. */
export interface RunDriver {
  /** The driver's next deadline, such as the timeout of a child. */
  readonly nextTimerMs?: number | undefined;
  /** Whether the run has calls that have not ended. */
  readonly hasOpenCalls: boolean;
  /** Whether the run should stay in memory although it only waits. */
  readonly keepsAwake: boolean;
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
