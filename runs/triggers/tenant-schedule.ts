/** One schedule of a tenant: how it is checked and stored, and what happens when it is due. */
import {
  type Failure,
  failure,
  type Json,
  LIMITS,
  type RunId,
  type TenantId,
  timeSpan,
  within,
} from '../../contracts/index.ts';
import type { ScheduleDefinition } from '../../contracts/schemas.ts';
import { lastBefore, nextAfter, timesProblem } from './cron.ts';
import { decide, isBusy, jitterOffsetMs, type LastRun, WAIT_MS } from './occurrences.ts';
import {
  refuseLabels,
  START_MS,
  type StartError,
  startOnce,
  type TriggerParts,
  triggeredRunId,
} from './triggered-start.ts';

/** The stored form of a tenant's schedule. */
export interface TenantSchedule {
  readonly definition: Omit<ScheduleDefinition, 'input'>;
  readonly bytes: number;
  /** The next occurrence. Those of `every` are whole intervals away from it. */
  nextAtMs: number;
  /** The next occurrence is due this much later, because of the schedule's jitter. Default 0. */
  offsetMs?: number;
  dueAtMs: number | null;
  isPaused: boolean;
  isWaiting: boolean;
  last: LastRun | null;
  skipped: number;
  error: string | null;
}

/** A schedule with all that its runs need. */
export interface LoadedSchedule {
  readonly tenant: TenantId;
  readonly id: string;
  readonly schedule: TenantSchedule;
  readonly input: Json | undefined;
}

const EVERY_MS_MIN = 1_000;
const EVERY_MS_MAX = 366 * 86_400_000;
const RETRY_MS_MAX = 30_000;

const millisecondsOf = (span = ''): number => timeSpan.read(span) ?? 0;

/** Returns ARGUMENT_INVALID for what the schema of a definition cannot check. */
export function refuseSchedule(definition: ScheduleDefinition): Failure | undefined {
  const { cron, every, timeZone, labels } = definition;
  const invalid = (argument: string, found: string, expected: string) =>
    failure('ARGUMENT_INVALID', { argument, found, expected });
  if ((cron === undefined) === (every === undefined))
    return invalid(
      'schedule',
      cron ? 'both cron and every' : 'neither cron nor every',
      'one of them',
    );
  if (every && (millisecondsOf(every) < EVERY_MS_MIN || millisecondsOf(every) > EVERY_MS_MAX))
    return invalid('every', every, 'an interval of 1s to 366d');
  if (every && timeZone !== undefined)
    return invalid(
      'timeZone',
      'it with every',
      'it with cron, because an interval has a fixed length',
    );
  const wrong = cron && timesProblem(cron, timeZone ?? 'UTC');
  if (wrong) return invalid(wrong.pointer, wrong.found, wrong.expected);
  const bytes = Buffer.byteLength(JSON.stringify(definition));
  if (bytes > LIMITS.scheduleBytes)
    return invalid('input', `${bytes} bytes`, `at most ${LIMITS.scheduleBytes} bytes`);
  return refuseLabels(labels);
}

/** Returns the latest occurrence that is not after `nowMs`. */
function latestOf({ definition, nextAtMs }: TenantSchedule, nowMs: number): number {
  const { cron, every, timeZone = 'UTC' } = definition;
  if (cron === undefined) {
    const everyMs = millisecondsOf(every);
    return nextAtMs + Math.floor((nowMs - nextAtMs) / everyMs) * everyMs;
  }
  if (nowMs - nextAtMs < EVERY_MS_MIN) return nextAtMs;
  // The search leaves out the second in which it starts.
  const nextSecondMs = (Math.floor(nowMs / 1_000) + 1) * 1_000;
  return Math.max(nextAtMs, lastBefore({ cron, timeZone }, nextSecondMs) ?? nextAtMs);
}

/** Returns the time at which the run of the next occurrence starts. */
export const startTimeOf = ({ nextAtMs, offsetMs = 0 }: TenantSchedule): number =>
  nextAtMs + offsetMs;

const offsetOf = ({ tenant, id, schedule }: Omit<LoadedSchedule, 'input'>): number =>
  jitterOffsetMs(`${tenant} ${id}`, millisecondsOf(schedule.definition.jitter));

/** Makes the next occurrence due at its time plus the schedule's current offset. */
export function applyJitter(loaded: Omit<LoadedSchedule, 'input'>): void {
  const { schedule } = loaded;
  schedule.offsetMs = offsetOf(loaded);
  schedule.dueAtMs = startTimeOf(schedule);
}

/** Moves a schedule to its first occurrence after `afterMs`. */
export function planNext(loaded: Omit<LoadedSchedule, 'input'>, afterMs: number): void {
  const { schedule } = loaded;
  const { cron, every, timeZone = 'UTC' } = schedule.definition;
  const nextAtMs =
    cron === undefined
      ? latestOf(schedule, afterMs) + millisecondsOf(every)
      : nextAfter({ cron, timeZone }, afterMs);
  schedule.isWaiting = false;
  schedule.nextAtMs = nextAtMs ?? afterMs;
  if (schedule.isPaused || nextAtMs === undefined) schedule.dueAtMs = null;
  else applyJitter(loaded);
}

/** Plans a schedule that was changed at `nowMs`. It keeps the occurrences that only its jitter still delays. */
export function planAgain(loaded: Omit<LoadedSchedule, 'input'>, nowMs: number): void {
  const delayedAfterMs = Math.max(loaded.schedule.nextAtMs - 1, nowMs - offsetOf(loaded));
  planNext(loaded, Math.min(nowMs, delayedAfterMs));
}

/** Starts a run, and records the result in the schedule. */
export async function startScheduled(
  { tenant, id, schedule, input }: LoadedSchedule,
  run: LastRun,
  parts: TriggerParts,
): Promise<StartError | null> {
  const { workflow } = schedule.definition;
  const labels = { ...schedule.definition.labels, schedule: id };
  const error = await startOnce(
    { runId: run.runId as RunId, tenant, workflow, input, labels, causedAtMs: run.atMs },
    parts,
  );
  schedule.error = error?.message ?? null;
  if (!error) schedule.last = run;
  return error;
}

/**
 * Handles a due schedule, and returns whether the tenant's quota has refused its run. The time since
 * `servedSinceMs` was spent behind other schedules, so it does not make an occurrence a missed one.
 */
export async function fire(
  loaded: LoadedSchedule,
  { nowMs, servedSinceMs }: { readonly nowMs: number; readonly servedSinceMs: number },
  parts: TriggerParts,
): Promise<boolean> {
  const { tenant, id, schedule } = loaded;
  const { overlap = 'skip', catchUp } = schedule.definition;
  const runAt = (atMs: number) => ({ runId: triggeredRunId(tenant, 'schedule', id, atMs), atMs });
  const { offsetMs = 0 } = schedule;
  const atMs = latestOf(schedule, nowMs - offsetMs);
  const retry = (): false => {
    const delayMs = Math.max(WAIT_MS, Math.floor((nowMs - startTimeOf(schedule)) / 10));
    schedule.dueAtMs = nowMs + Math.min(RETRY_MS_MAX, delayMs);
    return false;
  };
  if (atMs > schedule.nextAtMs) {
    // A node may have started the earlier occurrence, and failed before it recorded that.
    const earlier = runAt(schedule.nextAtMs);
    const found = await within(
      parts.timers,
      START_MS,
      parts.node.query({ kind: 'run', run: earlier.runId }),
    );
    if (found === 'late' || (!found.ok && found.error.retryable)) return retry();
    if (found.ok) schedule.last = earlier;
    else schedule.skipped++;
    schedule.nextAtMs = atMs;
  }
  const busy =
    overlap !== 'allow' &&
    (await within(parts.timers, START_MS, isBusy(schedule.last, parts.node)));
  const decision = decide(
    { overlap, catchUpMs: millisecondsOf(catchUp) },
    {
      busy: busy === 'late' ? 'unknown' : busy,
      lateMs: schedule.isWaiting ? 0 : servedSinceMs - offsetMs - atMs,
    },
  );
  schedule.isWaiting ||= decision === 'wait';
  if (decision === 'wait' || decision === 'retry') return retry();
  const error = decision === 'start' ? await startScheduled(loaded, runAt(atMs), parts) : null;
  if (error?.code === 'QUOTA_EXCEEDED') return true;
  if (error?.retryable && error.code !== 'TENANT_SUSPENDED') return retry();
  if (decision === 'skip' || error) schedule.skipped++;
  planNext(loaded, nowMs - offsetMs);
  return false;
}
