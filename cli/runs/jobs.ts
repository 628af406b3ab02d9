/** `skein runs jobs` lists, follows and cancels the jobs that act on many runs. */
import {
  counted,
  failure,
  isJobFinished,
  type JobReport,
  type Result,
  resultOf,
  sleep,
  valueIn,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { JobResults } from '../../runtime/index.ts';
import { askNode } from '../shared/ask-node.ts';
import { printJson, printLine, printNote, reportError, shortTime } from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';
import { abortOnStopSignal } from '../shared/stop-signals.ts';
import { printTable } from '../shared/table.ts';
import { userName } from '../shared/user-name.ts';
import { ResultPrinter } from './job-results.ts';
import { DONE } from './run-actions.ts';
import type { SelectionOptions } from './run-selection.ts';

export interface JobsOptions extends SelectionOptions {
  readonly cancel?: boolean;
}

const POLL_MS = 50;
const POLL_MS_MAX = 1_000;
const PROGRESS_MS = 5_000;
/** A job survives a failover, so the command waits for one too. */
const OUTAGE_MS = 60_000;

/** Returns the command that follows a job. */
export const jobCommandOf = (id: string, { tenant }: SelectionOptions): string =>
  `skein runs jobs ${id}${tenant === undefined ? '' : ` --tenant ${tenant}`}`;

export async function jobsCommand(id: string | undefined, options: JobsOptions): Promise<number> {
  const { data, json, tenant, cancel } = options;
  if (id === undefined) return listJobs(options);
  const report = await askNode<JobReport>(
    data,
    cancel
      ? { path: '/v1/jobs/cancel', body: { tenant, id, by: userName() } }
      : { path: '/v1/jobs/report', body: { tenant, id }, isReadOnly: true },
  );
  if (!report.ok) return reportError(report.error, json);
  const { action, dryRun } = report.value;
  if (cancel) {
    const text = isJobFinished(report.value) ? 'has already ended' : 'stops within a second';
    if (json) printJson(report.value);
    else printLine(`${id} ${text}. What it has done is not undone.`);
    return 0;
  }
  const printer = new ResultPrinter(action, DONE[action], { ...options, dryRun });
  const followed = await followJob(report.value, printer, options);
  return followed.ok ? printer.finish() : reportError(followed.error, json);
}

async function listJobs({ data, json, tenant }: JobsOptions): Promise<number> {
  const request = { path: '/v1/jobs/list', body: { tenant }, isReadOnly: true };
  const jobs = await askNode<readonly JobReport[]>(data, request);
  if (!jobs.ok) return reportError(jobs.error, json);
  const rows = jobs.value.map(({ requestedAt, id, action, dryRun, state, runs, by }) => [
    shortTime(Date.parse(requestedAt)),
    id,
    action,
    dryRun ? 'dry run' : state,
    `${runs.done}/${runs.selected}`,
    String(runs.failed),
    by,
  ]);
  const header = ['requested', 'job', 'action', 'state', 'done', 'failed', 'by'];
  if (json) printJson(jobs.value);
  else if (rows.length > 0) printTable(rows, { header, right: [4, 5], fit: 'truncate' });
  else
    printLine(
      `No jobs.${tenant === undefined ? " --tenant lists those on one tenant's runs." : ''}`,
    );
  return 0;
}

/** A job that has ended has no progress. The runs of a dry run stay pending, and would look unhandled. */
export function progressOf(report: JobReport): string | undefined {
  if (isJobFinished(report)) return undefined;
  const { id, state, runs, problem } = report;
  const finished = runs.selected - runs.pending;
  const progress =
    state === 'selecting'
      ? `has selected ${counted(runs.selected, 'run')} so far`
      : `has handled ${finished} of ${counted(runs.selected, 'run')}`;
  return `${id} ${progress}${problem ? `, and is delayed by ${problem}` : ''}.`;
}

/** Passes each result to the printer once it is known, and resolves when the job has ended. */
export function followJob(
  first: JobReport,
  printer: ResultPrinter,
  options: SelectionOptions & { readonly cancelsOnInterrupt?: boolean },
): Promise<Result<void>> {
  const { clock, timers } = realPorts;
  const { data, tenant, cancelsOnInterrupt } = options;
  const { id } = first;
  const ask = async <Answer>(what: string, more: object = {}): Promise<Answer> => {
    const [path, body] = [`/v1/jobs/${what}`, { tenant, id, ...more }];
    // The results of a finished job can be read while no node is running.
    if (isJobFinished(first)) return valueIn(await askNode(data, { path, body, isReadOnly: true }));
    for (const untilMs = clock.monotonicMs() + OUTAGE_MS; ; await sleep(timers, POLL_MS_MAX)) {
      const answer = await clientOf(data).post<Answer>(path, body);
      if (answer.ok || !answer.error.retryable) return valueIn(answer);
      if (clock.monotonicMs() < untilMs) continue;
      printNote(`The job continues when a node is available: ${jobCommandOf(id, options)}`);
      return valueIn(answer);
    }
  };
  const place: { page: number | null; printed: number } = { page: 0, printed: 0 };
  const printKnown = async (isFinished: boolean): Promise<void> => {
    while (place.page !== null) {
      const { results, next } = await ask<JobResults>('results', { page: place.page });
      for (const result of results.slice(place.printed)) {
        if (result.outcome === 'pending' && !isFinished) return;
        printer.add(result);
        place.printed++;
      }
      [place.page, place.printed] = [next, 0];
    }
  };
  const interrupt = cancelsOnInterrupt ? abortOnStopSignal() : undefined;
  return resultOf(async () => {
    let [report, noteAtMs] = [first, clock.monotonicMs() + PROGRESS_MS];
    let isCancelled = false;
    for (let polls = 1; !isJobFinished(report); polls++) {
      await sleep(timers, Math.min(polls * POLL_MS, POLL_MS_MAX));
      if (interrupt?.signal.aborted && !isCancelled) {
        printNote(`Cancelling ${id}.`);
        await ask('cancel', { by: userName() });
        isCancelled = true;
      }
      report = await ask<JobReport>('report');
      if (report.state === 'running') await printKnown(false);
      const progress = clock.monotonicMs() >= noteAtMs && progressOf(report);
      if (!progress) continue;
      printNote(progress);
      noteAtMs = clock.monotonicMs() + PROGRESS_MS;
    }
    await printKnown(true);
    if (report.problem) valueIn(endedEarly(report));
  }).finally(interrupt?.release);
}

const endedEarly = ({ id, problem }: JobReport): Result<never> =>
  failure('ARGUMENT_INVALID', {
    argument: 'filter',
    found: `one for which ${id} has ended with ${problem}`,
    expected: 'one that selects at most a million runs, which the job can finish in 30 days',
  });
