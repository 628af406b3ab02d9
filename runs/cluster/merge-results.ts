/** Merges the answers that several nodes give to one query about runs. */

import type { RunId } from '../../contracts/index.ts';
import type { ApprovalView } from '../../sandbox/index.ts';
import { type LogFilter, type LogLine, pageOfLines } from '../../telemetry/index.ts';
import { RUN_ORDERS } from '../history/run-order.ts';
import type { ReportOptions, RunReport } from '../history/run-report.ts';
import { isInStates } from '../history/run-states.ts';
import type { RunStatisticsQuery } from '../history/run-statistics.ts';
import type { RunFilter, RunOrder, RunSummary } from '../history/run-summary.ts';

/** The journal of a stopped node may hold an older copy of a run. */
const isNewer = (run: RunSummary, other: RunSummary): boolean =>
  run.changedAtMs > other.changedAtMs;

/**
 * Deduplicates approvals, newest first. An approval counts as waiting if it is waiting on any node.
 */
export function newestApprovals(views: readonly ApprovalView[]): readonly ApprovalView[] {
  const found = new Map<string, ApprovalView>();
  for (const view of views)
    if (!found.has(view.approval) || view.state === 'waiting') found.set(view.approval, view);
  return [...found.values()].sort((a, b) => b.requestedAtMs - a.requestedAtMs);
}

/** Sums named counts from several nodes or threads. */
export function sumCounts(
  all: readonly Readonly<Record<string, number>>[],
): Record<string, number> {
  const sum: Record<string, number> = {};
  for (const [code, count] of all.flatMap(Object.entries<number>))
    sum[code] = (sum[code] ?? 0) + count;
  return sum;
}

/** Merges log lines from several nodes, and returns the filter's page of them, oldest first. */
export const mergeLines = (
  lists: readonly (readonly LogLine[])[],
  filter: LogFilter,
): readonly LogLine[] => pageOfLines(lists.flat(), filter);

/** Merges lists of runs from several nodes, keeping the newest copy of each run. */
export function newestRuns(
  lists: readonly (readonly RunSummary[])[],
  limit = 20,
  order?: RunOrder,
): readonly RunSummary[] {
  const latest = new Map<string, RunSummary>();
  for (const run of lists.flat()) {
    const other = latest.get(run.runId);
    if (!other || isNewer(run, other)) latest.set(run.runId, run);
  }
  return [...latest.values()].sort(RUN_ORDERS[order ?? 'newest']).slice(0, limit);
}

/**
 * Drops runs that match the filter only in a stale copy, because they have since continued on
 * another node. `ask` fetches the newest copies from all nodes.
 */
export async function withoutStaleMatches(
  found: readonly RunSummary[],
  { state, states, code }: Pick<RunFilter, 'state' | 'states' | 'code'>,
  ask: (query: RunQuery & { readonly kind: 'runs' }) => Promise<readonly RunSummary[]>,
): Promise<readonly RunSummary[]> {
  if ((state ?? states ?? code) === undefined || found.length === 0) return found;
  const isLike = (run: RunSummary): boolean =>
    (state === undefined || run.state === state) &&
    (!states || isInStates(run, states)) &&
    (code === undefined || run.code === code);
  const of = found.map(({ runId }) => runId);
  const now = new Map(
    (await ask({ kind: 'runs', of, limit: of.length })).map((run) => [run.runId, run]),
  );
  return found.filter((run) => {
    const newest = now.get(run.runId);
    return !newest || !isNewer(newest, run) || isLike(newest);
  });
}

/** Returns the report from the node with the newest copy of the run. */
export const newestReport = (reports: readonly RunReport[]): RunReport =>
  reports.reduce((best, each) => (isNewer(each.run, best.run) ? each : best));

/** A query that any node answers for the whole cluster. */
export type RunQuery =
  | ({ readonly kind: 'runs' } & Partial<RunFilter>)
  | ({ readonly kind: 'run-statistics' } & RunStatisticsQuery)
  | ({ readonly kind: 'run'; readonly run: string } & ReportOptions)
  | { readonly kind: 'budget'; readonly runId: RunId }
  | { readonly kind: 'recording' | 'receipt'; readonly run: string }
  | { readonly kind: 'last-outcome'; readonly plan?: string }
  | { readonly kind: 'ends'; readonly sinceMs: number; readonly withinMs?: number }
  | ({ readonly kind: 'logs' } & LogFilter);
