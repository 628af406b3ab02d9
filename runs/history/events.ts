/** What happens in a run, as events: journaled with a gap-free sequence, shown live, and all that is ever known of the run. */
import type { Cost, OfAttempt, OfCall, Passing, PeerAnswered } from '../../actors/index.ts';
import type {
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
import type { StoredValue } from '../../store/index.ts';
import type { Wait } from '../engine/waits.ts';

/** The first event of a run. */
export interface RunStarted {
  readonly type: 'run.started';
  readonly runId: RunId;
  readonly correlationId: CorrelationId;
  /** That carries it out. */
  readonly node: NodeId;
  readonly tenant: TenantId;
  readonly plan: string;
  readonly skills: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
  readonly steps: number;
  readonly budget: Budget;
  /** Plan, input, skills and terms as they were then. */
  readonly definition: StoredValue;
  /** Of those skills, which the definition speaks of. */
  readonly packages: readonly StoredValue[];
  /** Of the span that everything done for it belongs under. */
  readonly context?: TraceContext;
  /** Of the attempt of a peer that it is done for. */
  readonly parentSpanId?: string;
  /** What was done there before a step is taken over from it. */
  readonly forkOf?: { readonly run: RunId; readonly from: string; readonly by: string };
  /**
   * The run was recorded in a data format without plan, input, step outputs and `attempt.started` events, so it can only be inspected.
   * `definition` then has just the outline of its steps. Its retention period starts at `atMs`, the time of the migration.
   */
  readonly imported?: { readonly format: number; readonly atMs: number };
}

/** What has happened in the run of a peer, as far as it says. */
export interface PeerEvent {
  readonly type: string;
  readonly step?: string;
  readonly call?: number;
  readonly attempt?: number;
  /** Of what has failed. */
  readonly code?: string;
}

/** How a run ended; its value may stand by itself. */
export type RecordedOutcome =
  | ({ readonly ok: true; readonly value: StoredValue } & OutcomeFacts)
  | Extract<StructuredOutcome, { readonly ok: false }>;

/** What happens in a run, as its journal has it. */
export type RunEvent =
  | RunStarted
  /** Another life of its node goes on with it; `isPaused`: as soon as somebody lets it. */
  | { readonly type: 'run.resumed'; readonly node: NodeId; readonly isPaused?: boolean }
  /** Another node goes on with it: what stands here of it is old. */
  | { readonly type: 'run.moved' }
  /** An operator holds it: nothing of it goes on before they say so. */
  | {
      readonly type: 'run.paused';
      readonly by: string;
      /** It has spent its budget, which it gets once more when it goes on. */
      readonly spent?: SkeinError;
    }
  /** It has failed, and takes back what it did before it is over. */
  | ({ readonly type: 'run.undoing' } & RunFailure)
  /** It failed, and goes on from there. */
  | {
      readonly type: 'run.retried';
      readonly by: string;
      /** For what failed: it was done after all, with this value. */
      readonly output?: StoredValue;
      /** Instead of that of its plan: what a peer has left for it by now. */
      readonly budget?: Budget;
      /** Instead of those that it had, as the plan names them. */
      readonly skills?: Readonly<Record<string, StoredValue>>;
    }
  | { readonly type: 'step.started'; readonly step: string; readonly calls: number }
  /** Written before the skill is called: what has none was not begun. */
  /** `announces`: it says so before it reaches outside. */
  | ({
      readonly type: 'attempt.started';
      readonly startWallMs: number;
      readonly announces?: true;
      /** That it goes to, and what it may spend there. */
      readonly peer?: string;
      readonly budget?: Cost;
      /** SHA-256, hex, of an input that has a piece of a file in it, which may be another when somebody looks again. */
      readonly inputHash?: string;
    } & OfAttempt)
  /** From here on nobody knows what it has done outside, until it ends. */
  | ({ readonly type: 'attempt.reached' } & OfAttempt)
  | ({
      readonly type: 'attempt.failed';
      readonly skill: string;
      readonly version?: string;
      /** Where it was; empty when it came nowhere. */
      readonly thread: string;
      readonly usage: Usage;
      readonly error: SkeinError;
      readonly retryInMs: number | null;
      /** Of the operator, that has decided what comes next. */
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
      /** Another node did it, and the one with the run, which did it again, came to the same. */
      readonly isAudited?: true;
      /** Nodes of other operators that did it again, and signed the same. */
      readonly verifiedBy?: readonly string[];
      readonly peer?: PeerAnswered;
      /** Of the operator, that has given the value. */
      readonly rule?: string;
      /** The call has failed, and its output says of what. */
      readonly hasFailed?: true;
      /** Where the step is verified: what it takes to do the call again. */
      readonly facts?: StoredValue;
      /** What it was told from outside, a list of `TapedEffect`, if it asked: for replays. The record of the node that made it alone has it. */
      readonly tape?: StoredValue;
    } & OfAttempt)
  /** The action of a call waits for people; the call is made again when they have approved it. */
  | ({
      readonly type: 'step.waiting';
      readonly approval: string;
      readonly action: string;
      readonly risk: string;
      readonly expiresAtMs: number;
      readonly usage: Usage;
    } & OfCall)
  | ({ readonly type: 'step.resumed'; readonly approval: string } & OfCall)
  /** It waits for a moment, or for a signal. */
  | ({ readonly type: 'step.paused'; readonly wait: Wait } & OfCall)
  /** Of the `run` that a peer makes of a call; `position`: among the events of that, from 1, without a gap. */
  | ({
      readonly type: 'peer.event';
      readonly peer: string;
      readonly run: string;
      readonly position: number;
      readonly event: PeerEvent;
    } & OfCall)
  /** The call waits for its peer no longer. */
  | ({ readonly type: 'peer.reached'; readonly peer: string } & OfCall)
  /** Somebody has sent it one. */
  | {
      readonly type: 'run.signalled';
      readonly name: string;
      readonly by: string;
      readonly value: StoredValue;
    }
  /** What happened to an approval that it asked for, an `ApprovalEvent`: whichever node goes on with it knows. */
  | { readonly type: 'run.approval'; readonly approval: string; readonly event: StoredValue }
  /** It does nothing but wait, and needs no process. `wakeAtMs`: when it has waited long enough; null: for ever. */
  | { readonly type: 'run.parked'; readonly wakeAtMs: number | null }
  | ({
      readonly type: 'step.verified';
      readonly skill: string;
      readonly agreeing: number;
      readonly replicas: number;
      readonly executions: readonly { readonly thread: string; readonly outcome: string }[];
      /** Of the replicas. */
      readonly usage: Usage;
      /** What the quorum agreed on; none: it did not. */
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
  | { readonly type: 'run.completed'; readonly outcome: RecordedOutcome }
  | Passing;
const PASSING: ReadonlySet<string> = new Set([
  'skill.logged',
  'model.streamed',
] satisfies Passing['type'][]);
/** Whether it is on no record, and so has no place among the events of its run. */
export const isPassing = ({ type }: Pick<RunEvent, 'type'>): boolean => PASSING.has(type);

/** Why a run is to end. */
export interface RunFailure {
  readonly error: SkeinError;
  readonly step?: string;
  readonly item?: number;
}
