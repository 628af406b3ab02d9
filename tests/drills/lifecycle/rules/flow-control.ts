/** Flow control is judged by what the tools see, and not by the engine's own admissions. */
import { type History, nameOf, type Period, type Report } from '../history.ts';
import { queuesOf } from '../queues.ts';
import { limitsOf } from '../releases.ts';

/** The time from a decision of flow control until the code of a run has been loaded. */
const LATENCY_MS = 500;

const isSteered = (history: History, report: Report): boolean =>
  history.requestsFor(report, 'pause', 'cancel', 'retry').length > 0;
const isRequested = ({ input, workflow }: Report): boolean => !input.round && !workflow.parent;

/** A run holds its place from its first call to its last, except between a failure and its retry. */
function busyPeriods(history: History, report: Report): Period[] {
  const retries = history.requestsFor(report, 'retry');
  const tries = Map.groupBy(history.callsOf(report), (call) =>
    retries.findLast(({ fromMs }) => fromMs <= call.fromMs),
  );
  return [...tries.values()].map((calls) => ({
    fromMs: calls[0].fromMs,
    untilMs: Math.max(...calls.map(({ untilMs }) => untilMs)),
  }));
}

export function* concurrencyHolds(history: History) {
  for (const queue of queuesOf(history, 'concurrency')) {
    const periods = new Map(queue.map((report) => [report, busyPeriods(history, report)]));
    for (const { fromMs: atMs } of [...periods.values()].flat()) {
      const { limit } = limitsOf(queue[0].run.plan, history.newestRelease(atMs)).concurrency;
      const busy = queue.filter((report) =>
        periods.get(report).some(({ fromMs, untilMs }) => fromMs <= atMs && atMs <= untilMs),
      );
      if (busy.length > limit)
        yield `${busy.map(nameOf).join(', ')} executed at once, with a limit of ${limit}`;
    }
  }
}

export function* rateLimitHolds(history: History) {
  for (const queue of queuesOf(history, 'rateLimit')) {
    for (const atMs of queue.flatMap((report) => history.startOf(report) ?? [])) {
      const { limit, per } = limitsOf(queue[0].run.plan, history.newestRelease(atMs)).rateLimit;
      const recent = queue.filter((report) => {
        const agoMs = atMs - history.startOf(report);
        return agoMs >= 0 && agoMs < per - LATENCY_MS;
      });
      if (recent.length > limit)
        yield `${recent.map(nameOf).join(', ')} started within ${per} ms, with a limit of ${limit}`;
    }
  }
}

/** A run whose node is down may be overtaken, as may one that an operator has held back. */
export function* queuesKeepOrder(history: History) {
  const isAhead = (one: Report, other: Report): boolean => {
    const lead = (one.input.priority ?? 0) - (other.input.priority ?? 0);
    if (one.run.startedAtMs < other.run.startedAtMs) return lead >= 0;
    // With two limits, the other run may have passed the first before this one arrived.
    const hasOneLimit = Object.keys(limitsOf(one.run.plan)).length === 1;
    return lead > 0 && hasOneLimit && one.run.startedAtMs + LATENCY_MS < history.startOf(other);
  };
  for (const queue of [...queuesOf(history, 'concurrency'), ...queuesOf(history, 'rateLimit')]) {
    const runs = queue.filter((report) => isRequested(report) && !isSteered(history, report));
    for (const one of runs) {
      const overtaker = runs.find(
        (other) =>
          isAhead(one, other) &&
          history.startOf(other) + LATENCY_MS < history.startOf(one) &&
          !history.isDisturbed(one.run.startedAtMs, history.startOf(other) + LATENCY_MS),
      );
      if (overtaker) yield `${nameOf(overtaker)} overtook ${nameOf(one)}`;
    }
  }
}

export function* debounceKeepsLatest(history: History) {
  for (const { run, error, input } of history.failures) {
    const winner = history.reports.get(/later run (run-\w+)/.exec(error)?.[1]);
    const isOwnError = winner && history.startOf(history.reports.get(run.runId)) === undefined;
    if (
      isOwnError &&
      winner.run.startedAtMs < run.startedAtMs &&
      history.requestsFor(winner, 'retry').length === 0
    )
      yield `${input.id} was dropped in favour of the earlier ${nameOf(winner)}`;
  }
}

export function* debounceWaitsForQuiet(history: History) {
  for (const queue of queuesOf(history, 'debounce')) {
    const { for: quietMs, maxWait } = limitsOf(queue[0].run.plan).debounce;
    const runs = queue.filter((report) => isRequested(report) && !isSteered(history, report));
    for (const report of runs) {
      const atMs = history.startOf(report);
      const isOverdue = queue.some((other) => {
        const wasDropped = history.failures.some(({ run }) => run.runId === other.run.runId);
        return wasDropped && atMs - other.run.startedAtMs >= maxWait - LATENCY_MS;
      });
      if (isOverdue || history.isDisturbed(report.run.startedAtMs, atMs)) continue;
      const recent = runs.find((other) => {
        const agoMs = atMs - other.run.startedAtMs;
        return agoMs < quietMs - LATENCY_MS && (other === report || agoMs > LATENCY_MS);
      });
      if (recent)
        yield `${nameOf(report)} started within ${quietMs} ms of the arrival of ${nameOf(recent)}`;
    }
  }
}

export function* debounceWaitIsBounded(history: History) {
  for (const queue of queuesOf(history, 'debounce')) {
    const { maxWait } = limitsOf(queue[0].run.plan).debounce;
    if (queue.some((report) => isSteered(history, report) || report.workflow.parent)) continue;
    const runs = queue.filter(isRequested);
    for (const report of runs) {
      const fromMs = report.run.startedAtMs;
      const dueMs = fromMs + maxWait + LATENCY_MS;
      const isServed = runs.some(
        (other) => fromMs <= history.startOf(other) && history.startOf(other) <= dueMs,
      );
      if (!isServed && !history.isDisturbed(fromMs, dueMs))
        yield `no run started within ${maxWait} ms of the arrival of ${nameOf(report)}`;
    }
  }
}
