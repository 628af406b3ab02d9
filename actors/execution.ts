/** One execution of a skill: what is asked of a skill actor and what comes back. Plain data: it crosses threads. */

import { hash } from 'node:crypto';
import {
  type CapabilityGrants,
  canonicalJson,
  type Failure,
  type Json,
  NO_USAGE,
  type ResourceContract,
  type Result,
  type SandboxExit,
  type SkeinError,
  type SkillPackage,
  type StepPlace,
  type TenantId,
  type Usage,
} from '../contracts/index.ts';
import type { ActorRef, AskResult } from '../kernel/index.ts';
import type { EffectTape, RunEntry, TapedEffect, Withheld } from '../sandbox/index.ts';
import type { OfAttempt } from './run-protocol.ts';

export interface ExecutionRequest {
  readonly input: Json;
  /** Default: the skill's default export. */
  readonly entry?: RunEntry;
  /** Both from the call's contract: what the sandbox enforces. */
  readonly grants: CapabilityGrants;
  readonly withheld?: Withheld;
  readonly resources: ResourceContract;
  readonly seed: string;
  readonly startWallMs: number;
  readonly attempt: number;
  /** How long the answer is waited for. What still runs then is ended: nobody would hear of what it did. */
  readonly timeLeftMs?: number;
  /** The key-value store to use, when it is not that of the node that runs it. */
  readonly kv?: ActorRef;
  /** Names the call through all its attempts, wherever they run: what services are told so that they do a thing once. */
  readonly task?: string;
  /** Of the node's policy, when the call was given to a thread. */
  readonly policyGeneration?: number;
  /** Where host calls that cost something ask whether they may. Default: nobody counts. */
  readonly purse?: { readonly run: ActorRef; readonly call: string };
  /** Told before the call asks for anything outside, of a skill that may do it once only. */
  readonly reach?: { readonly run: ActorRef } & OfAttempt;
  /** Answers host calls from the tape: a re-execution. */
  readonly tape?: EffectTape;
  /** As of a `RunRequest`. */
  readonly isAudit?: true;
}

/** One call that is to be made. */
export interface Invocation extends ExecutionRequest {
  readonly skill: SkillPackage;
  readonly tenant: TenantId;
  /** Threads that should not run it, when another can: replicas belong on different ones. */
  readonly avoidThreads?: readonly string[];
  /** Which replica of a verified step it is, from 0. */
  readonly replica?: number;
  /** The chance that a wrong answer of another node has to be caught with. */
  readonly confidence?: number;
  /** Which nodes may run it; default: this one, while it can. */
  readonly place?: StepPlace;
}

/** One call that was made: what it gave, cost, and was told from outside. */
export interface Execution {
  readonly result: Result<Json>;
  readonly usage: Usage;
  readonly tape: EffectTape;
  readonly outputHash?: string;
  readonly limitTouched: boolean;
  readonly thread: string;
  /** Another node did it, and this one, which did it again, came to the same. */
  readonly isAudited?: true;
  /** Nodes of other operators that did it again, and signed the same. */
  readonly verifiedBy?: readonly string[];
  /** Another cluster did it. */
  readonly peer?: PeerAnswered;
  readonly exit?: SandboxExit;
}

/** An execution that never was. */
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

/** One that came to no thread. */
export const failedWith = (
  error: SkeinError,
  invocation: Pick<Invocation, 'seed' | 'startWallMs'>,
): Execution => failedExecution({ ok: false, error }, invocation, '');

/** An ask that brought no answer is a failed execution with the ask's own error. */
export const executionOf = (
  answer: AskResult<Execution>,
  invocation: Invocation,
  thread = '',
): Execution =>
  answer.kind === 'answered'
    ? answer.value
    : failedExecution({ ok: false, error: answer.error }, invocation, thread);

/** A peer has signed that its `run`, on its `node`, made the output of the input by the plan with that hash. */
export type PeerAnswered = Readonly<
  Record<'name' | 'key' | 'run' | 'node' | 'plan' | 'signature', string>
>;

/** For one attempt, whatever its step says. */
export const ATTEMPT_MS = 600_000;

/** SHA-256, hex, of a value as canonical JSON. */
export const hashOf = (value: unknown): string => hash('sha256', canonicalJson(value));

/** What it told the skill may be anywhere in what came after. */
export const revealsSecret = ({ name, answer }: TapedEffect): boolean =>
  name === 'secret.get' && answer?.ok === true;
