/** The model's schedule has `overlap: wait`. */
import { type History, isOpen } from '../history.ts';
import { SCHEDULE_PERIOD_MS } from '../scenario.ts';

/** A schedule polls its previous run. */
const LATENCY_MS = 7_000;

export function* schedulesWait(history: History) {
  const runs = history.runs.filter(({ input }) => input.isScheduled);
  runs.sort((a, b) => a.run.startedAtMs - b.run.startedAtMs);
  for (const [at, report] of runs.entries()) {
    const { startedAtMs, changedAtMs } = report.run;
    const endMs = isOpen(report) ? Number.POSITIVE_INFINITY : changedAtMs;
    const nextMs = runs[at + 1]?.run.startedAtMs ?? Number.POSITIVE_INFINITY;
    if (nextMs < endMs)
      yield `scheduled run ${at + 2} started before the previous one had finished`;
    const occurrenceMs = (Math.floor(startedAtMs / SCHEDULE_PERIOD_MS) + 1) * SCHEDULE_PERIOD_MS;
    const dueMs = Math.max(occurrenceMs, endMs) + LATENCY_MS;
    if (dueMs < Math.min(nextMs, history.healedAtMs) && !history.isDisturbed(startedAtMs, dueMs))
      yield `scheduled run ${at + 2} did not start when it was due and the previous one had finished`;
  }
}
