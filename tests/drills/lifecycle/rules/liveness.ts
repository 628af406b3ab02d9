/** Once the faults have ended, every run finishes or names something that really holds it up. */
import { type History, isOpen, nameOf, type Report } from '../history.ts';
import { queueOf } from '../queues.ts';

/** A run lists the names of its handlers and background loops as waits, but they do not hold it up. */
const HANDLED = ['add', 'note', 'deposit'];

function isJustified(history: History, report: Report, wait: Report['waits'][number]): boolean {
  if (wait.kind === 'child') {
    const child = history.reports.get(wait.run);
    return child !== undefined && !child.input.isTimed && isOpen(history.latest(child.input.id));
  }
  if (wait.kind !== 'signal') return false;
  if (wait.name !== 'skein/concurrency') return wait.name === 'go';
  // A place that only the run's ancestors hold is never freed, which must be reported as a deadlock.
  return history.runs.some(
    (holder) =>
      queueOf(holder) === queueOf(report) &&
      isOpen(holder) &&
      !holder.waits.some(({ name }) => name === wait.name) &&
      !report.input.id.startsWith(`${holder.input.id}/`),
  );
}

export function* runsSettle(history: History) {
  for (const { kind, job, error } of history.requests)
    if (kind === 'start' && !error && !history.latest(job))
      yield `${job} was acknowledged, but has no run`;
  for (const report of history.runs) {
    const { run, workflow, error } = report;
    const waits = report.waits.filter(({ name }) => !HANDLED.includes(name));
    if (workflow.continuedAs && !history.reports.has(workflow.continuedAs))
      yield `the continuation of ${nameOf(report)} does not exist`;
    if (!isOpen(report)) continue;
    const parent = history.reports.get(workflow.parent);
    if (parent && !isOpen(parent)) yield `${nameOf(report)} outlives its parent`;
    const isAtRest =
      run.state === 'waiting' &&
      waits.length > 0 &&
      waits.every((wait) => isJustified(history, report, wait));
    if (!isAtRest)
      yield `${nameOf(report)} is still ${run.state}: ${error ?? JSON.stringify(waits)}`;
  }
}
