/** Chooses the advice for one error. The error table has only the general advice for each code. */

import { LIMITS } from '../limits.ts';
import type { SkillManifest } from '../skills/manifest.ts';
import { ERROR_TABLE, type ErrorCode } from './error-table.ts';
import type { SkeinError } from './outcome.ts';

interface ResourceAdvice {
  /** The most that a manifest may request, by unit. A limit in any other unit is fixed. */
  readonly maximums: Readonly<Record<string, number>>;
  /** What helps when the limit cannot be raised. */
  readonly instead: string;
}

const RESOURCES: Partial<Record<ErrorCode, ResourceAdvice>> = {
  SKILL_CPU_EXCEEDED: {
    maximums: { ms: LIMITS.skillCpuMsMax },
    instead: 'Split the work into several calls, for example with forEach in a plan.',
  },
  SKILL_WALL_EXCEEDED: {
    maximums: { ms: LIMITS.skillWallMsMax },
    instead: 'Retry, or split the work into calls that each wait for less.',
  },
  SKILL_HEAP_EXCEEDED: {
    maximums: { MiB: LIMITS.skillMemoryMiBMax },
    instead: 'Keep less data in memory at once, or split the work into several calls.',
  },
  SKILL_INPUT_TOO_LARGE: {
    maximums: { bytes: LIMITS.skillInputBytesMax },
    instead: 'Send less, or split the input with forEach.chunkBytes in the plan.',
  },
  SKILL_OUTPUT_TOO_LARGE: {
    maximums: { bytes: LIMITS.skillIoBytesMax },
    instead: 'Return a smaller or flatter value, or return it in parts from several calls.',
  },
  HOST_CALLS_EXCEEDED: {
    maximums: { calls: LIMITS.skillHostCallsMax, 'calls a second': LIMITS.skillHostCallsMax },
    instead: 'Make fewer or smaller calls through ctx, and start fewer at once.',
  },
};

/** Returns what to do about an error. It never suggests raising a limit that cannot be raised. */
export function adviceFor({ code, message, details }: SkeinError): string {
  const { limit, unit, budget, quota, capacity } = Object(details);
  const resource = RESOURCES[code];
  if (resource && limit >= (resource.maximums[unit] ?? 0))
    return `This limit cannot be raised. ${resource.instead}`;
  if (code === 'BUDGET_EXCEEDED' && budget === 'of memory for its outputs')
    return 'Return less from the run’s steps, or give the node a larger heap with NODE_OPTIONS=--max-old-space-size.';
  if (code === 'BUDGET_EXCEEDED' && budget === 'of elapsed time' && limit === LIMITS.runWallMs)
    return 'This limit cannot be raised. `skein runs retry ID` resumes the run with a fresh budget. A workflow suits longer work than a plan.';
  if (code === 'OVERLOADED' && capacity === 'concurrent requests')
    return 'This limit cannot be raised. Send fewer requests at once, and close event streams and long polls that are no longer needed.';
  if (code === 'OVERLOADED' && capacity === 'unfinished jobs')
    return 'Wait for a job to finish, or cancel one. `skein runs jobs` lists them.';
  if (code === 'OVERLOADED' && capacity === 'unfinished erasures')
    return 'Wait for an erasure to finish. One erasure by label can cover many runs.';
  if (code === 'QUOTA_EXCEEDED' && String(quota).startsWith('bytes of'))
    return 'Erase runs or delete stored data, or ask the operator to raise the quota.';
  if (code === 'RUN_CONFLICT' && message.includes('of its debounce'))
    return 'A retry would execute stale input after the later run’s. To execute that input anyway, start the workflow again.';
  if (code === 'EVENTS_EXPIRED' && message.includes('beyond the end'))
    return 'Read from an earlier position. A reader at the end waits for the next event.';
  if (code === 'FILE_UNWRITABLE' && message.includes('already exists'))
    return 'Choose another path, or move the existing file or folder away.';
  if (code === 'CAPABILITY_DENIED' && message.includes('cannot confine'))
    return 'Run the node on Linux, for example in a container. See docs/internals/sandbox.md#without-linux.';
  return ERROR_TABLE[code].advice;
}

/** Names the place in which a package requests its capabilities. */
export function requesterOf({ name, workflow, input }: SkillManifest): string {
  if (workflow) return 'the workflow';
  return input === false ? `the actor ${name}` : 'skill.json';
}
