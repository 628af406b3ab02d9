/** Runs and requests end as their callers can expect. */
import { INJECTED_FAILURE } from '../../../../actors/faults/application-faults.ts';
import { type History, isOpen, isRecorded, nameOf, type Report } from '../history.ts';
import { limitsOf } from '../releases.ts';
import { stepsOf } from '../scenario.ts';
import { outageTimeIn } from '../services.ts';

/** An operator cancels a run, and so does the failure of an ancestor. */
const isCancelled = (history: History, report: Report): boolean =>
  history.requestsFor(report, 'cancel').length > 0 ||
  history.failures.some((other) => report.input.id.startsWith(`${other.input.id}/`));

function hasCause(history: History, report: Report): boolean {
  const { run, input, error, workflow } = report;
  const children = history.failures.filter((child) => child.workflow.parent === run.runId);
  // The failure of a child is judged by itself.
  if (children.some((child) => !child.input.isTimed && child.run.code === run.code)) return true;
  if (error.includes(INJECTED_FAILURE))
    return history.hitsOn(run.runId, 'failing-calls').length > 0;
  switch (run.code) {
    case 'RUN_CANCELLED':
      return (
        isCancelled(history, report) ||
        (limitsOf(run.plan).debounce !== undefined && !(history.startOf(report) < run.changedAtMs))
      );
    case 'RUN_EXPIRED':
      return input.startByMs <= run.changedAtMs && !(history.startOf(report) < run.changedAtMs);
    case 'TOOL_TIMEOUT':
      return input.isTimed === true;
    case 'EFFECT_UNKNOWN':
      return (
        history.requestsFor(report, 'cancel').length > 1 ||
        history.hitsOn(run.runId, 'lost-answers').length > 0 ||
        history.downtimes.some(
          ({ kind, fromMs }) =>
            kind === 'crash' && run.startedAtMs <= fromMs && fromMs <= run.changedAtMs,
        )
      );
    case 'WORKFLOW_DEADLOCKED':
      return workflow.parent !== null && limitsOf(run.plan).concurrency !== undefined;
    case 'SKILL_NOT_FOUND':
      // A name that no node had ever had when the run started counts as misspelt.
      return error.includes('chrage') || run.startedAtMs < history.invoiceSinceMs;
    default:
      return outageTimeIn(error) !== undefined;
  }
}

/** A deploy, a drain and retention are no cause. A crash or a lost answer is one only for an effect in doubt. */
export function* failuresHaveCauses(history: History) {
  for (const report of history.failures)
    if (!hasCause(history, report))
      yield `${nameOf(report)} failed with ${report.run.code}: ${report.error}`;
}

/** Only a retry starts the code of a run after its deadline. */
export function* deadlinesHold(history: History) {
  for (const report of history.runs) {
    const { startByMs, round, reuses } = report.input;
    const isExempt = round || reuses || history.requestsFor(report, 'retry').length > 0;
    if (!isExempt && history.startOf(report) > startByMs)
      yield `${nameOf(report)} started ${history.startOf(report) - startByMs} ms after its deadline`;
  }
}

/** The generated code never acts on an outage. */
export function* oneRetryIsEnough(history: History) {
  for (const { kind, job, error, fromMs } of history.requests) {
    if (kind !== 'retry') continue;
    const failures = history.failures.filter(({ input }) => input.id === job);
    const before = failures.findLast(({ run }) => run.changedAtMs <= fromMs);
    if (!before || outageTimeIn(before.error) === undefined) continue;
    if (error?.code === 'RUN_CONFLICT' && !error.message.includes('superseded'))
      yield `the retry of ${job} was refused: ${error.message}`;
    const after = failures.find(({ run }) => run.changedAtMs > fromMs);
    if (error || !after) continue;
    const isStale = outageTimeIn(after.error) < fromMs || after.error.includes('parent has ended');
    if (isStale) yield `${job} failed with an error from before its retry: ${after.error}`;
  }
}

/** Each release can take over from the other, except that release 1 lacks the patched calls. */
export function* upgradesUseDeployedCode(history: History) {
  const upgrades = history.requests.filter(({ kind }) => kind === 'upgrade');
  for (const [job, requests] of Map.groupBy(upgrades, (request) => request.job)) {
    const hasPatch = history.runs.some(
      ({ input }) => input.id === job && stepsOf(input).some(([, { kind }]) => kind === 'patch'),
    );
    for (const { error, releases } of requests)
      if (
        !(hasPatch && releases.includes(1)) &&
        ['WORKFLOW_DIVERGED', 'UPGRADE_REFUSED'].includes(error?.code)
      )
        yield `the upgrade of ${job} was refused: ${error.message}`;
    const { error, releases } = requests.at(-1);
    const release = history.latest(job)?.output?.release;
    if (!error && release && !releases.includes(release))
      yield `${job} finished on release ${release} after an upgrade to ${releases}`;
  }
}

/** The ID of its first run reaches a workflow until its last run has finished. */
export function* unfinishedWorkflowsAreFound(history: History) {
  for (const { kind, job, error, untilMs } of history.requests) {
    const latest = history.latest(job);
    const isUnfinished = latest && (isOpen(latest) || latest.run.changedAtMs > untilMs);
    const hadFailed = history.failures.some(
      ({ input, run }) => input.id === job && run.changedAtMs <= untilMs,
    );
    const isMissed = error?.code === 'RUN_NOT_FOUND' || error?.details?.state === 'succeeded';
    if (isMissed && isUnfinished && !hadFailed)
      yield `${kind} did not reach the unfinished ${job}: ${error.message}`;
  }
}

/** Other rules judge the refusals that depend on the state of a run. */
export function* requestsAreServed(history: History) {
  const judged = ['RUN_CONFLICT', 'RUN_NOT_FOUND', 'WORKFLOW_DIVERGED', 'UPGRADE_REFUSED'];
  for (const { kind, job, error, fromMs, untilMs } of history.requests) {
    if (!error || (judged.includes(error.code) && !kind.endsWith('start'))) continue;
    const hasCancel = history.requests.some((each) => each.kind === 'cancel' && each.job === job);
    if (isRecorded(error) || (kind === 'update' && error.code === 'RUN_CANCELLED' && hasCancel))
      continue;
    if (!error.retryable || !history.isDisturbed(fromMs, untilMs))
      yield `${kind} of ${job} failed with ${error.code}: ${error.message}`;
  }
}
