/** Decides what follows a failed attempt: a retry, a pause, a fallback value or failure of the call. */

import { isOnce } from '../../actors/index.ts';
import {
  type Json,
  type Retry,
  type SkeinError,
  type SkillPackage,
  skeinError,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { CALL_DEADLINE_PASSED } from '../../sandbox/index.ts';
import { backoffDelayMs } from '../../transport/index.ts';
import { type CallRecord, isLost } from '../history/run-record.ts';
import type { Attempt } from './attempt.ts';
import { type FailureRule, ruleFor } from './failure-rules.ts';
import type { RunParts } from './run-args.ts';
import type { RunBudget } from './run-budget.ts';

const ONCE: Retry = { attempts: 1 };
/** A lost thread, host or node is no fault of the skill: what may be repeated is simply done again. */
const FREE_RETRIES = 2;
/** Somebody was faster: each round of such a race has a winner, and the others read what that one has written. */
const CONFLICT_TRIES = 20;
/** Longer than that nobody waits for a service, whatever it says. */
const RETRY_AFTER_MS_MAX = 600_000;

/** A call that came to an end because its run had no more for it says so. */
export const ofBudget = (
  error: SkeinError,
  { short }: Pick<Attempt, 'short'>,
  budget: Pick<RunBudget, 'callLeftMs' | 'outOfTime'>,
): SkeinError => {
  if (error.code === 'SKILL_CPU_EXCEEDED' && short) return short.error;
  // The pool may see that the time is over before the run does.
  const isLate = error.message === CALL_DEADLINE_PASSED.message && budget.callLeftMs <= 1;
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

/** What a call has failed of, for whoever decides what comes next. */
export const whyFailedAt = (
  error: SkeinError,
  call: Attempt,
  budget: Pick<RunBudget, 'callLeftMs' | 'outOfTime'>,
  hasReachedOutside: boolean,
): SkeinError => unknownIfOnce(ofBudget(error, call, budget), call.skill, hasReachedOutside);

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
