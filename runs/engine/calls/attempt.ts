/** One attempt of a call: the request sent to the skill pool, and the events that record it. */

import type { CallContract, Granted, OfAttempt, skillPoolActor } from '../../../actors/index.ts';
import {
  attemptMsOf,
  checksOf,
  type Execution,
  executionOf,
  failedWith,
  hashOf,
  type Invocation,
  isOnce,
} from '../../../actors/index.ts';
import type { RunId } from '../../../contracts/index.ts';
import {
  type Clock,
  type FetchTerms,
  type Json,
  NO_USAGE,
  type Result,
  type SkeinError,
  type SkillPackage,
  type Step,
  skeinError,
  type TenantId,
  type TraceContext,
} from '../../../contracts/index.ts';
import { type ActorRef, type ActorSystem, type RefOf, recordPause } from '../../../kernel/index.ts';
import {
  type Clearance,
  type HeldExecution,
  isOwnOrder,
  revealsSecret,
} from '../../../sandbox/index.ts';
import type { StoredValue } from '../../../store/index.ts';
import type { RunEvent } from '../../history/events.ts';
import type { RunLog } from '../../history/run-log.ts';
import { traceOfAttempt } from '../../history/run-trace.ts';
import { readsFiles } from '../plans/step-items.ts';
import { taskOf } from './call-identity.ts';
import type { CallStep } from './workflow-call-options.ts';

/** Everything needed to make one attempt of a call. */
export interface Attempt {
  readonly runId: string;
  readonly tenant: TenantId;
  /** See `RunStarted.seed`. */
  readonly seed?: RunId | undefined;
  readonly step: CallStep;
  readonly skill: SkillPackage;
  readonly contract: CallContract;
  readonly call: number;
  readonly attempt: number;
  readonly input: Json;
  /**
   * Fixed for the attempt, so that a call that is re-executed after approval makes exactly the
   * request that was approved.
   */
  readonly startWallMs: number;
  /** The trace context of the run. */
  readonly trace: TraceContext | undefined;
  /**
   * Set if the budget allows less CPU time than the contract: the reduced limit, and the error to
   * report if the call exceeds it.
   */
  readonly short?: { readonly cpuMs: number; readonly error: SkeinError };
  /** What the attempt had done before it was held for approval or cut off. */
  readonly resumes?: HeldExecution | undefined;
  /** See `RunRequest.sortsKeys`. */
  readonly sortsKeys?: true;
  /** The workflow whose host call this is. `skill` then only describes the call: its name and its side effects. */
  readonly executes?: SkillPackage;
  readonly fetch?: FetchTerms;
  /** Returns whether the call was aborted before it could reach the pool. */
  readonly isAborted?: () => boolean;
  /** The call has only one effect, which an approval precedes, so it can always wait for one. */
  readonly isSingleEffect?: true;
  /** An attempt that ended by throwing may be retried, although one that was cut off may not. */
  readonly retriesThrown?: true;
  /** The call executes a function of an application. */
  readonly isTool?: true;
  /** The policy has permitted this attempt before its start was written. */
  readonly clearance?: Clearance | undefined;
}

/** Returns the name of an attempt, which is unique within its run. */
export const nameOf = ({ step, call }: Pick<Attempt, 'step' | 'call'>, attempt: number): string =>
  `${step.id}/${call}/${attempt}`;

/** Returns the seed for `Math.random` in an attempt, so that a replay draws the same numbers. */
export const seedOf = (runId: string, { step, call, attempt }: OfAttempt): string =>
  `${runId}/${step}/${call}/${attempt}`;

export const invocationOf = (made: Attempt): Invocation => {
  const { runId, tenant, step, skill, contract, call, attempt, input, startWallMs } = made;
  const { cpuMs } = made.short ?? contract.resources;
  return {
    skill: made.executes ?? skill,
    ...(made.executes && { isDirect: true, fetch: made.fetch }),
    tenant,
    input,
    ...contract,
    startWallMs,
    attempt,
    resources: { ...contract.resources, cpuMs },
    seed: seedOf(made.seed ?? runId, { step: step.id, call, attempt }),
    task: taskOf(made, step.id, call),
    ...(skill.manifest.reuseContext && !step.verify ? { mayReuseContext: true } : {}),
    ...(made.sortsKeys && { sortsKeys: true }),
    ...(step.place ? { place: step.place } : {}),
    ...checksOf(step),
  };
};

/** Sends an attempt to the skill pool. Never rejects. `timeLeftMs` is the run's remaining time. */
export async function execute(
  { step, call, attempt, trace: run, isAborted }: Attempt,
  invocation: Invocation,
  { system, pool }: { readonly system: ActorSystem; readonly pool: ActorRef },
  timeLeftMs: number,
): Promise<Execution> {
  if (isAborted?.())
    return failedWith(skeinError('RUN_CANCELLED', { reason: 'the call was aborted' }), invocation);
  const attemptMs = attemptMsOf(invocation);
  const timeoutMs = Math.min(step.timeoutMs ?? attemptMs, attemptMs);
  const leftMs = Math.min(timeoutMs, timeLeftMs);
  const limited = leftMs < attemptMs ? { ...invocation, timeLeftMs: leftMs } : invocation;
  const trace = traceOfAttempt(run, { step: step.id, call }, attempt);
  const options = { timeoutMs, ...(trace ? { trace } : {}) };
  const answer = await system.ask(pool as RefOf<typeof skillPoolActor>, 'invoke', limited, options);
  return executionOf(answer, invocation);
}

/**
 * Shorter replication waits are left out of traces, because every call with side effects has one.
 */
const TRACED_WAIT_MS = 50;

/** Waits until the start of an attempt is durable. A long wait, such as for an unreachable cluster, shows in the trace. */
export async function durableBeforeEffect(
  { step, call, attempt, trace: run }: Attempt,
  written: Promise<SkeinError | undefined>,
  { wallMs }: Clock,
): Promise<SkeinError | undefined> {
  const sinceMs = wallMs();
  const error = await written;
  if (wallMs() - sinceMs > TRACED_WAIT_MS) {
    const trace = traceOfAttempt(run, { step: step.id, call }, attempt);
    recordPause(trace, 'until the start of the call was durable', sinceMs, wallMs());
  }
  return error;
}

const INTERRUPTION = skeinError('THREAD_LOST', {
  thread: 'main',
  reason: 'the run was interrupted during the call',
});

/** Returns whether a call was cut off because its node stopped or its run moved. */
export const isInterruption = ({ message }: SkeinError): boolean =>
  message === INTERRUPTION.message;

/** Returns the failure of an attempt that was in flight when the run was interrupted. */
export function interruptedExecution(made: Attempt): Execution {
  return failedWith(INTERRUPTION, invocationOf(made));
}

/**
 * Returns whether the node halted itself. Such a call resumes when the node recovers, because no
 * operator asked for it to stop.
 */
export const isOwnHalt = ({ code, details }: SkeinError): boolean =>
  code === 'HALTED' && isOwnOrder(String((details as { readonly order?: unknown }).order));

/** Returns the skill's name and version as events record them. */
export const packageOf = ({ manifest: { name, version }, peer }: SkillPackage) =>
  peer === undefined ? { skill: name, version } : { skill: `${peer}:${name}` };

/**
 * Returns whether the skill's calls notify the run before their first side effect. The side effects
 * of an unsandboxed skill cannot be observed.
 */
const announces = (skill: SkillPackage): boolean =>
  isOnce(skill) && skill.manifest.sandbox !== false;

/** Returns the next attempt of a call, limited to what the budget has `granted`. */
export function nextAttempt<A extends Attempt>(
  { short: _, resumes: __, ...before }: A,
  granted: Result<Granted>,
  nowMs: number,
) {
  const { cpuMs = 0, short: why } = granted.ok ? granted.value : {};
  const short = why ? { short: { cpuMs, error: why } } : {};
  return { ...before, ...short, attempt: before.attempt + 1, startWallMs: Math.floor(nowMs) };
}

export const placeOf = ({ step, call, attempt }: Attempt) => ({ step: step.id, call, attempt });

/** Returns the event that is recorded before an attempt is made. */
export const attemptStarted = (made: Attempt, { short: _, ...budget }: Granted = {}): RunEvent => ({
  type: 'attempt.started',
  ...placeOf(made),
  startWallMs: made.startWallMs,
  ...(announces(made.skill) ? { announces: true } : {}),
  ...(made.skill.peer === undefined ? {} : { peer: made.skill.peer, budget }),
  ...(readsFiles(made.step) ? { inputHash: hashOf(made.input) } : {}),
});

interface SuppliedFor {
  readonly step: Step;
  readonly call: number;
  readonly skill: string;
  readonly hasFailed?: true;
}

/**
 * Returns the event for an output that did not come from the skill: the result of a wait, the
 * fallback value of a failure rule, or a tool's failure report.
 */
export const suppliedOutput = (
  { step, call, skill, hasFailed }: SuppliedFor,
  attempt: number | undefined,
  output: StoredValue,
): Extract<RunEvent, { readonly type: 'attempt.succeeded' }> => ({
  type: 'attempt.succeeded',
  step: step.id,
  call,
  attempt: attempt || 1,
  skill,
  thread: '',
  outputHash: '',
  usage: NO_USAGE,
  output,
  ...(hasFailed ? { hasFailed } : {}),
});

/** Returns the run to notify before the attempt's first side effect, if the skill needs that. */
export const reachOf = (made: Attempt, run: ActorRef): Pick<Invocation, 'reach'> =>
  announces(made.skill) ? { reach: { run, ...placeOf(made) } } : {};

/** Returns the details of an execution that `attempt.succeeded` records. */
export const executionDetails = ({
  thread,
  outputHash = '',
  usage,
  isAudited,
  verifiedBy,
  peer,
}: Execution) => ({
  thread,
  outputHash,
  usage,
  ...(isAudited ? { isAudited } : {}),
  ...(verifiedBy ? { verifiedBy } : {}),
  ...(peer ? { peer } : {}),
});

/** The effect log of a successful call is not stored if it is longer than this. */
const EFFECT_LOG_LENGTH_MAX = 1_048_576;

/** What is stored for the verification of a call, besides its output. */
export interface VerificationFacts extends Pick<Execution, 'tape' | 'limitTouched' | 'thread'> {
  /** The call read a secret, so `tape` lacks its host calls. */
  readonly isWithheld?: true;
}

/**
 * Stores what is needed, besides the output, to re-execute a call and compare the results, for
 * verification now or for a replay later. The effect log of a call that read a secret is left out.
 */
export function storeReplayData(
  { result, tape, limitTouched, thread }: Execution,
  { verify }: Step,
  log: RunLog,
): { readonly facts?: StoredValue; readonly tape?: StoredValue } {
  const store = (value: unknown): StoredValue => log.store(value as Json);
  const isWithheld = tape.effects.some(revealsSecret);
  const effects = isWithheld ? [] : tape.effects;
  if (verify?.replicas && result.ok) {
    const facts = { tape: { ...tape, effects }, limitTouched, thread };
    return { facts: store({ ...facts, ...(isWithheld && { isWithheld }) }) };
  }
  if (effects.length === 0) return {};
  const isShort = !result.ok || JSON.stringify(effects).length <= EFFECT_LOG_LENGTH_MAX;
  return isShort ? { tape: store(effects) } : {};
}
