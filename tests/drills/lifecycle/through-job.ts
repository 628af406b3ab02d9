/** Acts on a workflow through a durable job, so that the rules for a single request also hold for jobs. */
import { failure, isJobFinished, type Result, success, within } from '../../../contracts/index.ts';
import type { JobRequest } from '../../../runtime/index.ts';
import type { World } from './execution.ts';

const REQUEST_MS = 10_000;
const POLL_MS = 200;

/** The label by which a filter finds the runs of one of the scenario's jobs, but not their children. */
export const labelsOfJob = (job: string) => ({ job });
export const hasLabel = ({ client }: World, job: string): boolean =>
  client.started.get(job)?.request?.labels?.job === job;

/** Resolves when the job has ended. The node that takes a request may crash, so each is repeated. */
export async function throughJob(
  { fleet, history, time, sleep }: World,
  job: string,
  request: Pick<JobRequest, 'action' | 'signal' | 'runKey'>,
): Promise<Result<unknown>> {
  const ask = async (send) => {
    for (; ; await sleep(POLL_MS)) {
      const answer = await within(time.timers, REQUEST_MS, send((await fleet.anyNode()).jobs));
      if (answer !== 'late' && answer.ok) return answer.value;
    }
  };
  const selection = { labels: [`job=${job}`] };
  const idempotencyKey = String(history.requests.length);
  const { id } = await ask((jobs) =>
    jobs.request({ ...request, selection, idempotencyKey, by: 'operator' }),
  );
  while (!isJobFinished(await ask((jobs) => jobs.report({ id })))) await sleep(POLL_MS);
  const [result] = (await ask((jobs) => jobs.results({ id }, 0))).results;
  if (result?.outcome === 'done') return success(undefined);
  if (result?.error) return { ok: false, error: result.error };
  // A job cannot select a run that retention has deleted since the client saw it.
  const run = history.latest(job)?.run.runId;
  const found = !result && run && (await (await fleet.anyNode()).query({ kind: 'run', run }));
  if (found && found.error?.code === 'RUN_NOT_FOUND') return found;
  return failure('RUN_CONFLICT', {
    runId: job,
    state: result?.detail ?? 'not selected',
    wish: request.action,
  });
}
