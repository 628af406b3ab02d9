/** One attempt of a call: what is asked of the pool, and what its failure means for the next. */

import type { CallContract, Granted, OfAttempt, skillPoolActor } from '../../actors/index.ts';
import {
  ATTEMPT_MS,
  type Execution,
  executionOf,
  failedWith,
  hashOf,
  type Invocation,
  isOnce,
  reachesOut,
} from '../../actors/index.ts';
import {
  type Clock,
  type Json,
  NO_USAGE,
  type Result,
  type Retry,
  type SkeinError,
  type SkillPackage,
  type Step,
  skeinError,
  type TenantId,
  type TraceContext,
} from '../../contracts/index.ts';
import { type ActorRef, type ActorSystem, type RefOf, recordPause } from '../../kernel/index.ts';
import { isOwnOrder, NOBODY_WAITS } from '../../sandbox/index.ts';
import type { StoredValue } from '../../store/index.ts';
import { backoffDelayMs } from '../../transport/index.ts';
import type { RunEvent } from '../history/events.ts';
import type { RunLog } from '../history/run-log.ts';
import { type CallRecord, isLost } from '../history/run-record.ts';
import { traceOfAttempt } from '../history/run-trace.ts';
import { type FailureRule, ruleFor } from './failure-rules.ts';
import type { RunParts } from './run-args.ts';
import type { RunBudget } from './run-budget.ts';
import { readsFiles } from './step-items.ts';

/** A call as it is made. */
export interface Attempt {
  readonly runId: string;
  readonly tenant: TenantId;
  readonly step: Step;
  readonly skill: SkillPackage;
  readonly contract: CallContract;
  readonly call: number;
  readonly attempt: number;
  readonly input: Json;
  /** Once chosen it stays: what people approve is the same, byte for byte, when the call is made again. */
  readonly startWallMs: number;
  /** Of its run. */
  readonly trace: TraceContext | undefined;
  /** What its budget lets it have of processor time, when that is less than its contract, and what it then fails of. */
  readonly short?: { readonly cpuMs: number; readonly error: SkeinError };
}

/** Of an attempt, within its run. */
export const nameOf = ({ step, call }: Pick<Attempt, 'step' | 'call'>, attempt: number): string =>
  `${step.id}/${call}/${attempt}`;

const ONCE: Retry = { attempts: 1 };
/** A lost thread, host or node is no fault of the skill: what may be repeated is simply done again. */
const FREE_RETRIES = 2;
/** Somebody was faster: each round of such a race has a winner, and the others read what that one has written. */
const CONFLICT_TRIES = 20;
/** Longer than that nobody waits for a service, whatever it says. */
const RETRY_AFTER_MS_MAX = 600_000;

/** Of `Math.random` in a call: a replay draws the same. */
export const seedOf = (runId: string, { step, call, attempt }: OfAttempt): string =>
  `${runId}/${step}/${call}/${attempt}`;

export const invocationOf = (made: Attempt): Invocation => {
  const { runId, tenant, step, skill, contract, call, attempt, input, startWallMs } = made;
  const { cpuMs } = made.short ?? contract.resources;
  return {
    skill,
    tenant,
    input,
    ...contract,
    startWallMs,
    attempt,
    resources: { ...contract.resources, cpuMs },
    seed: seedOf(runId, { step: step.id, call, attempt }),
    task: `${runId}/${step.id}/${call}`,
    ...(step.place ? { place: step.place } : {}),
    ...(step.verify?.confidence ? { confidence: step.verify.confidence } : {}),
  };
};

/** Never rejects. `timeLeftMs`: of its run. */
export async function execute(
  { step, call, attempt, trace: run }: Attempt,
  invocation: Invocation,
  { system, pool }: { readonly system: ActorSystem; readonly pool: ActorRef },
  timeLeftMs: number,
): Promise<Execution> {
  const timeoutMs = Math.min(step.timeoutMs ?? ATTEMPT_MS, ATTEMPT_MS);
  const leftMs = Math.min(timeoutMs, timeLeftMs);
  const limited = leftMs < ATTEMPT_MS ? { ...invocation, timeLeftMs: leftMs } : invocation;
  const trace = traceOfAttempt(run, { step: step.id, call }, attempt);
  const options = { timeoutMs, ...(trace ? { trace } : {}) };
  const answer = await system.ask(pool as RefOf<typeof skillPoolActor>, 'invoke', limited, options);
  return executionOf(answer, invocation);
}

/** Shorter waits are no news: each call that changes something outside has one. */
const NEWS_MS = 50;

/** Whoever would go on with the run has to know of a call before it changes something outside. @returns why it may not be made */
export async function sharedFirst(
  { step, call, attempt, trace: run }: Attempt,
  log: RunLog,
  { wallMs }: Clock,
): Promise<SkeinError | undefined> {
  const sinceMs = wallMs();
  const lost = await log.shared();
  const trace = traceOfAttempt(run, { step: step.id, call }, attempt);
  if (wallMs() - sinceMs > NEWS_MS)
    recordPause(trace, 'until other nodes knew of the call', sinceMs, wallMs());
  return lost;
}

/** Who may have changed something outside is over when the cluster knows it too: otherwise another node might do it again. */
export async function sharedAtEnd(
  written: Promise<SkeinError | undefined>,
  { skills, log }: { readonly skills: ReadonlyMap<string, SkillPackage>; readonly log: RunLog },
): Promise<SkeinError | undefined> {
  const hasReachedOut = [...skills.values()].some(reachesOut);
  return (await written) ?? (hasReachedOut ? log.shared() : undefined);
}

/** An attempt that was under way when an earlier life of its run ended. */
export function cutOff(made: Attempt): Execution {
  const reason = 'the run was cut off while it made the call';
  return failedWith(skeinError('THREAD_LOST', { thread: 'main', reason }), invocationOf(made));
}

/** The node of the call halted itself, and lets it run again when it can: nobody wanted it to end. */
export const isOwnHalt = ({ code, details }: SkeinError): boolean =>
  code === 'HALTED' && isOwnOrder(String((details as { readonly order?: unknown }).order));

/** A call that came to an end because its run had no more for it says so. */
export const ofBudget = (
  error: SkeinError,
  { short }: Pick<Attempt, 'short'>,
  budget: Pick<RunBudget, 'callLeftMs' | 'outOfTime'>,
): SkeinError => {
  if (error.code === 'SKILL_CPU_EXCEEDED' && short) return short.error;
  // The pool may see that the time is over before the run does.
  const isLate = error.message === NOBODY_WAITS.message && budget.callLeftMs <= 1;
  return isLate ? budget.outOfTime() : error;
};

/** Whoever was reached may have done what it was asked for, and nobody heard. */
const UNANSWERED: ReadonlySet<string> = new Set([
  'SANDBOX_DIED',
  'THREAD_LOST',
  'EGRESS_TIMEOUT',
  'EGRESS_FAILED',
  'SKILL_WALL_EXCEEDED',
  'HALTED',
  'ACTOR_RESTARTED',
]);

/** It says nothing of what was done before, or behind it. https://www.rfc-editor.org/rfc/rfc9110#section-15.6 */
const isFaultOfServer = ({ code, details }: SkeinError): boolean =>
  ['HTTP_STATUS', 'SKILL_THREW'].includes(code) &&
  [500, 502, 504].includes((details as { readonly status?: number }).status ?? 0);

/** For the record. */
export const packageOf = ({ manifest: { name, version }, peer }: SkillPackage) =>
  peer === undefined ? { skill: name, version } : { skill: `${peer}:${name}` };

/** Whether calls of it say so before they reach outside. Of a plain module nobody sees when it does. */
const announces = (skill: SkillPackage): boolean =>
  isOnce(skill) && skill.manifest.sandbox !== false;

/** `granted`: what its budget lets it have. */
export function nextAttempt<A extends Attempt>(
  { short: _, ...before }: A,
  granted: Result<Granted>,
  nowMs: number,
) {
  const { cpuMs = 0, short: why } = granted.ok ? granted.value : {};
  const short = why ? { short: { cpuMs, error: why } } : {};
  return { ...before, ...short, attempt: before.attempt + 1, startWallMs: Math.floor(nowMs) };
}

const placeOf = ({ step, call, attempt }: Attempt) => ({ step: step.id, call, attempt });

/** What a call has failed of, for whoever decides what comes next. */
export const whyFailedAt = (
  error: SkeinError,
  call: Attempt,
  budget: Pick<RunBudget, 'callLeftMs' | 'outOfTime'>,
  hasReachedOutside: boolean,
): SkeinError => unknownIfOnce(ofBudget(error, call, budget), call.skill, hasReachedOutside);

/** What is written down before it is made. */
export const startOf = (made: Attempt, { short: _, ...budget }: Granted = {}): RunEvent => ({
  type: 'attempt.started',
  ...placeOf(made),
  startWallMs: made.startWallMs,
  ...(announces(made.skill) ? { announces: true } : {}),
  ...(made.skill.peer === undefined ? {} : { peer: made.skill.peer, budget }),
  ...(readsFiles(made.step) ? { inputHash: hashOf(made.input) } : {}),
});

interface Given {
  readonly step: Step;
  readonly call: number;
  readonly skill: string;
  readonly hasFailed?: true;
}

/** A call has a value that its skill has not given: one that it waited for, of a rule, or what is told of its failure. */
export const given = (
  { step, call, skill, hasFailed }: Given,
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

/** Whom it tells before it reaches outside. */
export const reachOf = (made: Attempt, run: ActorRef): Pick<Invocation, 'reach'> =>
  announces(made.skill) ? { reach: { run, ...placeOf(made) } } : {};

/** What may be done once only is not to be retried by people either, until they know. */
export function unknownIfOnce(
  error: SkeinError,
  skill: SkillPackage,
  hasReachedOutside: boolean,
): SkeinError {
  const isHarmless = !hasReachedOutside && skill.manifest.sandbox !== false;
  const isUnanswered = UNANSWERED.has(error.code) || isFaultOfServer(error);
  if (!isUnanswered || !isOnce(skill) || isHarmless) return error;
  // No thread has to be lost where a person cancels a run.
  const { reason } = error.details as { readonly reason?: string };
  const why = (error.code === 'THREAD_LOST' && reason) || error.message;
  return skeinError('EFFECT_UNKNOWN', { skill: skill.manifest.name, reason: why });
}

/** What becomes of a call that has failed. */
export interface Next {
  /** Null: it is not tried again. */
  readonly retryInMs: number | null;
  /** Of the operator, that has decided. */
  readonly rule?: string;
  /** What lets the run stand still until a person decides. */
  readonly pausedBy?: string;
  /** It counts as the output. */
  readonly instead?: Json;
}

/** By the error, the plan, and what the operator says of such failures. */
export function whatNext(
  call: Pick<Attempt, 'step' | 'skill' | 'attempt'>,
  error: SkeinError,
  before: Partial<CallRecord>,
  {
    system,
    args: { failureRules = () => [] },
    budget,
  }: {
    readonly system: ActorSystem;
    readonly args: Pick<RunParts, 'failureRules'>;
    readonly budget: Pick<RunBudget, 'isAsked'>;
  },
): Next {
  const { skill } = call;
  if (error.code === 'BUDGET_EXCEEDED' && budget.isAsked && !isOnce(skill))
    return { retryInMs: 0, pausedBy: 'its budget' };
  const found = ruleFor(failureRules(), error, skill.manifest.name);
  const retryInMs = retryDelayMs(call, error, before, system, found);
  if (!found) return { retryInMs };
  const { id: rule, ask, value } = found;
  if (retryInMs !== null) return { retryInMs, rule };
  // What may have been done, and may be done once only, is not done again by whoever lets the run go on.
  if (ask && !isOnce(skill) && !(skill.peer && error.code === 'EFFECT_UNKNOWN'))
    return { retryInMs: 0, rule, pausedBy: `rule ${rule}` };
  return value === undefined ? { retryInMs, rule } : { retryInMs, rule, instead: value as Json };
}

/** How long to wait before the call is tried again; null: it is not. */
export function retryDelayMs(
  { step, skill, attempt }: Pick<Attempt, 'step' | 'skill' | 'attempt'>,
  error: SkeinError,
  { lost = 0, excused = 0 }: Partial<CallRecord>,
  { random }: ActorSystem,
  rule?: FailureRule,
): number | null {
  // It was tried there as often as it may be: only the peer knows whether it may be done again.
  if (skill.peer) return null;
  const wanted = rule?.retry ?? step.retry ?? ONCE;
  const { attempts, minMs = 100, maxMs = 5_000, jitterRatio = 0.2 } = wanted;
  const isRetryable = error.retryable || rule?.retry !== undefined;
  // One that was lost before it reached outside is no other than any.
  if (isOnce(skill) && !isLost(error)) return null;
  const isFree = isLost(error) && lost < FREE_RETRIES;
  const tries = error.code === 'KEY_CHANGED' ? Math.max(attempts, CONFLICT_TRIES) : attempts;
  if (!isFree && !(isRetryable && attempt - excused - lost < tries)) return null;
  const between = { minMs, maxMs: Math.max(minMs, maxMs), jitterRatio };
  const { retryAfterMs = 0 } = error.details as { readonly retryAfterMs?: number };
  const delayMs = backoffDelayMs(between, attempt - excused, random);
  return Math.round(Math.max(delayMs, Math.min(retryAfterMs, RETRY_AFTER_MS_MAX)));
}
