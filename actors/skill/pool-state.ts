/** The state of the skill pool: its slots, its queue and its quarantine list. */

import {
  type Failure,
  failure,
  type SkeinError,
  type SkillPackage,
} from '../../contracts/index.ts';
import type { ActorRef } from '../../kernel/index.ts';
import type { HaltCheck, SandboxSettings, SkillPolicy } from '../../sandbox/index.ts';
import { type Execution, failedExecution, failedWith, type Invocation } from '../execution.ts';
import type { CallQueues } from '../scheduler/call-queues.ts';
import type { Capacity, QueuedCall, Slot } from '../scheduler/model.ts';

/** The node services and settings that the pool depends on. */
export interface SkillPoolArgs {
  readonly kv: ActorRef;
  /** The actor that provides workspaces, notifications, models and virtual actors to skills. */
  readonly effects?: ActorRef;
  /** The actor that receives the skills' log lines. */
  readonly lines?: ActorRef;
  /** The path of the operator's secrets file. */
  readonly secretsFile?: string;
  readonly limitedHosts?: readonly string[];
  /** The number of idle sandbox hosts kept ready on each thread. */
  readonly warmHosts: number;
  readonly sandbox?: SandboxSettings;
  readonly capacity: () => Capacity;
  /** Returns a tenant's relative share of the CPU time. Default: all tenants have the weight 1. */
  readonly weightOf?: (tenant: string) => number;
  /** Authorizes every execution and host call. Without a policy, everything is denied. */
  readonly policy?: SkillPolicy;
  /** Returns the generation of the current policy. */
  readonly policyGeneration?: () => number;
  /**
   * Checked before each call. Returns a failure if the skill must not be loaded now. Default: every
   * skill may run.
   */
  readonly refusal?: (skill: SkillPackage) => Failure | undefined;
  /** Called when a call has found no sandbox host. */
  readonly onSandboxUnavailable?: () => void;
  /** Checks the kill switch. Default: nothing is halted. */
  readonly halted?: HaltCheck;
}

/** The sandbox hosts of a node, apart from warm ones. Totals count from the start of the node. */
export interface HostsStatus {
  readonly resident: number;
  readonly starts: number;
  /** The number of hosts that were stopped because others needed their capacity. */
  readonly evictions: number;
  /** The memory that the hosts use. */
  readonly memoryBytes: number;
  /** The same, plus what their current calls may still allocate. */
  readonly reservedBytes: number;
  readonly budgetBytes: number;
  /** The number of calls that wait for a host or a CPU, and the longest of their waits so far. */
  readonly queuedCalls: number;
  readonly longestQueuedMs: number;
  /** The number of calls that have started, and the sum of their queue times. */
  readonly calls: number;
  readonly queuedMs: number;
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
  readonly refs: WeakMap<Slot, ActorRef>;
  readonly queued: CallQueues;
  /** The slots that need their host back. */
  readonly wanted: Set<Slot>;
  readonly totals: Record<'starts' | 'evictions' | 'calls' | 'queuedMs', number>;
  /** A timer is set to stop idle hosts. */
  isSweeping: boolean;
  /** A timer is set to check the queue again. */
  isCheckScheduled: boolean;
}
/** Added to a call's limits to allow for a busy machine, host startup, thread hops and queueing. */
export const GRACE_MS = 90_000;
/**
 * How often one call may be moved off a stopping actor, or wait for an actor that fails to start.
 */
export const MOVES_MAX = 5;

export const subjectOf = ({ manifest }: SkillPackage, tenant: string) => ({
  skill: manifest.name,
  version: manifest.version,
  tenant,
});

export function refuseAll(calls: readonly QueuedCall[], error: SkeinError): void {
  for (const { invocation, refuse } of calls) refuse(failedWith(error, invocation));
}

export const unavailable = (invocation: Invocation, reason: string): Execution =>
  failedExecution(failure('SANDBOX_UNAVAILABLE', { reason }), invocation, '');
