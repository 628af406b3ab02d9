/** Decides whether an attempt that an infrastructure fault has stopped can wait, and from where it resumes. */
import { type Execution, hasSideEffects, isHeldInTime, isOnce } from '../../../actors/index.ts';
import {
  awaitsCode,
  isOutage,
  isOutageBeforeEffect,
  isUnsafeToRepeat,
  type Json,
  type SkeinError,
} from '../../../contracts/index.ts';
import { isDelivered, revealsSecret } from '../../../sandbox/index.ts';
import type { StoredValue } from '../../../store/index.ts';
import type { RunEvent } from '../../history/events.ts';
import { type CallRecord, isLost } from '../../history/run-record.ts';
import { SUSPEND_MIN_MS } from '../plans/plan-waits.ts';
import type { RunContext } from '../run/run-context.ts';
import { isInterruption, placeOf } from './attempt.ts';
import { mayWait, storeHeld } from './held-calls.ts';
import type { LiveCall } from './live-step.ts';
import { FREE_RETRIES } from './retry-policy.ts';

/** The delay is about a quarter of the outage so far, so that a long one adds few events. */
const FIRST_DELAY_MS = 500;
const GROWTH = 1.25;
const DELAY_MS_MAX = 300_000;
/** A call that waits for a deploy suspends its run at once, so that lists show the run as waiting. */
const AWAITING_CODE_MS_MIN = 2 * SUSPEND_MIN_MS;
const JITTER_RATIO = 0.2;

/** An actor's node refuses a message with these while it is starting, or the actor is paused or has a backlog. */
const BACKPRESSURE: ReadonlySet<string> = new Set([
  'ACTOR_OVERLOADED',
  'ACTOR_PAUSED',
  'MAILBOX_FULL',
  'OVERLOADED',
]);

type Delayed = Extract<RunEvent, { readonly type: 'attempt.delayed' }>;

/** Returns the event that delays a failed attempt, or undefined if the failure stands. */
export function delayOf(
  run: RunContext,
  call: LiveCall,
  execution: Execution,
): Delayed | undefined {
  const { result, usage } = execution;
  if (result.ok || call.skill.peer) return undefined;
  const { error } = result;
  const record: Partial<CallRecord> = run.recordOf(call.step.id, call.call) ?? {};
  const from = isFaultOfNode(error, call, record) && resumePoint(run, call, execution, record);
  if (!from) return undefined;
  const grownMs = Math.min(DELAY_MS_MAX, FIRST_DELAY_MS * GROWTH ** (record.delays ?? 0));
  const delayMs = awaitsCode(error) ? Math.max(grownMs, AWAITING_CODE_MS_MIN) : grownMs;
  const retryInMs = Math.round(delayMs * (1 - JITTER_RATIO * run.system.random.next()));
  return { type: 'attempt.delayed', ...placeOf(call), error, retryInMs, usage, ...from };
}

/** Returns whether an actor did not reply in time, although its node answers now. */
const isUnanswered = ({ details }: SkeinError): boolean => 'isUnanswered' in (details ?? {});

function isFaultOfNode(
  error: SkeinError,
  call: LiveCall,
  { lost = 0, error: previous }: Partial<CallRecord>,
): boolean {
  if (isUnsafeToRepeat(error)) return false;
  if (call.perform && awaitsCode(error)) return true;
  // An outage that has just ended may have used up the time. If it happens again, the actor is slow.
  if (call.perform && isUnanswered(error))
    return call.step.timeoutMs === undefined && !(previous && isUnanswered(previous));
  if (!isLost(error))
    return isOutage(error) || (call.perform !== undefined && BACKPRESSURE.has(error.code));
  // A tool executes in the node's process, so it may be what keeps crashing that.
  return lost >= FREE_RETRIES && isInterruption(error) && !call.isTool;
}

/** Returns undefined if resuming could repeat an effect that must not be repeated. */
function resumePoint(
  { log }: RunContext,
  call: LiveCall,
  execution: Execution,
  { hasReached, isInDoubt }: Partial<CallRecord>,
): { readonly tape?: StoredValue } | undefined {
  const { skill } = call;
  const { result, tape, usage } = execution;
  const { capabilities, reuseContext } = skill.manifest;
  // The run may move, and a replay restores neither files nor module variables.
  if (isHeldInTime(execution) && !isOnce(skill) && (capabilities?.fs || reuseContext))
    return { tape: log.store([]) };
  if (isHeldInTime(execution))
    return mayWait(call, execution) ? storeHeld(call, execution, log) : undefined;
  // The code has received the error of a call that is in doubt, so it can only start over.
  const hasSeenOutage = tape.effects.some(
    (effect) => isDelivered(effect) && effect.answer?.ok === false && isOutage(effect.answer.error),
  );
  const mayStartOver = skill.manifest.effects === 'idempotent' || !hasSideEffects(skill);
  if (hasSeenOutage) return mayStartOver ? { tape: log.store([]) } : undefined;
  if (!isOnce(skill)) return {};
  if (result.ok || !isOutageBeforeEffect(result.error)) return undefined;
  const isSandboxed = skill.manifest.sandbox !== false;
  if (usage.hostCalls === 0)
    return !isSandboxed || hasReached === false || isInDoubt === false ? {} : undefined;
  const isComplete =
    tape.effects.length > 0 &&
    tape.effects.every((effect) => isDelivered(effect) && !revealsSecret(effect));
  return isSandboxed && isComplete
    ? { tape: log.store(tape.effects as unknown as Json) }
    : undefined;
}
