/** A fault of calls stays within its scope. The other rules excuse only the runs and calls that a fault has hit. */
import type { History } from '../history.ts';
import { REPAIRED_TENANT, SUBSCRIBER } from '../scenario.ts';

/** The workflow and the tenant come from the report of the run, and not from the node that injects the fault. */
export function* faultsStayInScope(history: History) {
  for (const { cause, subject, runId } of history.hits) {
    const { plan, tenant } = history.reports.get(runId)?.run ?? {};
    const [, actorKind] = /^(\w+)\//.exec(subject) ?? [];
    const work = {
      ...(actorKind ? { actorKind } : { tool: subject }),
      workflow: subject === 'notify' ? SUBSCRIBER : plan,
      // Only one tenant has reminders, messages and clients of actors. The history has no runs of subscribers.
      tenant: subject === 'notify' ? cause.scope.tenant : runId ? tenant : REPAIRED_TENANT,
    };
    const isOutside =
      (actorKind && !cause.scope.actorKind) ||
      Object.entries(cause.scope).some(([name, value]) => work[name] !== value);
    if (isOutside)
      yield `${cause.fault} of ${JSON.stringify(cause.scope)} hit ${JSON.stringify(work)}`;
  }
}
