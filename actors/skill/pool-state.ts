/** The state of the skill pool: its slots, its queue and its quarantine list. */

import { type Failure, failure, type SkillPackage } from '../../contracts/index.ts';
import { identityOf } from '../../contracts/schemas.ts';
import type { ActorRef, RefOf } from '../../kernel/index.ts';
import type { HaltCheck, SandboxSettings, SkillPolicy } from '../../sandbox/index.ts';
import { type Execution, failedExecution, type Invocation } from '../execution.ts';
import type { QuickCalls } from './quick-calls.ts';
import type { skillActor } from './skill-actor.ts';

/** The node services and settings that the pool depends on. */
export interface SkillPoolArgs {
  readonly kv: ActorRef;
  /** The actor that provides workspaces, notifications, models and virtual actors to skills. */
  readonly effects?: ActorRef;
  /** The actor that receives the skills' log lines. */
  readonly lines?: ActorRef;
  /** The path of the operator's secrets file. */
  readonly secretsFile?: string;
  /** The number of idle sandbox hosts kept ready on each thread. */
  readonly warmHosts: number;
  readonly sandbox?: SandboxSettings;
  /** The maximum number of skill actors on one thread, across all skills and tenants. */
  readonly slotsPerThread: number;
  /** The machine's CPU cores, which bound the slots of a skill that only computes. Default: no bound. */
  readonly cores?: number;
  /** Authorizes every execution and host call. Without a policy, everything is denied. */
  readonly policy?: SkillPolicy;
  /** Returns the generation of the current policy. */
  readonly policyGeneration?: () => number;
  /**
   * Checked before each call. Returns a failure if the skill must not be loaded now. Default: every
   * skill may run.
   */
  readonly refusal?: (skill: SkillPackage) => Failure | undefined;
  /** Checks the kill switch. Default: nothing is halted. */
  readonly halted?: HaltCheck;
}

export interface Slot {
  readonly ref: RefOf<typeof skillActor>;
  readonly key: string;
  readonly skill: string;
  readonly version: string;
  readonly tenant: string;
  /** A new call would not start immediately in this slot. */
  isBusy: boolean;
  /** The slot's sandbox host is starting. Queued calls go to whichever slot becomes free first. */
  isOpening: boolean;
  /** The number of calls assigned to the slot, and the number of those that have finished. */
  assigned: number;
  finished: number;
  /** The slot accepts no more calls and stops after its last one. */
  isRetiring: boolean;
  /** The slot has been asked to report when all its calls are blocked on I/O. */
  isAskedForCapacity: boolean;
  /** When the host became ready, which starts the slot's time slice. */
  readyAtMs: number;
  /** The slot's latest call prepares its host for a later call of the same lane. */
  isRebuilding: boolean;
  usedAtMs: number;
  /** The slot's latest call was sandboxed and made no host call, so it waited only for a CPU. */
  wasCpuBound: boolean;
  /** The calls in flight. */
  readonly calls: Set<QueuedCall>;
  readonly quickCalls: QuickCalls;
}

export interface QueuedCall {
  readonly invocation: Invocation;
  readonly key: string;
  /** When the call was queued, on the monotonic clock. */
  readonly sinceMs: number;
  /** The caller's deadline, on the monotonic clock. It has passed once the call's run has ended. */
  untilMs: number;
  /** The number of skill actors that failed to start for this call. */
  failedStarts: number;
  /** A call that a slot has declined is not offered again. */
  isBatchable: boolean;
  /** `isOffered`: the slot may run the call in a batch. */
  readonly start: (slot: Slot, isOffered: boolean) => void;
  readonly refuse: (execution: Execution) => void;
}

/** A skill that is barred from running because it keeps crashing its sandbox host. */
export interface Quarantine {
  readonly skill: string;
  readonly tenant: string;
  readonly deaths: number;
  /** The end of the quarantine, in Unix milliseconds. */
  readonly untilMs: number;
}

export interface PoolState extends SkillPoolArgs {
  readonly slots: Set<Slot>;
  readonly deaths: Map<string, readonly number[]>;
  /** `endsAtMs` is on the monotonic clock. */
  readonly quarantined: Map<string, Quarantine & { readonly endsAtMs: number }>;
  waiting: QueuedCall[];
  /** A timer is set to check the queue again. */
  isCheckScheduled: boolean;
}
/** Added to a call's limits to allow for a busy machine, host startup, thread hops and queueing. */
export const GRACE_MS = 90_000;
/**
 * How often one call may be moved off a stopping actor, or wait for an actor that fails to start.
 */
export const MOVES_MAX = 5;

export const keyOf = ({ skill, tenant, lane }: Invocation): string =>
  `${identityOf(skill)}@${skill.manifest.version} ${skill.contentHash.slice(0, 12)} of tenant ${tenant}${lane === undefined ? '' : `, lane ${lane}`}`;

export const subjectOf = ({ skill: { manifest }, tenant }: Invocation) => ({
  skill: manifest.name,
  version: manifest.version,
  tenant,
});

export const inFlightIn = ({ assigned: given, finished: over }: Slot): number => given - over;

export const unavailable = (invocation: Invocation, reason: string): Execution =>
  failedExecution(failure('SANDBOX_UNAVAILABLE', { reason }), invocation, '');
