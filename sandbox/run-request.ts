/** What a caller gives for one run in a sandbox, and what it gets back. */
import {
  type CapabilityGrants,
  type CorrelationId,
  type Json,
  type ResourceContract,
  type Result,
  type SandboxExit,
  type SkillPackage,
  skeinError,
  type TenantId,
  type Usage,
} from '../contracts/index.ts';
import type { HostEffects } from './capability.ts';
import type { EffectTape } from './effect-tape.ts';
import type { RunPolicy } from './policy/gate.ts';
import type { RunEntry } from './run-rules.ts';

/** A host call that the node has begun to serve. */
export interface HostCallBegun {
  /** Of the run, from 1. */
  readonly seq: number;
  readonly name: string;
  readonly startWallMs: number;
  /** What is asked for. Printable. */
  readonly detail: string;
}

/** One host call that the node served, for traces and the audit log. */
export interface HostCallEvent extends HostCallBegun {
  readonly endWallMs: number;
  readonly ok: boolean;
  /** What was asked for and, after a failure, its code: `https://api.example.com/ EGRESS_REFUSED`. Printable. */
  readonly detail: string;
  /** For its span. */
  readonly attributes: Readonly<Record<string, string | number | boolean | readonly string[]>>;
}

/** By capability: who does not grant it, in a sentence. */
export type Withheld = Readonly<Record<string, string>>;

/** What is run, within which limits, and what stands behind its host calls. */
export interface RunRequest {
  readonly skill: SkillPackage;
  /** Must be the tenant that leased the host. */
  readonly tenant: TenantId;
  readonly input: Json;
  /** Default: the skill's default export. */
  readonly entry?: RunEntry;
  readonly resources: ResourceContract;
  /** The effective grants; see `effectiveGrants`. */
  readonly grants: CapabilityGrants;
  readonly withheld?: Withheld;
  /** Decides about the run and each of its calls, within the grants. Without one everything is denied. */
  readonly policy?: RunPolicy;
  /** Seeds `Math.random` inside. A tape's own seed goes before it. */
  readonly seed: string;
  /** Where the clock inside starts, Unix epoch. A tape's own start goes before it. */
  readonly startWallMs: number;
  readonly correlationId: CorrelationId;
  readonly attempt: number;
  /** How long its report is waited for; default: as long as it takes. */
  readonly timeLeftMs?: number;
  /** Names the call through all its attempts; host calls that change something tell it to whom they change it. */
  readonly task?: string;
  /** Answers the host calls instead of `effects`: a replay touches nothing and writes no log line. */
  readonly tape?: EffectTape;
  /** The tape is of a call that gave a value under another node's policy: it has every answer that is waited for, and grants alone say whether it may log. */
  readonly isAudit?: true;
  readonly effects: HostEffects;
  /** Settles before the first host call is served; a failure is the answer of all. */
  readonly beforeCalls?: () => Promise<Result<null>>;
  readonly onHostCallBegun?: (call: HostCallBegun) => void;
  readonly onHostCall?: (event: HostCallEvent) => void;
  /** It could have gone on since then, Unix epoch, and has only now a host. */
  readonly onHostWaited?: (sinceMs: number) => void;
  /** Its host was killed; it goes on in another. */
  readonly onHostLost?: () => void;
}

/** Of a call that is ended because its step, or its run, has ended before it. */
export const NOBODY_WAITS = skeinError('RUN_CANCELLED', {
  reason: 'the time that its run gave it is over',
});

/** Of a call whose run has ended before it. */
export const RUN_IS_OVER = skeinError('RUN_CANCELLED', { reason: 'the run is over' });

/** What a run in a sandbox gave and cost, and its tape. */
export interface RunReport {
  readonly result: Result<Json>;
  readonly usage: Usage;
  readonly tape: EffectTape;
  /** SHA-256, hex, over the canonical bytes (RFC 8785) of the output; set when the result is ok. */
  readonly outputHash?: string;
  /** A limit was met, even if the skill caught the error: the output may depend on it, so it must not be verified by hash. */
  readonly limitTouched: boolean;
  /** Set when the host process is gone because of this run. Lease another. */
  readonly exit?: SandboxExit;
}
