/** Shows the progress of the jobs on runs, and each run that a job has skipped or failed to change. */
import { useState } from 'preact/hooks';
import type { JobReport, JobResult, JobScope, SkeinClient } from 'skein/client';
import { isJobFinished, SKIP_REASONS } from '../../../contracts/runs/run-jobs.ts';
import { Problem } from './components.tsx';
import { runCount, whole } from './format.ts';
import { ACTIONS } from './job-actions.ts';
import { ago, useAction, useQuery } from './session.ts';

const EVERY_MS = 1_000;
const LISTED_MAX = 50;
const PAGES_MAX = 50;
const SKIPPED: Readonly<Record<string, string>> = SKIP_REASONS;

interface JobsProps {
  readonly client: SkeinClient;
  readonly scope: JobScope;
  readonly mayAct: boolean;
}

function summaryOf(job: JobReport): string {
  const { action, state, runs, dryRun, problem } = job;
  const { verb, ongoing, done } = ACTIONS[action];
  if (state === 'selecting') return 'Finding the runs …';
  if (state === 'running')
    return `${ongoing} ${runCount(runs.selected)} …${problem ? ` Delayed by ${problem}.` : ''}`;
  const skipped = runs.skipped > 0 ? `${whole(runs.skipped)} skipped.` : [];
  const parts = dryRun
    ? [`Preview: ${verb.toLowerCase()} would apply to ${runCount(runs.pending)}.`, skipped]
    : [
        `${done} ${whole(runs.done)} of ${runCount(runs.selected)}.`,
        skipped,
        runs.failed > 0 ? `${whole(runs.failed)} could not be ${done.toLowerCase()}.` : [],
        runs.pending > 0 ? `Stopped with ${whole(runs.pending)} remaining.` : [],
      ];
  return [...parts, problem ?? []].flat().join(' ');
}

async function exceptionsOf(
  { client, scope }: JobsProps,
  job: JobReport,
): Promise<readonly JobResult[]> {
  const wanted = Math.min(LISTED_MAX, job.runs.skipped + job.runs.failed);
  const found: JobResult[] = [];
  let cursor: string | null = '0';
  for (let pages = 0; cursor !== null && found.length < wanted && pages < PAGES_MAX; pages++) {
    const { runs, next } = await client.jobRuns(job.id, { ...scope, cursor });
    found.push(...runs.filter(({ reason }) => reason !== undefined));
    cursor = next;
  }
  return found.slice(0, wanted);
}

function JobCard(props: JobsProps & { job: JobReport; onDismiss: () => void }) {
  const { client, scope, mayAct, job, onDismiss } = props;
  const { id, runs } = job;
  const isFinished = isJobFinished(job);
  const stopping = useAction();
  const { value: exceptions = [] } = useQuery(
    async () => (isFinished ? exceptionsOf(props, job) : []),
    0,
    [isFinished],
  );
  const unlisted = runs.skipped + runs.failed - exceptions.length;
  return (
    <section class={`card ${runs.failed > 0 ? 'problem' : ''}`} aria-label="Bulk action">
      <div class="row">
        <strong role="status">{summaryOf(job)}</strong>
        {!isFinished && (
          <>
            <progress
              aria-label="Progress"
              value={runs.selected - runs.pending}
              max={runs.selected || 1}
            />
            <span class="dim">{whole(runs.done)} done. It continues if you leave this page.</span>
          </>
        )}
        {(isFinished || mayAct) && (
          <button
            type="button"
            class="end"
            onClick={
              isFinished ? onDismiss : () => stopping.work(() => client.cancelJob(id, scope))
            }
          >
            {isFinished ? 'Dismiss' : 'Stop'}
          </button>
        )}
      </div>
      <Problem text={stopping.problem} />
      {exceptions.length > 0 && (
        <ul class="plain lines report">
          {exceptions.map(({ run, outcome, reason = '', detail }) => (
            <li key={run} class="breaks">
              <a class="id" href={`#/runs/${run}`}>
                {run}
              </a>{' '}
              <span class={outcome === 'failed' ? 'error' : 'dim'}>
                {outcome === 'failed' ? reason : `skipped like all ${SKIPPED[reason] ?? reason}`}
                {detail && `: ${detail}`}
              </span>
            </li>
          ))}
          {unlisted > 0 && (
            <li class="dim">
              <code>skein runs jobs {id}</code> lists the other {whole(unlisted)}.
            </li>
          )}
        </ul>
      )}
    </section>
  );
}

/** Returns the cards of the unfinished and the chosen job, the list of earlier ones, and a function that chooses one. */
export function useJobReports(props: JobsProps) {
  const { client, scope } = props;
  const [chosen, setChosen] = useState<string | undefined>();
  const { value: jobs = [] } = useQuery(
    () => client.jobs(scope),
    chosen ? EVERY_MS : 5 * EVERY_MS,
    [scope.allTenants],
  );
  const cards = jobs
    .filter((job) => !isJobFinished(job) || job.id === chosen)
    .map((job) => (
      <JobCard key={job.id} {...props} job={job} onDismiss={() => setChosen(undefined)} />
    ));
  const finished = jobs.filter((job) => isJobFinished(job) && !job.dryRun);
  const earlier = finished.length > 0 && (
    <details class="card">
      <summary>Earlier actions on many runs</summary>
      <ul class="plain lines report">
        {finished.map((job) => (
          <li key={job.id} class="row">
            {summaryOf(job)}
            <span class="dim">
              {job.by}, {ago(job.requestedAt)}
            </span>
            <button type="button" class="end" onClick={() => setChosen(job.id)}>
              Details
            </button>
          </li>
        ))}
      </ul>
    </details>
  );
  return { cards, earlier, show: setChosen };
}
