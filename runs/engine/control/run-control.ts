/** The public interface for controlling runs that have started. */

import type {
  Budget,
  CallbackTicket,
  Durability,
  Json,
  Result,
  RunId,
  StructuredOutcome,
  TenantId,
  TraceHeaders,
} from '../../../contracts/index.ts';

import type { RunEvent } from '../../history/events.ts';
import type { Forked, ForkRun } from '../../history/fork-run.ts';
import type { CallbackState } from '../../workflow/callbacks.ts';

/**
 * Controls runs that have started. Every method identifies the run by its run ID or its correlation
 * ID, works on any node of a cluster, and reports errors as a failed `Result`. `by` names the
 * person or program that acts, and is recorded in the run's event history.
 */
export interface RunControl {
  /**
   * Calls `onEvent` with the run's past events in order, then with new events as they happen, and
   * resolves to the outcome when the run finishes. A run that failed is a successful `Result` whose
   * outcome has `ok: false`. Aborting `left` detaches the caller without affecting the run.
   * If the outcome has `continuedAs`, follow that run for the workflow's result.
   * Fails with RUN_NOT_FOUND, or with RUN_INTERRUPTED if the run stops executing on its node. It
   * can then be followed again.
   * @example
   * const followed = await node.runs.follow(runId, (event) => console.log(event.type));
   */
  readonly follow: (
    run: string,
    onEvent?: (event: RunEvent) => void,
    left?: AbortSignal,
  ) => Promise<Result<StructuredOutcome>>;
  /**
   * Cancels an unfinished run. A plan's in-flight calls are aborted, its completed steps that have
   * `undo` are compensated, and it fails with RUN_CANCELLED. Workflow code gets a `CancelledError` once
   * its in-flight calls have finished. It may clean up, and succeeds if it returns; a second
   * cancellation ends it at once. The promise may resolve before the run has finished.
   * Fails with RUN_NOT_FOUND, or with RUN_CONFLICT if the run has already finished.
   * @example
   * await node.runs.cancel(runId, 'alice');
   */
  readonly cancel: (run: string, by: string) => Promise<Result<void>>;
  /**
   * Pauses a run. In-flight calls finish, but no new call starts until `resume`, even after a
   * restart.
   * Fails with RUN_NOT_FOUND, or with RUN_CONFLICT if the run is already paused or has finished.
   * @example
   * await node.runs.pause(runId, 'alice');
   */
  readonly pause: (run: string, by: string) => Promise<Result<void>>;
  /**
   * Resumes a paused run. If its budget had paused it, the budget is renewed.
   * Fails with RUN_NOT_FOUND, or with RUN_CONFLICT if the run is not paused.
   * @example
   * await node.runs.resume(runId);
   */
  readonly resume: (run: string) => Promise<Result<void>>;
  /** An alias of `resume`. */
  readonly goOn: (run: string) => Promise<Result<void>>;
  /**
   * Sends a signal to a run. The signal is recorded durably and consumed by one `ctx.on`, `ctx.signal` or
   * `signal` step of that name, now or when the step starts. `value` becomes the step's output, and defaults to
   * null.
   * A signal that repeats an `idempotencyKey` of this workflow succeeds without being recorded again,
   * even if the run has finished. With another name or value it fails with IDEMPOTENCY_KEY_REUSED.
   * Fails with RUN_NOT_FOUND, with RUN_CONFLICT if the run has finished, or with ARGUMENT_INVALID
   * if no step can wait for that name or too many signals are pending. A value that exceeds a
   * workflow's `limits.inputBytes` fails with SKILL_INPUT_TOO_LARGE, and the run is unaffected.
   * @example
   * await node.runs.signal(runId, 'paid', { by: 'billing', value: { amount: 42 } });
   */
  readonly signal: (
    run: string,
    name: string,
    sent: {
      readonly by: string;
      readonly value?: Json;
      readonly idempotencyKey?: string;
      /** The W3C Trace Context of the sender, to which the run's trace links. */
      readonly callerTrace?: TraceHeaders | undefined;
    },
  ) => Promise<Result<void>>;
  /**
   * Calls a handler that a workflow has registered with `ctx.on`, and resolves to its result.
   * Fails with INPUT_INVALID if the handler's checks refuse the value, with the handler's error, with
   * ARGUMENT_INVALID if there is no such handler, with RUN_CONFLICT if the run ends first, or as `signal`
   * does. After ASK_TIMEOUT, the update is still handled.
   * @example
   * const count = await node.runs.update(runId, 'add', { by: 'shop', value: 'tea' });
   */
  readonly update: (run: string, name: string, sent: SentUpdate) => Promise<Result<Json>>;
  /**
   * Completes a workflow's callback, as a POST to its URL does. The workflow receives `body`, and the
   * query of `url`. A repeat of the recorded answer succeeds.
   * Fails with CALLBACK_NOT_FOUND, or with CALLBACK_CLOSED if the callback has another answer, has
   * expired, or its run has ended.
   * @example
   * await node.runs.completeCallback(url, { status: 'paid' });
   */
  readonly completeCallback: (url: string, body?: Json) => Promise<Result<void>>;
  /**
   * Returns the callback of a run that has this token. Fails with RUN_NOT_FOUND or CALLBACK_NOT_FOUND.
   * @internal
   */
  readonly findCallback: (run: string, token: string) => Promise<Result<FoundCallback>>;
  /**
   * Reads the state of a workflow through a handler that it has registered with `ctx.query`. It works
   * on running, suspended and finished runs, and does not change them.
   * Fails with RUN_NOT_FOUND, with QUERY_NOT_FOUND, with RUN_CONFLICT for the run of a plan, or with
   * WORKFLOW_THREW.
   * @example
   * const progress = await node.runs.query(runId, 'progress');
   */
  readonly query: (run: string, name: string, input?: Json) => Promise<Result<Json>>;
  /**
   * Moves an unfinished workflow to the current version of its file or package, and of the skills that
   * it has called. It waits for the calls in flight.
   * Fails with WORKFLOW_DIVERGED, and changes nothing, if the new code makes other calls, and with
   * UPGRADE_REFUSED if it would fail at once or leave a consumed signal unread.
   * @example
   * await node.runs.upgrade(runId, { by: 'alice' });
   */
  readonly upgrade: (run: string, how: { readonly by: string }) => Promise<Result<Upgraded>>;
  /**
   * Returns what the run's event history would survive: nothing (`memory`), a crash of the process
   * (`fsynced`), or the loss of the machine (`replicated`). Fails with RUN_NOT_FOUND.
   */
  readonly durability: (run: string) => Promise<Result<Durability>>;
  /**
   * Retries a failed run under the same run ID, with a fresh budget. Completed calls keep their
   * results, and the rest are executed again, as are its failed children. The run passes flow control
   * again. The promise resolves when the retry is recorded; use `follow` for the outcome.
   * Fails with RUN_NOT_FOUND, or with RUN_CONFLICT if the run has not failed or has been
   * compensated.
   * @example
   * await node.runs.retry(runId, { by: 'alice', newCode: true });
   */
  readonly retry: (run: string, how: RetryRun) => Promise<Result<void>>;
  /**
   * Starts a new run that reuses this run's results up to a step, and executes that step and its
   * dependents again. The original run is not changed.
   * Fails with RUN_NOT_FOUND, with RUN_CONFLICT if the run has not finished, with ARGUMENT_INVALID
   * for an unknown step, with EFFECT_REPEATED if a side effect would be repeated, or with
   * WORKFLOW_DIVERGED if a workflow's new input or code would not make the reused calls.
   * @example
   * const forked = await node.runs.fork(runId, { by: 'alice', from: 'summarize' });
   */
  readonly fork: (run: string, how: ForkRun) => Promise<Result<Forked>>;
}

/** The last argument of `RunControl.update`. */
export interface SentUpdate {
  /** The person or program that sends the update. */
  readonly by: string;
  /** The handler's argument, which must be JSON. Default null. */
  readonly value?: unknown;
  /** The update is handled once, and a repeat gets the first reply, even after the run has finished. */
  readonly idempotencyKey?: string;
  /** How long to wait for the reply. Default 30,000. */
  readonly timeoutMs?: number;
  /** The W3C Trace Context of the sender, to which the run's trace links. */
  readonly callerTrace?: TraceHeaders | undefined;
}

/** The result of `RunControl.upgrade`. */
export interface Upgraded {
  /** The deployment or package with the run's code from now on, as `name@version`. */
  readonly code: string;
  /** False if the run already had the current version of its code and of its skills. */
  readonly isChanged: boolean;
}

/** A callback whose token has been checked. */
export interface FoundCallback extends Omit<CallbackTicket, 'url'> {
  readonly runId: RunId;
  readonly tenant: TenantId;
  readonly state: CallbackState;
  /** The idempotency key of the recorded answer. */
  readonly answerKey?: string | undefined;
}

/** The options of `RunControl.retry`. */
export interface RetryRun {
  /** The person or program that requests the retry. */
  readonly by: string;
  /**
   * Treats the failed call as successful, with this output. Use it after confirming that the call's
   * side effect did happen.
   */
  readonly output?: Json;
  /**
   * Uses the current code of the workflow and of its skills. Default: the code that the run started with.
   */
  readonly newCode?: boolean;
  /** An alias of `newCode`. */
  readonly skills?: boolean;
  /** The budget from now on. Default: the original budget, in full. */
  readonly budget?: Budget;
  /**
   * Retries this run at most once for the key. A repeat succeeds in any state of the run. With
   * another `output`, `newCode` or `budget`, it fails with IDEMPOTENCY_KEY_REUSED.
   */
  readonly idempotencyKey?: string;
  /**
   * Fails with RUN_CONFLICT instead of retrying, unless the key has been used.
   * @internal
   */
  readonly isRepeatOnly?: boolean;
}
