/** Turns the answers of a job's actions into results, and counts those. */
import type { JobAction, JobReport, JobResult, Result } from '../../contracts/index.ts';
import type { Upgraded } from '../engine/control/run-control.ts';

/** The counts of a report. */
export type JobTotals = Pick<JobReport, 'runs' | 'reasons'>;

/** The counts of a job without runs. */
export const NO_TOTALS: JobTotals = {
  runs: { selected: 0, pending: 0, done: 0, skipped: 0, failed: 0 },
  reasons: {},
};

/** Returns the totals with these results added, or with them removed if `sign` is -1. */
export function withResults(
  totals: JobTotals,
  results: readonly JobResult[],
  sign: 1 | -1 = 1,
): JobTotals {
  const [runs, reasons] = [{ ...totals.runs }, { ...totals.reasons }];
  for (const { outcome, reason } of results) {
    runs.selected += sign;
    runs[outcome] += sign;
    if (reason !== undefined) reasons[reason] = (reasons[reason] ?? 0) + sign;
  }
  return { runs, reasons };
}

/** The states in which a repeat of an action without an idempotency key finds its run. */
const STATES_AFTER: Partial<Record<JobAction, readonly unknown[]>> = {
  pause: ['paused'],
  resume: ['running', 'waiting', 'succeeded', 'failed'],
};

/**
 * Returns the result of an action, without the message of an error. With `mayBeRepeat`, an earlier attempt may have
 * taken effect, so a run that needs no change counts as done.
 */
export function resultOfAction(
  action: JobAction,
  { run, tenant }: JobResult,
  answer: Result<unknown>,
  mayBeRepeat = false,
): JobResult {
  const done = { run, tenant, outcome: 'done' } as const;
  const skipped = { run, tenant, outcome: 'skipped' } as const;
  if (answer.ok) {
    if (action !== 'upgrade') return done;
    const { code: detail, isChanged } = answer.value as Upgraded;
    return isChanged || mayBeRepeat
      ? { ...done, detail }
      : { ...skipped, reason: 'UNCHANGED', detail };
  }
  const { code: reason, details } = answer.error;
  if (reason === 'RUN_NOT_FOUND') return { ...skipped, reason };
  if (reason !== 'RUN_CONFLICT') return { run, tenant, outcome: 'failed', reason };
  const detail = 'state' in details ? String(details.state) : 'finished';
  return mayBeRepeat && STATES_AFTER[action]?.includes(detail)
    ? done
    : { ...skipped, reason, detail };
}
