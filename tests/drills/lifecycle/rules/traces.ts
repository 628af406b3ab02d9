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
