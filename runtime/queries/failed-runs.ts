/** Groups failed runs by cause, from their reports. */
import {
  DEPLOYMENT_LABEL,
  type Diagnosis,
  diagnosisOf,
  type Grouping,
  groupFailures,
  otherWordings,
  type Result,
} from '../../contracts/index.ts';
import type { RunFilter, RunReport, RunSummary } from '../../runs/index.ts';

/** The failed runs that have one cause. */
export interface FailedRuns extends Diagnosis {
  readonly tenant: string | null;
  readonly code: string;
  readonly plan: string;
  /** The version of the deployment whose code has failed, if it is that of a deployment. */
  readonly version: string | null;
  readonly step: string | null;
  readonly skill: string | null;
  /** The message of the newest failure. */
  readonly why: string;
  /** Up to three other messages of these failures. */
  readonly wordings: readonly string[];
  /** The source position at which the error was thrown, if it is known. */
  readonly at?: string | null;
  readonly lastAtMs: number;
  /** Run IDs, newest first. */
  readonly runs: readonly string[];
}

type Report = Pick<RunReport, 'run' | 'failed' | 'error' | 'thrownAt' | 'thrownStatus' | 'labels'>;
type ReadReport = (run: RunSummary) => Promise<Result<RunReport>>;

const CONCURRENCY = 16;

/**
 * Lists the runs that have failed since a time, however long ago they started. Until an upgrade is finalised, a cluster
 * cannot search by end time, so the start time must do.
 */
export async function listFailedSince(
  sinceMs: number,
  list: (period: Partial<RunFilter>) => Promise<Result<readonly RunSummary[]>>,
): Promise<Result<readonly RunSummary[]>> {
  const ended = await list({ endedSinceMs: sinceMs });
  return ended.ok || ended.error.code !== 'ARGUMENT_INVALID' ? ended : list({ sinceMs });
}

/** Takes the runs newest first, and returns their causes, most frequent first. */
export async function failedRunsOf(
  runs: readonly RunSummary[],
  read: ReadReport,
  grouping: Grouping,
): Promise<readonly FailedRuns[]> {
  const reports: Report[] = [];
  for (let at = 0; at < runs.length; at += CONCURRENCY) {
    const some = runs.slice(at, at + CONCURRENCY).map((run) => reportOf(run, read));
    reports.push(...(await Promise.all(some)).flat());
  }
  const failures = reports.map((report) => ({
    place: placeOf(report),
    why: report.error ?? '',
    status: report.thrownStatus,
    run: report.run,
  }));
  return groupFailures(
    failures,
    ({ place, why, status }) => ({
      place: JSON.stringify(place),
      code: place.code,
      message: why,
      status,
    }),
    grouping,
  )
    .map((group): FailedRuns => {
      const [{ place, why, status, run }] = group;
      return {
        ...place,
        why,
        wordings: otherWordings(group.map((each) => each.why)),
        ...diagnosisOf(place.code, why, status),
        lastAtMs: run.changedAtMs,
        runs: group.map((each) => each.run.runId),
      };
    })
    .toSorted((a, b) => b.runs.length - a.runs.length);
}

async function reportOf(run: RunSummary, read: ReadReport): Promise<readonly Report[]> {
  const report = await read(run);
  if (report.ok) return [report.value];
  const { code, message } = report.error;
  // The run expired since it was listed.
  if (code === 'RUN_NOT_FOUND') return [];
  return [{ run, failed: null, labels: [], error: `details are unavailable: ${message}` }];
}

const placeOf = ({ run, failed, thrownAt, labels }: Report) => ({
  tenant: run.tenant,
  code: run.code ?? '',
  plan: run.plan,
  version: versionIn(labels),
  step: failed?.step ?? null,
  skill: failed?.skill ?? null,
  ...(thrownAt !== undefined && { at: thrownAt }),
});

function versionIn(labels: readonly string[]): string | null {
  const start = `${DEPLOYMENT_LABEL}=`;
  return labels.find((label) => label.startsWith(start))?.slice(start.length) ?? null;
}
