/** The part of a running `Run` that its helpers (waits, forwarding, verification) may use. */

import type { Execution } from '../../actors/index.ts';
import type { Json, Result, SkeinError } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { RunEvent } from '../history/events.ts';
import type { RunLog } from '../history/run-log.ts';
import type { CallRecord } from '../history/run-record.ts';
import type { LiveCall, LiveStep } from './live-step.ts';
import type { RunArgs } from './run-args.ts';
import type { RunBudget } from './run-budget.ts';
import type { Wait } from './waits.ts';

/** Apart from `beforeEffect`, these methods must be called inside an actor turn of the run. */
export interface RunContext {
  readonly args: RunArgs;
  readonly log: RunLog;
  readonly budget: RunBudget;
  readonly system: ActorSystem;
  readonly nowMs: number;
  recordOf(step: string, call: number): CallRecord | undefined;
  /** Applies an event to the run's state. The event is appended to the journal when the turn ends. */
  emit(event: RunEvent): void;
  /** Handles the result of `work` in a turn of its own. The run is not suspended until then. */
  after<T>(work: Promise<T>, act: (value: T) => void): void;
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
