/** Handles the host calls that would take effect again if they were repeated: asks of actors, and conditional writes. */
import { hash } from 'node:crypto';
import {
  isOutage,
  isUnsafeToRepeat,
  type Json,
  mayBeProcessed,
  type Result,
  type SkillPackage,
  unsafeToRepeat,
  withDetails,
} from '../../contracts/index.ts';
import { needsWriter } from './call-hold.ts';
import type { HostCall } from './effect-log.ts';
import type { RunRequest } from './run-request.ts';

/** Returns whether code can be stopped at a host call, and later resume from its effect log. */
export const canResume = ({
  entry,
  skill,
  grants,
}: Pick<RunRequest, 'entry' | 'skill' | 'grants'>): boolean =>
  (entry?.kind ?? 'skill') === 'skill' &&
  skill.manifest.sandbox !== false &&
  !grants.secret?.reveal;

/** Returns whether a skill's call carries a key by which its receiver recognises a repeat. */
export function isKeyed(call: HostCall, request: RunRequest): boolean {
  const { task, skill } = request;
  // Such a skill starts over after an outage, and may then make other calls.
  const startsOver = skill.manifest.capabilities?.fs || skill.manifest.reuseContext;
  return needsWriter(call) && task !== undefined && canResume(request) && !startsOver;
}

/** Identifies a skill's call within its attempt. A retry of the step makes new calls, and gets new replies. */
export function writerOf(call: HostCall, request: RunRequest): string | undefined {
  if (!isKeyed(call, request)) return undefined;
  const { task, attempt, correlationId } = request;
  return hash('sha256', JSON.stringify([correlationId, task, attempt, call.seq, call.args]));
}

/** Marks the failure of a call that is in doubt as one to wait out, or as one that must not be retried. */
export function judgeDoubt(
  call: Pick<HostCall, 'name' | 'args'> & { readonly writer?: string },
  result: Result<Json>,
  skill: SkillPackage,
): Result<Json> {
  if (result.ok || !needsWriter(call) || !mayBeProcessed(result.error)) return result;
  if (call.writer !== undefined && isOutage(result.error) && !isUnsafeToRepeat(result.error))
    return withDetails(result.error, { isRepeatRecognised: true });
  const { effects = 'once' } = skill.manifest;
  return effects === 'once' ? unsafeToRepeat(result.error) : result;
}
