/** Decides what follows a failed attempt: a retry, a pause, a fallback value or failure of the call. */

import { isHandover, isOnce } from '../../../actors/index.ts';
import {
  isOutage,
  type Json,
  LIMITS,
  type Random,
  type Retry,
  type SkeinError,
  type SkillPackage,
  type Step,
  skeinError,
} from '../../../contracts/index.ts';
import type { ActorSystem } from '../../../kernel/index.ts';
import { CALL_DEADLINE_PASSED } from '../../../sandbox/index.ts';
import { backoffDelayMs } from '../../../transport/index.ts';
import { type CallRecord, isLost } from '../../history/run-record.ts';
import { RETRY_AFTER_MS_MAX } from '../../limits/call-limiter.ts';
import type { RunParts } from '../run/run-args.ts';
import type { RunBudget } from '../run/run-budget.ts';
import { type Attempt, isInterruption } from './attempt.ts';
import { type FailureRule, ruleFor } from './failure-rules.ts';

const ONCE: Retry = { attempts: 1 };
/**
 * The loss of a thread, host or node is not the skill's failure, so a repeatable call gets this
 * many extra retries.
 */
export const FREE_RETRIES = 2;
/**
 * The attempts allowed after write conflicts. Every round of a race has a winner, and the losers
 * reread its write.
 */
const CONFLICT_TRIES = 20;

/** Retries without a limit must not become a busy loop. */
const LATE_DELAY_MS_MIN = 10;

/** Reports a budget error if the call hit a limit that the run's budget had lowered. */
export const attributeToBudget = (
  error: SkeinError,
  { short }: Pick<Attempt, 'short'>,
  budget: Pick<RunBudget, 'callLeftMs' | 'outOfTime'>,
): SkeinError => {
  if (error.code === 'SKILL_CPU_EXCEEDED' && short) return short.error;
  // The pool may notice the deadline before the run does.
  const isLate = error.message === CALL_DEADLINE_PASSED.message && budget.callLeftMs <= 1;
  return isLate ? budget.outOfTime() : error;
};

/**
 * After these errors, an external system may have performed the request without its response
 * arriving.
 */
const UNANSWERED: ReadonlySet<string> = new Set([
  'SANDBOX_DIED',
  'THREAD_LOST',
  'EGRESS_TIMEOUT',
  'EGRESS_FAILED',
  'SKILL_WALL_EXCEEDED',
  'HALTED',
  'ACTOR_RESTARTED',
  'TOOL_TIMEOUT',
]);

/**
 * These statuses do not tell whether the request was processed.
 * https://www.rfc-editor.org/rfc/rfc9110#section-15.6
 */
const isAmbiguousServerError = ({ code, details }: SkeinError): boolean =>
  ['HTTP_STATUS', 'SKILL_THREW'].includes(code) &&
  [500, 502, 504].includes((details as { readonly status?: number }).status ?? 0);

/** Returns the error on which the retry decision for a failed attempt is based. */
export const classifyFailure = (
  error: SkeinError,
  call: Attempt,
  budget: Pick<RunBudget, 'callLeftMs' | 'outOfTime'>,
  hasReachedOutside: boolean,
): SkeinError =>
  unknownIfOnce(attributeToBudget(error, call, budget), call.skill, hasReachedOutside);

/**
 * Turns an ambiguous failure of an at-most-once call into EFFECT_UNKNOWN, so that an operator
 * checks the side effect before retrying.
 */
export function unknownIfOnce(
  error: SkeinError,
  skill: SkillPackage,
  hasReachedOutside: boolean,
): SkeinError {
  const isHarmless = !hasReachedOutside && skill.manifest.sandbox !== false;
  const isUnanswered =
    UNANSWERED.has(error.code) || isOutage(error) || isAmbiguousServerError(error);
  if (!isUnanswered || !isOnce(skill) || isHarmless) return error;
  // THREAD_LOST is also reported when a run is interrupted or cancelled, so its own message could
  // mislead.
  const { reason } = error.details as { readonly reason?: string };
  const why = (error.code === 'THREAD_LOST' && reason) || error.message;
  return skeinError('EFFECT_UNKNOWN', { skill: skill.manifest.name, reason: why });
}

/** The decision about a failed attempt. */
export interface RetryDecision {
  /** The delay before the retry, or null if there is none. */
  readonly retryInMs: number | null;
  /** The ID of the failure rule that decided. */
  readonly rule?: string;
  /** If set, the run pauses until an operator resumes it, and this names the cause. */
  readonly pausedBy?: string;
  /** The attempt counts against no limit. */
  readonly isExcused?: true;
  /** A fallback value to use as the output. */
  readonly instead?: Json;
}

/** Decides what follows a failed attempt, based on the error, the plan and the failure rules. */
export function decideRetry(
  call: Pick<
    Attempt,
    'step' | 'skill' | 'attempt' | 'retriesThrown' | 'isSingleEffect' | 'isTool' | 'startWallMs'
  >,
  error: SkeinError,
  before: Partial<CallRecord>,
  {
    system,
    args: { failureRules = () => [] },
    budget,
  }: {
    readonly system: ActorSystem;
    readonly args: Pick<RunParts, 'failureRules'>;
    readonly budget: Pick<RunBudget, 'pausesWhenSpent'>;
  },
): RetryDecision {
  const { skill } = call;
  if (error.code === 'BUDGET_EXCEEDED' && budget.pausesWhenSpent && !isOnce(skill))
    return { retryInMs: 0, pausedBy: 'its budget' };
  const hasProgressed = before.progress !== undefined && before.progress.attempt === call.attempt;
  if (isLost(error) && (hasProgressed || isHandover(error)))
    return { retryInMs: LATE_DELAY_MS_MIN, isExcused: true };
  const found = ruleFor(failureRules(), error, skill.manifest.name);
  const delayMs = retryDelayMs(call, error, before, system, found);
  const { retryForMs } = call.step;
  const isFree = isLost(error) && (before.lost ?? 0) < FREE_RETRIES;
  const retryInMs =
    delayMs === null || retryForMs === undefined || isFree
      ? delayMs
      : withinDeadline(
          delayMs,
          (before.failingSinceMs ?? call.startWallMs) + retryForMs - system.clock.wallMs(),
        );
  // The tool may be what crashes its nodes or replicas, so an operator decides whether it runs again.
  if (!found && retryInMs === null && call.isTool && isLost(error))
    return {
      retryInMs: 0,
      pausedBy: `repeated ${isInterruption(error) ? 'node' : 'replica'} losses during the tool ${skill.manifest.name}`,
    };
  if (!found) return { retryInMs };
  const { id: rule, ask, value } = found;
  if (retryInMs !== null) return { retryInMs, rule };
  // Resuming would re-execute the call, which is not allowed if an at-most-once side effect may
  // have happened.
  if (ask && !isOnce(skill) && !(skill.peer && error.code === 'EFFECT_UNKNOWN'))
    return { retryInMs: 0, rule, pausedBy: `rule ${rule}` };
  return value === undefined ? { retryInMs, rule } : { retryInMs, rule, instead: value as Json };
}

/** The last attempt starts at the deadline. */
const withinDeadline = (delayMs: number, leftMs: number): number | null =>
  leftMs > 0 ? Math.min(delayMs, Math.ceil(leftMs)) : null;

/** Returns the delay before the next attempt, or null if the call is not retried. */
export function retryDelayMs(
  {
    step,
    skill,
    attempt,
    retriesThrown,
    isSingleEffect,
  }: Pick<Attempt, 'isSingleEffect' | 'skill' | 'attempt' | 'retriesThrown'> & {
    readonly step: Pick<Step, 'retry'>;
  },
  error: SkeinError,
  { lost = 0, excused = 0 }: Partial<CallRecord>,
  { random }: { readonly random: Pick<Random, 'next'> },
  rule?: FailureRule,
): number | null {
  // The peer cluster has already applied the retry policy, and only it knows whether the call may
  // be repeated.
  if (skill.peer) return null;
  const wanted = rule?.retry ?? step.retry ?? ONCE;
  const { attempts, minMs = 100, maxMs = 5_000, jitterRatio = 0.2 } = wanted;
  const isRetryable = error.retryable || rule?.retry !== undefined;
  // An at-most-once call that was lost before its first side effect can be retried like any other.
  const isRepeatable = isLost(error) || (retriesThrown && error.code === 'TOOL_THREW');
  if (isOnce(skill) && !isRepeatable) return null;
  const isFree = isLost(error) && lost < FREE_RETRIES;
  // A workflow's own write would only send the same revision again.
  const rereads = !(isSingleEffect && skill.manifest.name === 'kv.set');
  const tries =
    error.code === 'KEY_CHANGED' && rereads ? Math.max(attempts, CONFLICT_TRIES) : attempts;
  if (!isFree && !(isRetryable && attempt - excused - lost < tries)) return null;
  const between = { minMs, maxMs: Math.max(minMs, maxMs), jitterRatio };
  const { retryAfterMs = 0 } = error.details as { readonly retryAfterMs?: number };
  const delayMs = backoffDelayMs(between, attempt - excused, random);
  const leastMs = Math.min(attempt, attempts) > LIMITS.retryAttempts ? LATE_DELAY_MS_MIN : 0;
  return Math.round(Math.max(delayMs, leastMs, Math.min(retryAfterMs, RETRY_AFTER_MS_MAX)));
}
