/** Frees the ID of a finished job, and starts the same steps under it as a new job. */

import type { World } from './execution.ts';
import { isOpen, type Report } from './history.ts';
import { type Deletion, type Job, rootOf } from './scenario.ts';
import { labelsOfJob } from './through-job.ts';

const POLL_MS = 2_000;
const FINISH_MS = 10_000;
/** This exceeds the short retention period and the interval of the sweep that enforces it. */
const DELETION_MS = 150_000;

/** Returns what `find` returns first, or undefined after `waitMs`. */
async function poll<T>(
  { time, sleep }: World,
  waitMs: number,
  find: () => Promise<T | undefined>,
): Promise<T | undefined> {
  const untilMs = time.clock.monotonicMs() + waitMs;
  for (;;) {
    const found = await find();
    if (found || time.clock.monotonicMs() >= untilMs) return found;
    await sleep(POLL_MS);
  }
}

/** Returns the first run of the newest job that has an ID of its caller's choice, and no unfinished run. */
async function finishedJob({ client, history }: World): Promise<Report | undefined> {
  if (!(await client.observe())) return undefined;
  const [, found] =
    [...client.started].findLast(([job, { request }]) => {
      const latest = history.latest(job);
      const hasOpenRun = history.runs.some((each) => rootOf(each.input.id) === job && isOpen(each));
      return request && latest && !latest.workflow.continuedAs && !hasOpenRun;
    }) ?? [];
  return found && history.reports.get(found.runId);
}

async function isDeleted({ fleet }: World, { run }: Report): Promise<boolean> {
  const report = await (await fleet.anyNode()).query({ kind: 'run', run: run.runId });
  return report.error?.code === 'RUN_NOT_FOUND';
}

/** Returns what has deleted the run, because retention may come first. */
async function erase(world: World, first: Report): Promise<Deletion | undefined> {
  const { client, fleet, history } = world;
  const { run, input } = first;
  if (await isDeleted(world, first)) return 'retention';
  await client.control({ kind: 'erase', job: input.id }, (_, runId, { erasures }) =>
    erasures.request(run.tenant, { target: { run: runId }, by: 'operator' }),
  );
  const { reply } = history.requests.at(-1);
  if (!reply) return undefined;
  const done = await poll(world, DELETION_MS, async () => {
    const report = await (await fleet.anyNode()).erasures.report(run.tenant, reply.id);
    return report.value?.state === 'done' ? report.value : undefined;
  });
  if (!done) throw new Error(`the erasure of ${input.id} did not finish`);
  return done.erased.runs > 0 ? 'erasure' : 'retention';
}

async function expire(world: World, first: Report): Promise<Deletion | undefined> {
  const { history } = world;
  const { succeededMs, failedMs } = history.scenario.keep;
  const hasFailed = history.latest(first.input.id).run.state === 'failed';
  if ((hasFailed ? failedMs : succeededMs) > DELETION_MS) return undefined;
  return (await poll(world, DELETION_MS, () => isDeleted(world, first))) ? 'retention' : undefined;
}

/** Does nothing if no job finishes soon, or if retention keeps the job for long. */
export async function reuseId(world: World, wanted: Deletion, id: string): Promise<void> {
  const { client } = world;
  const first = await poll(world, FINISH_MS, () => finishedJob(world));
  if (!first) return;
  const { request } = client.started.get(first.input.id);
  const after = await (wanted === 'erasure' ? erase : expire)(world, first);
  if (!after) return;
  // A later request for the first job would reach the second.
  client.started.delete(first.input.id);
  const input: Job = { ...request.input, id, reuses: { job: first.input.id, after } };
  await client.start(
    { kind: 'start', job: id },
    { ...request, input, labels: labelsOfJob(id), context: { job: id } },
  );
}
