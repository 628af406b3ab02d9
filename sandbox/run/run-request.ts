/** The request and report types for one run in a sandbox. */
import {
  type CapabilityGrants,
  type CorrelationId,
  type FetchTerms,
  type Json,
  type ResourceContract,
  type Result,
  type SandboxExit,
  type SkeinError,
  type SkillPackage,
  skeinError,
  type TenantId,
  type TraceHeaders,
  type Usage,
} from '../../contracts/index.ts';
import type { HostEffects } from '../capabilities/dispatch.ts';
import type { PartSink } from '../capabilities/live-response.ts';
import type { CallGuards } from '../guards/guard-link.ts';
import type { RunPolicy } from '../policy/policy-context.ts';
import type { HeldExecution } from './call-hold.ts';
import type { CheckpointSink } from './checkpoints.ts';
import type { EffectTape } from './effect-log.ts';
import type { RunEntry } from './schema-rules.ts';

/** A host call that the node has started to serve. */
export interface HostCallBegun {
  /** The call's position in the run, starting at 1. */
  readonly seq: number;
  readonly name: string;
  readonly startWallMs: number;
  /** The call's target, sanitized for display. */
  readonly detail: string;
}

/** One host call that the node served, for traces and the audit log. */
export interface HostCallEvent extends HostCallBegun {
  readonly endWallMs: number;
  readonly ok: boolean;
  readonly error?: SkeinError;
  /**
   * The call's target and any error code, sanitized for display: `https://api.example.com/
   * EGRESS_REFUSED`.
   */
  readonly detail: string;
  /** Attributes for the call's span. */
  readonly attributes: Readonly<Record<string, string | number | boolean | readonly string[]>>;
}

/** Maps a capability to a sentence that explains who withholds it. */
export type Withheld = Readonly<Record<string, string>>;

/** The skill to run, its limits, and the backends for its host calls. */
export interface RunRequest {
  readonly skill: SkillPackage;
  /** Must be the tenant that leased the host. */
  readonly tenant: TenantId;
  readonly input: Json;
  /** Defaults to the skill's default export. */
  readonly entry?: RunEntry;
  readonly resources: ResourceContract;
  /** The effective grants; see `effectiveGrants`. */
  readonly grants: CapabilityGrants;
  readonly withheld?: Withheld;
  /** The input may exceed `inputBytes` by this much, because it may hold an HTTP response. */
  readonly responseBytes?: number;
  /** Set if the run performs the `fetch` of a workflow. */
  readonly fetch?: FetchTerms | undefined;
  /**
   * Decides on the run and each of its calls, within the grants. Without a policy, everything is
   * denied.
   */
  readonly policy?: RunPolicy;
  /** The guards of the calls that reach a model. */
  readonly guarding?: CallGuards | undefined;
  /** Seeds the guest's `Math.random`. The seed in `tape` takes precedence. */
  readonly seed: string;
  /**
   * The start of the guest's clock, in milliseconds since the Unix epoch. The start time in `tape`
   * takes precedence.
   */
  readonly startWallMs: number;
  readonly correlationId: CorrelationId;
  readonly attempt: number;
  /** How long the caller waits for the report. By default there is no deadline. */
  readonly timeLeftMs?: number;
  /** Identifies the call across attempts. Idempotency keys of host calls are derived from it. */
  readonly task?: string;
  /** Another node waits for the call, so it continues when this node abandons the calls of its run. */
  readonly isDelegated?: true;
  /**
   * An effect log that answers host calls instead of `effects`. A replay has no side effects and
   * writes no log lines.
   */
  readonly tape?: EffectTape;
  /** The skill gets its input and answers with sorted keys; see `Behaviour`. `tape` takes precedence. */
  readonly sortsKeys?: true;
  /** Resumes a run that was held for approval or cut off: these host calls are answered, and not performed again. */
  readonly resumes?: HeldExecution;
  /**
   * Marks a spot check of a call that succeeded under another node's policy. The effect log must
   * hold every awaited answer, and grants alone decide on logging.
   */
  readonly isAudit?: true;
  /**
   * Allows a skill with `reuseContext` to run in the context of an earlier call. A call whose result
   * is compared with a replay must not set it, because replays always get a fresh context.
   */
  readonly mayReuseContext?: true;
  /** Hosts are scarce, so a resident turn must not keep its host while it waits. */
  readonly yieldsHost?: boolean;
  /** In a shared host, the ID of the compartment for this run, and then those of the others that the host keeps. */
  readonly compartments?: readonly number[] | undefined;
  readonly effects: HostEffects;
  /** Answers the storage reads of an actor's turn. Without it they are denied. */
  readonly readStorage?: ((requests: Json) => Promise<Result<Json>>) | undefined;
  /** Awaited before the first host call is served. If it fails, every call fails the same way. */
  readonly beforeCalls?: () => Promise<Result<null>>;
  /** Receives each item that the skill emits, once, with the length of its JSON. */
  readonly onItem?: ((item: Json, length: number) => void) | undefined;
  /** Receives the response to the `fetch` of a workflow while it arrives. */
  readonly onPart?: PartSink | undefined;
  /** Receives the effect log while the skill executes. */
  readonly checkpoints?: CheckpointSink | undefined;
  readonly onHostCallBegun?: (call: HostCallBegun) => void;
  /** Returns the headers for the outbound requests of a host call that has begun. */
  readonly traceHeaders?: (seq: number) => TraceHeaders | undefined;
  readonly onHostCall?: (event: HostCallEvent) => void;
  /**
   * Called when the run gets a host, with the Unix time in milliseconds since which it was
   * runnable.
   */
  readonly onHostWaited?: (sinceMs: number) => void;
  /** Called when the run's host was killed and the run resumes in another. */
  readonly onHostLost?: () => void;
}

/** A batch of activations that an unassigned host executes. It must contain nothing of any tenant. */
export type WarmUp = Pick<
  RunRequest,
  'skill' | 'entry' | 'input' | 'resources' | 'seed' | 'startWallMs'
>;

/** The error for a call that outlasts the deadline of its step or run. */
export const CALL_DEADLINE_PASSED = skeinError('RUN_CANCELLED', {
  reason: 'the call exceeded the deadline set by its run',
});

/** The error for a call whose run has already finished. */
export const RUN_FINISHED = skeinError('RUN_CANCELLED', { reason: 'the run has finished' });

/** The result, resource usage and effect log of a run in a sandbox. */
export interface RunReport {
  readonly result: Result<Json>;
  readonly usage: Usage;
  readonly tape: EffectTape;
  /** The hex SHA-256 hash of the output's canonical bytes (RFC 8785). Set on success, except for a batch of turns. */
  readonly outputHash?: string;
  /**
   * Whether a limit was hit, even if the skill caught the error. The output may then depend on the
   * limit and must not be verified by hash.
   */
  readonly limitTouched: boolean;
  /** Set if this run ended its host process. The caller must lease another. */
  readonly exit?: SandboxExit;
}
