/** The rules for one occurrence of a schedule, whether the operator or a tenant has defined it. */
import { hash } from 'node:crypto';
import {
  type Result,
  type RunId,
  type SkeinError,
  type StructuredOutcome,
  success,
} from '../../contracts/index.ts';
import type { ExecuteRequest } from '../engine/start/prepare-run.ts';
import type { RunEvent } from '../history/events.ts';
import type { RunReport } from '../history/run-report.ts';
import type { RunSummary } from '../history/run-summary.ts';
import { FIRST_LABEL } from '../workflow/definition.ts';

/** Starts and finds the runs of the whole cluster. */
export interface RunStarter {
  readonly execute: (
    request: ExecuteRequest,
    onEvent: (event: RunEvent) => void,
    left: AbortSignal,
    options: { readonly failsAtQuota: true },
  ) => Promise<StructuredOutcome>;
  readonly query: {
    (query: { readonly kind: 'run'; readonly run: string }): Promise<Result<RunReport>>;
    (query: {
      readonly kind: 'runs';
      readonly label: string;
      readonly sinceMs: number;
      readonly limit: number;
    }): Promise<Result<readonly RunSummary[]>>;
  };
}

export interface LastRun {
  readonly runId: string;
  readonly atMs: number;
}

/** An occurrence that is later than this counts as missed, because no node was available. */
export const LATE_MS = 60_000;
/** A generous bound on the difference between the clocks of two nodes. */
export const CLOCK_SKEW_MS = 3_600_000;
export const WAIT_MS = 2_000;

/**
 * Returns how long the runs of a schedule are delayed. The delay follows from its name and is the same each time, so its
 * runs stay evenly spaced, and every node computes the same time.
 */
export function jitterOffsetMs(name: string, jitterMs = 0): number {
  return jitterMs > 0 ? hash('sha256', name, 'buffer').readUIntBE(0, 6) % Math.ceil(jitterMs) : 0;
}

/** Applies the overlap and catch-up rules. `busy` is about the previous run. */
export function decide(
  { overlap, catchUpMs }: { readonly overlap: string; readonly catchUpMs: number },
  { busy, lateMs }: { readonly busy: boolean | 'unknown'; readonly lateMs: number },
): 'start' | 'skip' | 'wait' | 'retry' {
  const isMissed = lateMs > Math.max(LATE_MS, catchUpMs);
  if (overlap === 'wait' && (busy === true || (busy === 'unknown' && !isMissed))) return 'wait';
  if (busy === 'unknown') return 'retry';
  return isMissed || busy ? 'skip' : 'start';
}

export async function isBusy(last: LastRun | null, node: RunStarter): Promise<boolean | 'unknown'> {
  const status = last && (await statusOf(last, node));
  if (status?.ok === false) return 'unknown';
  const state = status?.value?.state;
  return state !== undefined && state !== 'succeeded' && state !== 'failed';
}

/** Returns the last run of a schedule with its current state. */
export async function lastRunView(last: LastRun | null, node: RunStarter) {
  if (!last) return null;
  const status = await statusOf(last, node);
  const { state = null, code } = (status.ok && status.value) || {};
  const cancelled = code === 'RUN_CANCELLED' && ({ isCancelled: true } as const);
  return { runId: last.runId as RunId, atMs: last.atMs, state, ...cancelled };
}

/**
 * Returns a run's state and error code, or undefined if the run is no longer known. A workflow that has continued
 * as new is in the state of its latest run. Fails while the run's owner is unavailable.
 */
export async function statusOf(
  { runId: run, atMs }: LastRun,
  { query }: RunStarter,
): Promise<Result<Pick<RunSummary, 'state' | 'code'> | undefined>> {
  let found = await query({ kind: 'run', run });
  if (found.ok ? found.value.workflow?.continuedAs : !found.error.retryable) {
    // Labels have no index, so without a start time this would read every retained run.
    const sinceMs = atMs - CLOCK_SKEW_MS;
    const newest = await query({ kind: 'runs', label: `${FIRST_LABEL}=${run}`, sinceMs, limit: 1 });
    if (!newest.ok && newest.error.retryable) return newest;
    const [latest] = newest.ok ? newest.value : [];
    if (latest?.state !== 'succeeded') return success(latest);
    found = await query({ kind: 'run', run: latest.runId });
  }
  // That run may itself have just continued.
  while (found.ok && found.value.workflow?.continuedAs)
    found = await query({ kind: 'run', run: found.value.workflow.continuedAs });
  if (found.ok) return success(found.value.run);
  return found.error.retryable ? found : success(undefined);
}

/**
 * Starts a run and detaches from it once its start is recorded. Returns an error if it did not
 * start.
 */
export function beginRun(
  request: ExecuteRequest,
  { execute }: RunStarter,
): Promise<SkeinError | undefined> {
  return new Promise((settle) => {
    const left = new AbortController();
    const onEvent = ({ type }: { readonly type: string }): void => {
      if (type !== 'run.started') return;
      left.abort();
      settle(undefined);
    };
    void execute(request, onEvent, left.signal, { failsAtQuota: true }).then((outcome) =>
      settle(outcome.ok ? undefined : outcome.error),
    );
  });
}
