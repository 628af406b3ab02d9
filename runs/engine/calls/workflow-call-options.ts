/** The options that only the calls of workflows have. */
import { ATTEMPT_MS, isOnce } from '../../../actors/index.ts';
import {
  type Failure,
  failure,
  LIMITS,
  type SkillPackage,
  type Step,
} from '../../../contracts/index.ts';
import { type CallRecord, isLost } from '../../history/run-record.ts';

export type CallStep = Step & {
  readonly heartbeatTimeoutMs?: number;
  /** How long after the start of the first attempt the last one may start. */
  readonly retryForMs?: number;
};

/** How long a repeatable long call continues in a process that is stopping. */
const HANDOVER_MS = 1_000;
/** How long a long call may ignore its cancellation. */
export const CANCELLED_MS = 60_000;

/** Returns whether an attempt may take so long that nothing must wait for its end. */
export const isLong = ({ heartbeatTimeoutMs, timeoutMs = 0 }: CallStep): boolean =>
  heartbeatTimeoutMs !== undefined || timeoutMs > ATTEMPT_MS;

/** Returns whether a call may have more attempts than its history should list. */
export const hasManyAttempts = ({ retry }: CallStep): boolean =>
  (retry?.attempts ?? 1) > LIMITS.retryAttempts;

/** Returns how long a stopping process lets a long call continue before it interrupts it. */
export const drainMsOf = (isRepeatable: boolean): number =>
  isRepeatable ? HANDOVER_MS : ATTEMPT_MS;

/** Returns the failure of a long call whose target is not a tool. */
export const refuseLongCall = ({ skill, heartbeatTimeoutMs, timeoutMs }: CallStep): Failure =>
  failure('ARGUMENT_INVALID', {
    argument: `${heartbeatTimeoutMs ? 'heartbeatTimeout' : 'timeout'} in the options of the call to ${skill}`,
    found: String(heartbeatTimeoutMs ?? timeoutMs),
    expected: `${heartbeatTimeoutMs ? 'none' : `at most ${ATTEMPT_MS}`}, because only a tool can take longer or send heartbeats`,
  });

/** Returns the failure of a long call that is given up because it has ignored its cancellation. */
export function ignoredCancellation(tool: SkillPackage): Failure {
  const reason = `the tool did not stop within ${CANCELLED_MS} ms of its cancellation`;
  return isOnce(tool)
    ? failure('EFFECT_UNKNOWN', { skill: tool.manifest.name, reason })
    : failure('RUN_CANCELLED', { reason });
}

/** Returns whether a cancelled call is repeated, which it is only if an attempt was cut off, to learn whether that took effect. */
export const isInDoubtAfterCancel = (
  { step }: { readonly step: CallStep },
  { error, lost = 0 }: Partial<Pick<CallRecord, 'error' | 'lost'>>,
  effects: string | undefined,
): boolean =>
  (lost > 0 || (error !== undefined && isLost(error))) && effects === 'idempotent' && !isLong(step);
