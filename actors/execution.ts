/**
 * The request for one execution of a skill, and its result. Both are plain data, because they cross
 * threads.
 */

import { hash } from 'node:crypto';
import {
  type ActiveGuard,
  type CallerContext,
  type CapabilityGrants,
  canonicalJson,
  type Failure,
  type FetchTerms,
  type Json,
  NO_USAGE,
  type ResourceContract,
  type Result,
  type SandboxExit,
  type SkeinError,
  type SkillPackage,
  type StepPlace,
  type TenantId,
  type TraceHeaders,
  type Usage,
} from '../contracts/index.ts';
import type { ActorRef, AskResult } from '../kernel/index.ts';
import {
  type EffectTape,
  type HeldExecution,
  isDelivered,
  type RunEntry,
  type Withheld,
} from '../sandbox/index.ts';
import type { AttemptOfRun } from './run-protocol.ts';

export interface ExecutionRequest {
  readonly input: Json;
  /** Default: the skill's default export. */
  readonly entry?: RunEntry;
  /** The grants and resource limits come from the call's contract. The sandbox enforces them. */
  readonly grants: CapabilityGrants;
  readonly withheld?: Withheld;
  readonly guards?: readonly ActiveGuard[];
  readonly resources: ResourceContract;
  /** See `RunRequest.responseBytes`. */
  readonly responseBytes?: number;
  /** See `RunRequest.fetch`. */
  readonly fetch?: FetchTerms | undefined;
  readonly seed: string;
  readonly startWallMs: number;
  readonly attempt: number;
  /**
   * How long the caller waits. An execution that is still running then is aborted, because its
   * result would be lost.
   */
  readonly timeLeftMs?: number;
  /** The key-value store to use instead of that of the executing node. */
  readonly kv?: ActorRef;
  /** Identifies the storage that a turn may read, among the node's `OpenStorages`. */
  readonly storage?: number;
  /**
   * Identifies the call across all its attempts and nodes. Services receive it as an idempotency
   * key.
   */
  readonly task?: string;
  /** The workflow or plan of the calling run, for the scopes of injected faults. */
  readonly workflow?: string;
  /** The W3C Trace Context of the client that caused this work. */
  readonly callerTrace?: TraceHeaders | undefined;
  /** What the actors that the skill calls get as their caller's context. */
  readonly callerContext?: CallerContext | undefined;
  /** The generation of the node's policy when the call was dispatched. */
  readonly policyGeneration?: number;
  /** The run whose budget the call's host calls are charged to. Default: no budget applies. */
  readonly purse?: { readonly run: ActorRef; readonly call: string };
  /** For an at-most-once skill, the run to notify before the first side effect. */
  readonly reach?: AttemptOfRun;
  /** The run that records the attempt's effects as they happen. */
  readonly checkpointTo?: AttemptOfRun;
  /** The run that receives the attempt's live output. */
  readonly outputTo?: AttemptOfRun;
  /** Makes this a replay, in which host calls are answered from the effect log. */
  readonly tape?: EffectTape;
  /** See `RunRequest.resumes`. */
  readonly resumes?: HeldExecution;
  /** See `RunRequest.sortsKeys`. */
  readonly sortsKeys?: true;
  /** See `RunRequest.isAudit`. */
  readonly isAudit?: true;
  /** See `RunRequest.isDelegated`. */
  readonly isDelegated?: true;
  /** See `RunRequest.mayReuseContext`. */
  readonly mayReuseContext?: true;
  /** Set if an earlier attempt of an actor's turn has failed. The turn's calls of other actors then get new idempotency keys. */
  readonly attemptId?: string;
  /** An actor's turn that has had no effect ends at a request for which a limited host has no room. */
  readonly stopsAtLimit?: boolean;
  /** See `RunRequest.yieldsHost`. */
  readonly yieldsHost?: boolean;
  /** See `RunRequest.compartments`. */
  readonly compartments?: readonly number[];
  /** Set by the pool for a call that may run in a batch, or be declined; see `RunQueue.offer`. */
  readonly isOffered?: true;
}

/** A call to be executed, with its skill and placement. */
export interface Invocation extends ExecutionRequest {
  readonly skill: SkillPackage;
  readonly tenant: TenantId;
  /** The input is a host call of a workflow, which this node serves without a sandbox host. */
  readonly isDirect?: true;
  /** Threads to avoid if another is available, because replicas must run on different threads. */
  readonly avoidThreads?: readonly string[];
  /** The index of the replica in a verified step, from 0. */
  readonly replica?: number;
  /** The required probability of detecting a wrong result from another node. */
  readonly confidence?: number;
  /** The number of operators whose workers execute the call and are expected to agree. */
  readonly operators?: number;
  /** The nodes that may run the call. Default: this node, while it has capacity. */
  readonly place?: StepPlace;
  /** Calls of one skill and tenant with the same lane go to one sandbox host, which keeps state for them. */
  readonly lane?: string;
  /** The packages of the members of `entry`, which the pool checks instead of `skill`. */
  readonly packages?: readonly SkillPackage[];
  /** On the pool's monotonic clock, the time at which the call leaves the queue because its caller has gone. */
  readonly startByMs?: number | undefined;
  /** Called when the call leaves the queue. Only a caller on the pool's thread may set it. */
  readonly onStart?: () => void;
  /** A schedule or a reminder has caused the call, so no client waits for it. */
  readonly isBackground?: boolean;
  /** The host of the lane saves memory at the cost of CPU time. */
  readonly isCompact?: boolean;
  /** The call restores the state of its lane, so the pool keeps the host for the call that follows. */
  readonly rebuildsLane?: boolean;
}

/** The result of an executed call, with its resource usage and effect log. */
export interface Execution {
  readonly result: Result<Json>;
  readonly usage: Usage;
  readonly tape: EffectTape;
  readonly outputHash?: string;
  readonly limitTouched: boolean;
  readonly thread: string;
  /** Another node executed the call, and a spot check on this node gave the same result. */
  readonly isAudited?: true;
  /** The nodes of other operators that re-executed the call and signed the same result. */
  readonly verifiedBy?: readonly string[];
  /** Set if a peer cluster executed the call. */
  readonly peer?: PeerAnswered;
  readonly exit?: SandboxExit;
  /** An offered call had no effect and must be sent again. The pool does that itself. */
  readonly isDeclined?: true;
}

/**
 * Returns whether a call was held for approval or an outage before its code saw the error. An earlier
 * release, on another node, lets the skill handle the error and aborts its other calls.
 */
export const isHeldInTime = ({ tape }: Execution): boolean =>
  tape.effects.some((effect) => effect.answer !== undefined && !isDelivered(effect));

/** Returns the execution of a call that failed without running. */
export const failedExecution = (
  result: Failure,
  { seed, startWallMs }: Pick<Invocation, 'seed' | 'startWallMs'>,
  thread: string,
): Execution => ({
  result,
  usage: NO_USAGE,
  tape: { seed, startWallMs, effects: [] },
  limitTouched: false,
  thread,
});

/** Returns the execution of a call that failed before it reached a thread. */
export const failedWith = (
  error: SkeinError,
  invocation: Pick<Invocation, 'seed' | 'startWallMs'>,
): Execution => failedExecution({ ok: false, error }, invocation, '');

/**
 * Turns the reply to an ask into an execution. An unanswered ask becomes a failure with the ask's
 * error.
 */
export const executionOf = (
  answer: AskResult<Execution>,
  invocation: Invocation,
  thread = '',
): Execution =>
  answer.kind === 'answered'
    ? answer.value
    : failedExecution({ ok: false, error: answer.error }, invocation, thread);

/**
 * A peer cluster's signed statement that its `run` on its `node` produced the output from the
 * input, using the plan with this hash.
 */
export type PeerAnswered = Readonly<
  Record<'name' | 'key' | 'run' | 'node' | 'plan' | 'signature', string>
>;

/** The maximum duration of one attempt, whatever timeout its step sets. */
export const ATTEMPT_MS = 600_000;

/** Returns how long a caller waits for the pool at most. A direct call ends itself when its `wallMs` have passed. */
export const attemptMsOf = ({ isDirect, resources }: Invocation): number =>
  isDirect ? resources.wallMs + ATTEMPT_MS : ATTEMPT_MS;

/** Returns the SHA-256 hash, in hex, of a value's canonical JSON. */
export const hashOf = (value: unknown): string => hash('sha256', canonicalJson(value));

/** Returns the field of a call for a caller's context. A call may go to a stranger's machine, so only one that needs it has it. */
export const contextForSkill = (
  { manifest }: SkillPackage,
  callerContext: CallerContext | undefined,
): { readonly callerContext?: CallerContext } =>
  callerContext && (manifest.capabilities?.actor || manifest.guards) ? { callerContext } : {};
