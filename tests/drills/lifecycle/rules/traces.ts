/** The client starts each job in a trace of its own. */
import { isInTrace } from '../../../../contracts/index.ts';
import { type History, nameOf } from '../history.ts';
import { rootOf, traceIdOfJob } from '../scenario.ts';

/** Children and continuations stay in the trace of their job, through retries, upgrades and failovers. */
export function* runsStayInTheirTrace(history: History) {
  for (const report of history.runs) {
    if (history.requestsFor(report, 'start').length === 0) continue;
    if (!isInTrace(report.run.correlationId, traceIdOfJob(rootOf(report.input.id))))
      yield `${nameOf(report)} is not in the trace that started its job`;
  }
}

/** Every call of a job has the context of its start, whatever has happened to its runs. */
export function* callsKeepTheirContext({ calls, requests }: History) {
  const started = new Set(requests.flatMap(({ kind, job }) => (kind === 'start' ? job : [])));
  for (const { path, tool, callerContext } of calls)
    if (started.has(rootOf(path)) && callerContext?.job !== rootOf(path))
      yield `the call of ${tool} at ${path} had the context ${JSON.stringify(callerContext)}`;
}
