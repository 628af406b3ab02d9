/**
 * The events of a run. They are journaled in a gap-free sequence, streamed to followers, and are
 * the only source of the run's state.
 */

import type { Cost, OfAttempt, OfCall, PeerAnswered, TransientEvent } from '../../actors/index.ts';
import type {
  Behaviour,
  Budget,
  CorrelationId,
  NodeId,
  OutcomeFacts,
  RunId,
  SkeinError,
  StructuredOutcome,
  TenantId,
  TraceContext,
  Usage,
} from '../../contracts/index.ts';
import type { GuardDecision } from '../../sandbox/index.ts';
import type { StoredValue } from '../../store/index.ts';
import type { Wait } from '../engine/plans/plan-waits.ts';
import type { ToolDelivery } from '../tools/deliveries.ts';
import type { AttemptsOmitted, CallNoted } from './call-events.ts';
import type { StreamContinued, StreamEntry } from './stream-events.ts';
import type { InheritedIdentity, RecordedCommand, WorkflowEvent } from './workflow-events.ts';

/** The first event of a run. */
export interface RunStarted {
  readonly type: 'run.started';
  readonly runId: RunId;
  readonly correlationId: CorrelationId;
  /** The node that executes the run. */
  readonly node: NodeId;
  readonly tenant: TenantId;
  readonly plan: string;
  readonly skills: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
  readonly steps: number;
  /** The run executes workflow code. Each of its calls and timers becomes a step. */
  readonly isWorkflow?: true;
  /** The versions of what the run's code and skills can observe. */
  readonly behaviour?: Behaviour;
  /** Tells the requests of a workflow from those of a deleted run with the same ID. */
  readonly nonce?: string;
  /** The `nonce` of the run that started this one with `ctx.runs.start`. */
  readonly senderNonce?: string;
  /** When a parent or an actor's turn asked for this run. Its waits for events look back to then. */
  readonly requestedAtMs?: number;
  /** Set if a run with this ID has been erased. Idempotency keys and random numbers then also depend on it. */
  readonly seed?: RunId;
  /** Set if the run uses flow control, which follows the order of these times. */
  readonly acceptedAtMs?: number;
  /** The run expires if it has not begun by this time. */
  readonly startByMs?: number;
  readonly budget: Budget;
  /** The plan, input, skills and grants, as they were at the start. */
  readonly definition: StoredValue;
  /** The skill packages that the definition references. */
  readonly packages: readonly StoredValue[];
  /**
   * Set if the run has a workspace, reads files or calls an unsandboxed skill. A cluster moves such a
   * run only if its node drains or fails.
   */
  readonly isNodeBound?: true;
  /** The trace context of the run's span, which is the parent of all its other spans. */
  readonly context?: TraceContext;
  /** The span of the peer cluster's attempt for which this run is executed. */
  readonly parentSpanId?: string;
  /** The W3C `traceparent` of the request that started the run. */
  readonly traceparent?: string;
  /** For a run that has left the trace of its cause: the `traceparent` of that cause. */
  readonly traceLink?: string;
  /** Set on a fork: the run whose results before step `from` were reused. */
  readonly forkOf?: {
    readonly run: RunId;
    readonly from: string;
    readonly by: string;
    readonly idempotency?: Idempotency;
  };
  /** Set on the fork of a workflow, and on a workflow that has a `seed`. */
  readonly inherited?: InheritedIdentity;
  /**
   * The run was recorded in a data format without plan, input, step outputs and `attempt.started` events, so it can only be inspected.
   * `definition` then has just the outline of its steps. Its retention period starts at `atMs`, the time of the migration.
   */
  readonly imported?: { readonly format: number; readonly atMs: number };
}

/** An idempotency key, and the hash of the request that first used it. */
export interface Idempotency {
  readonly key: string;
  readonly hash: string;
}

/** An event of a remote run, as the peer cluster reports it. */
export interface PeerEvent {
  readonly type: string;
  readonly step?: string;
  readonly call?: number;
  readonly attempt?: number;
  /** The error code, if the event reports a failure. */
  readonly code?: string;
}

/** A run's outcome as it is journaled. A large output is stored separately. */
export type RecordedOutcome =
  | ({
      readonly ok: true;
      readonly value: StoredValue;
      readonly continuedAs?: RunId;
    } & OutcomeFacts)
  | Extract<StructuredOutcome, { readonly ok: false }>;

/**
 * An event of a run, distinguished by `type`. Events are journaled before listeners receive them,
 * and arrive in order. The history starts with `run.started` and, once the run has finished, ends
 * with `run.completed`; a retry continues it. `skill.logged` is transient, as is `step.progressed`:
 * only current listeners receive it, and a node that is more than 1,000 log lines behind skips
 * the oldest. Those are still written to the node's log.
 * @example
 * await node.execute(request, (event) => {
 *   if (event.type === 'step.failed') console.error(event.step, event.error.code);
 * });
 */
export type RunEvent =
  | RunStarted
  /** The run resumed on `node`. With `isPaused`, it stays paused until an operator resumes it. */
  | {
      readonly type: 'run.resumed';
      /** The time for which the run could not write its events, which is not active time. */
      readonly stalledMs?: number;
      readonly node: NodeId;
      readonly isPaused?: boolean;
      /** How long the run has waited for its turn, if it had to. */
      readonly queuedMs?: number;
    }
  /** Written only by earlier releases: another node took over the run, so this copy of its history is stale. */
  | { readonly type: 'run.moved' }
  /** The run was paused, and starts no calls until an operator resumes it or its missing tool appears. */
  | {
      readonly type: 'run.paused';
      readonly by: string;
      /**
       * Set if an exhausted budget or a failure rule paused the run. Resuming renews the budget.
       */
      readonly spent?: SkeinError;
    }
  /** The run has failed, and compensates its completed steps before it finishes. */
  | ({ readonly type: 'run.undoing' } & RunFailure)
  /** A failed run is retried from the point of failure. */
  | {
      readonly type: 'run.retried';
      readonly by: string;
      readonly idempotency?: Idempotency;
      /**
       * The positions of the workflow's inputs that the retry takes back. Data format 4 has no such
       * list, and took back only the fatal failure and cancellations.
       */
      readonly withdrawn?: readonly number[];
      /** The output supplied for the failed call, which then counts as successful. */
      readonly output?: StoredValue;
      /** A budget that replaces the plan's, such as what a requesting peer cluster has left. */
      readonly budget?: Budget;
      /** All labels of the run, if its code is that of a deployment. */
      readonly labels?: Readonly<Record<string, string>>;
      /** Skills that replace the original ones, keyed by their names in the plan. */
      readonly skills?: Readonly<Record<string, StoredValue>>;
    }
  | {
      readonly type: 'step.started';
      readonly step: string;
      readonly calls: number;
      /** Set if a workflow's code started the step. */
      readonly command?: RecordedCommand;
    }
  | WorkflowEvent
  | CallNoted
  | AttemptsOmitted
  | StreamEntry
  | StreamContinued
  /** Written before the skill is called, so an attempt without this event never started. */
  /** With `announces`, the attempt records `attempt.reached` before its first side effect. */
  | ({
      readonly type: 'attempt.started';
      readonly startWallMs: number;
      readonly announces?: true;
      /** The peer cluster that executes the attempt, and the budget that it may spend. */
      readonly peer?: string;
      readonly budget?: Cost;
      /**
       * The SHA-256 hash, in hex, of an input that contains a file chunk. The file may change
       * before a replay.
       */
      readonly inputHash?: string;
    } & OfAttempt)
  /** The attempt may cause side effects from here on. Their outcome is unknown until it ends, except to the replica in `delivery`. */
  | ({ readonly type: 'attempt.reached'; readonly delivery?: ToolDelivery } & OfAttempt)
  /** The attempt has completed further host calls. `tape` lists them, after the first `from`. */
  | ({
      readonly type: 'attempt.checkpoint';
      readonly from: number;
      readonly tape: StoredValue;
      readonly logBytes: number;
      /** The attempt may from here on have caused an effect that is not recorded. */
      readonly isInDoubt: boolean;
    } & OfAttempt)
  /** An infrastructure fault has stopped an attempt. It resumes later, and counts against no limit on attempts. */
  | ({
      readonly type: 'attempt.delayed';
      readonly error: SkeinError;
      readonly retryInMs: number;
      readonly usage: Usage;
      /** The host calls after which it resumes. Without them, its earlier records still apply. */
      readonly tape?: StoredValue;
    } & OfAttempt)
  /** An attempt that was cut off or delayed resumes after its recorded host calls. */
  | ({ readonly type: 'attempt.recovered' } & OfAttempt)
  | ({
      readonly type: 'attempt.failed';
      readonly skill: string;
      readonly version?: string;
      /** The thread that ran the attempt, or empty if it never reached one. */
      readonly thread: string;
      readonly usage: Usage;
      readonly error: SkeinError;
      readonly retryInMs: number | null;
      /** A tool was handed over, or was lost after it had made progress. Its losses so far count against no limit. */
      readonly isExcused?: true;
      /** The call was a child workflow, whose own history has the same usage. */
      readonly isChild?: true;
      /** The ID of the failure rule that decided what follows. */
      readonly rule?: string;
      readonly tape?: StoredValue;
    } & OfAttempt)
  | ({
      readonly type: 'attempt.succeeded';
      readonly skill: string;
      readonly version?: string;
      readonly thread: string;
      readonly outputHash: string;
      readonly usage: Usage;
      readonly output: StoredValue;
      /**
       * Another node executed the call, and a spot check on the run's node gave the same result.
       */
      readonly isAudited?: true;
      /** The nodes of other operators that re-executed the call and signed the same result. */
      readonly verifiedBy?: readonly string[];
      readonly peer?: PeerAnswered;
      /** The ID of the failure rule that supplied the output. */
      readonly rule?: string;
      /** The call failed, and its output describes the error. */
      readonly hasFailed?: true;
      /** For a verified step, the data needed to re-execute the call. */
      readonly facts?: StoredValue;
      /**
       * The effect log for replay, a list of `TapedEffect`, if the call made host calls.
       */
      readonly tape?: StoredValue;
    } & OfAttempt)
  /** A call waits for approval, and resumes once it is approved. */
  | ({
      readonly type: 'step.waiting';
      readonly approval: string;
      readonly action: string;
      readonly risk: string;
      readonly expiresAtMs: number;
      readonly usage: Usage;
      /** The host calls that are not performed again when the call resumes, a list of `TapedEffect`. */
      readonly tape?: StoredValue;
    } & OfCall)
  | ({ readonly type: 'step.resumed'; readonly approval: string } & OfCall)
  /** A guard has decided on a text that reaches or leaves a model. */
  | ({ readonly type: 'guard.decided' } & GuardDecision & OfAttempt)
  /** What the guards have made of some texts, so that neither they nor a model are asked again. */
  | ({
      readonly type: 'guard.noted';
      readonly memos: Readonly<Record<string, StoredValue>>;
    } & OfAttempt)
  /** A call waits for a time, a signal or a peer cluster. */
  | ({ readonly type: 'step.paused'; readonly wait: Wait } & OfCall)
  /**
   * An event of the remote `run` that executes a call. `position` is its gap-free position in that
   * run, from 1.
   */
  | ({
      readonly type: 'peer.event';
      readonly peer: string;
      readonly run: string;
      readonly position: number;
      readonly event: PeerEvent;
    } & OfCall)
  /** The call no longer waits for its peer cluster. */
  | ({ readonly type: 'peer.reached'; readonly peer: string } & OfCall)
  /** The run received a signal. */
  | {
      readonly type: 'run.signalled';
      readonly name: string;
      readonly by: string;
      readonly value: StoredValue;
      /** For a signal-with-start that found this run: what it starts if the run ends without reading it. */
      readonly start?: StoredValue;
      /** The sender's idempotency key, and the hash of the signal's name and value. */
      readonly idempotency?: Idempotency;
      /** The sender waits for the reply of a handler. An update always has a key. */
      readonly isUpdate?: true;
      /** The W3C `traceparent` of the sender. */
      readonly traceparent?: string;
    }
  /**
   * An `ApprovalEvent` of an approval that the run requested. It is recorded so that any node can
   * resume the run.
   */
  | { readonly type: 'run.approval'; readonly approval: string; readonly event: StoredValue }
  /**
   * The run is suspended and holds no actor. It wakes at `wakeAtMs`, or only on an external event
   * if that is null.
   */
  | {
      readonly type: 'run.parked';
      readonly wakeAtMs: number | null;
      /** Set if a call waits for a replica, because none has its tool or all are busy. */
      readonly code?: 'TOOL_MISSING' | 'OVERLOADED';
    }
  | ({
      readonly type: 'step.verified';
      readonly skill: string;
      readonly agreeing: number;
      readonly replicas: number;
      readonly executions: readonly { readonly thread: string; readonly outcome: string }[];
      /** The resources that the replicas used. */
      readonly usage: Usage;
      /** The output that the quorum agreed on. Absent if there was no quorum. */
      readonly output?: StoredValue;
    } & OfCall)
  | { readonly type: 'step.succeeded'; readonly step: string; readonly elapsedMs: number }
  | {
      readonly type: 'step.failed';
      readonly step: string;
      readonly item?: number;
      readonly error: SkeinError;
    }
  | { readonly type: 'step.skipped'; readonly step: string; readonly because: string }
  | {
      readonly type: 'run.completed';
      readonly outcome: RecordedOutcome;
      /** The run failed with an input error that its request did not cause. */
      readonly isMidway?: true;
    }
  | TransientEvent;

/**
 * Returns whether an event is transient: it is not journaled and has no position in the event
 * history.
 */
export const isTransient = ({ type }: Pick<RunEvent, 'type'>): boolean =>
  type === 'skill.logged' || type === 'step.progressed';

/** Returns whether an event is only for the readers of the run's stream. Its followers do not get it. */
export const isStreamOnly = ({ type }: Pick<RunEvent, 'type'>): boolean =>
  type.startsWith('stream.');

/** The failure that ends a run. */
export interface RunFailure {
  readonly error: SkeinError;
  readonly step?: string;
  readonly item?: number;
}
