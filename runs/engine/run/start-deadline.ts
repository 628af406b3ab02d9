/** The time after which a run that has not begun expires, instead of doing work that is no longer wanted. */
import {
  type Failure,
  failure,
  parseTimestamp,
  type Result,
  type SkeinError,
  skeinError,
  success,
  TIMESTAMP_EXPECTED,
} from '../../../contracts/index.ts';
import type { RunRecord } from '../../history/run-record.ts';

/** The first data format whose nodes know start deadlines, the jitter of schedules, jobs and their filters. */
const TIMING_FORMAT = 6;

/** Returns ARGUMENT_INVALID while the cluster may have nodes that would ignore the option. */
export function refuseBeforeUpgrade(argument: string, format?: number): Failure | undefined {
  if (format === undefined || format >= TIMING_FORMAT) return undefined;
  return failure('ARGUMENT_INVALID', {
    argument,
    found: 'an option that nodes of the previous release would ignore',
    expected: 'none until `skein upgrade finalize` has run',
  });
}

/** Reads the `startBy` of a request. Fails with ARGUMENT_INVALID. */
export function readStartBy(startBy: string | undefined): Result<{ readonly startByMs?: number }> {
  if (startBy === undefined) return success({});
  const startByMs = parseTimestamp(startBy);
  const problem = { argument: 'startBy', found: startBy, expected: TIMESTAMP_EXPECTED };
  return startByMs === undefined ? failure('ARGUMENT_INVALID', problem) : success({ startByMs });
}

/** Returns the deadline of a run that has not begun. An operator's retry lifts it. */
export function startDeadlineOf(record: RunRecord): number | undefined {
  const { started, workflow, steps, retriedAtMs } = record;
  const hasBegun = workflow ? workflow.activated > 0 : steps.size > 0;
  return hasBegun || retriedAtMs !== undefined ? undefined : started.startByMs;
}

/** Returns RUN_EXPIRED if a run has missed its deadline. */
export function expiryOf(record: RunRecord, nowMs: number): SkeinError | undefined {
  const deadlineMs = startDeadlineOf(record);
  if (deadlineMs === undefined || nowMs < deadlineMs) return undefined;
  return skeinError('RUN_EXPIRED', { startBy: new Date(deadlineMs).toISOString() });
}
