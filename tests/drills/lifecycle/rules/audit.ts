/** The audit record of a call shares the write that starts it, so no crash or failover may separate the two. */
import { type History, nameOf } from '../history.ts';

export function* effectsAreAudited(history: History) {
  for (const report of history.runs)
    for (const { tool, path } of history.callsOf(report))
      if (!history.permits.has(`${report.run.correlationId} ${tool}`))
        yield `no audit log has a permit for the call of ${tool} at ${path} by ${nameOf(report)}`;
}
