/** The state of the skill pool: its slots, its queue and its quarantine list. */

import { type Failure, failure, type SkillPackage } from '../../contracts/index.ts';
import { identityOf } from '../../contracts/schemas.ts';
import type { ActorRef, RefOf } from '../../kernel/index.ts';
import type { HaltCheck, SandboxSettings, SkillPolicy } from '../../sandbox/index.ts';
import { type Execution, failedExecution, type Invocation } from '../execution.ts';
import type { skillActor } from './skill-actor.ts';

/** What the pool needs of its node. */
export interface SkillPoolArgs {
  readonly kv: ActorRef;
  /** What else there is for skills on this node. */
  readonly effects?: ActorRef;
  /** Hears their log lines. */
  readonly lines?: ActorRef;
  /** The operator's file of secrets. */
  readonly secretsFile?: string;
  /** Host processes kept ready on each thread. */
  readonly warmHosts: number;
  readonly sandbox?: SandboxSettings;
  /** Skill actors on one thread, over all skills and tenants. */
  readonly slotsPerThread: number;
  /** Decides about every run and host call. Without one everything is denied. */
  readonly policy?: SkillPolicy;
  /** Of the policy that is in force now. */
  readonly policyGeneration?: () => number;
  /** Why no host process may get this skill now; asked before each call. Default: every skill runs. */
  readonly refusal?: (skill: SkillPackage) => Failure | undefined;
  /** What the kill switch lets run; default: all. */
  readonly halted?: HaltCheck;
}

export interface Slot {
  readonly ref: RefOf<typeof skillActor>;
  readonly key: string;
  readonly skill: string;
  readonly version: string;
  readonly tenant: string;
  /** A call would not begin in it at once. */
  isBusy: boolean;
  /** Its host process starts. Whatever is free first takes the calls that wait. */
  isOpening: boolean;
  /** Calls that it was given, and those of them that are over. */
  given: number;
  over: number;
  /** It takes no more calls, and ends with the last that it has. */
  isEnding: boolean;
  /** It was asked to say when all of its calls wait for something outside. */
  isAsked: boolean;
  usedAtMs: number;
}

export interface Waiting {
  readonly invocation: Invocation;
  readonly key: string;
  /** Of the monotonic clock. */
  readonly sinceMs: number;
  /** Of the monotonic clock. Nobody waits for it after that. */
  readonly untilMs: number;
  /** Actors that were started for it and could not be. */
  failedStarts: number;
  readonly start: (slot: Slot) => void;
  readonly refuse: (execution: Execution) => void;
}

/** A skill that does not run now. */
export interface Quarantine {
  readonly skill: string;
  readonly tenant: string;
  readonly deaths: number;
  /** Unix epoch. */
  readonly untilMs: number;
}

export interface PoolState extends SkillPoolArgs {
  readonly slots: Set<Slot>;
  readonly deaths: Map<string, readonly number[]>;
  /** `endsAtMs`: of the monotonic clock. */
  readonly quarantined: Map<string, Quarantine & { readonly endsAtMs: number }>;
  waiting: Waiting[];
  /** It will see soon whether a call has waited for long. */
  isLooking: boolean;
}
/** On top of the limits: what a busy machine adds to them, lease of a fresh host, hops, queues. */
export const GRACE_MS = 90_000;
/** Times that one call may be moved from an actor that ends to another, or wait for one that does not start. */
export const MOVES_MAX = 5;

export const keyOf = ({ skill, tenant }: Invocation): string =>
  `${identityOf(skill)}@${skill.manifest.version} ${skill.contentHash.slice(0, 12)} of tenant ${tenant}`;

export const subjectOf = ({ skill: { manifest }, tenant }: Invocation) => ({
  skill: manifest.name,
  version: manifest.version,
  tenant,
});

export const underWayIn = ({ given, over }: Slot): number => given - over;

export const unavailable = (invocation: Invocation, reason: string): Execution =>
  failedExecution(failure('SANDBOX_UNAVAILABLE', { reason }), invocation, '');
