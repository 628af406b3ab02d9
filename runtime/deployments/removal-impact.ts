/** Says what work is left without code when an actor kind or a workflow is removed altogether. These are pure functions. */
import type { Census } from '../../cluster/index.ts';
import { counted, type DeploymentImpact } from '../../contracts/index.ts';
import type { WaitingDelivery } from './impact.ts';
import type { ScheduledStart } from './workflow-work.ts';

export function impactOfRemovedKind(kind: string, census: Census): readonly DeploymentImpact[] {
  const count = census.reduce((sum, { actors }) => sum + actors, 0);
  if (count === 0) return [];
  const newest = Math.max(...census.map(({ stateVersion }) => stateVersion));
  const needed = newest > 1 ? `has the actor at state version ${newest} or later` : 'has the actor';
  const message = `No code is left for ${counted(count, `stored ${kind} actor`)}. The state is kept, and calls fail until new code ${needed}.`;
  return [
    { kind: 'actor', name: kind, severity: 'warning', count, message },
    ...pendingWork(
      kind,
      'reminder',
      census.flatMap(({ reminders }) => reminders),
    ),
    ...pendingWork(
      kind,
      'method',
      census.flatMap(({ messages }) => messages),
    ),
  ];
}

/** A check cannot read the actors of a removed kind, because no node hosts them until new code is deployed. */
export function impactOfUnreadKind(kind: string): DeploymentImpact {
  const message = `Removed code may have left stored ${kind} actors, which this code would take over. They cannot be checked before the deploy, which reports on them.`;
  return { kind: 'actor', name: kind, severity: 'warning', count: 0, message };
}

function pendingWork(
  actor: string,
  kind: 'reminder' | 'method',
  counts: Census[number]['reminders'],
): readonly DeploymentImpact[] {
  return Array.from(
    Map.groupBy(counts, ([handler]) => handler),
    ([handler, alike]): DeploymentImpact => {
      const count = alike.reduce((sum, [, each]) => sum + each, 0);
      const name = `${actor}.${handler}`;
      const work = counted(count, kind === 'reminder' ? 'pending reminder' : 'waiting message');
      const message = `No code is left for ${work} of ${name}. That work waits until new code has the handler.`;
      return { kind, name, severity: 'error', count, message };
    },
  );
}

export function impactOfRemovedWorkflow(
  name: string,
  deliveries: readonly WaitingDelivery[],
  schedules: readonly ScheduledStart[],
): readonly DeploymentImpact[] {
  const isOwn = ({ workflow }: { readonly workflow: string }): boolean => workflow === name;
  const findingOf = (count: number, noun: string, fate: string): readonly DeploymentImpact[] => {
    const message = `No code is left for ${counted(count, noun)} of the workflow ${name}. ${fate} until new code has the workflow.`;
    return count > 0 ? [{ kind: 'workflow', name, severity: 'error', count, message }] : [];
  };
  const events = deliveries.filter(isOwn).reduce((sum, { count }) => sum + count, 0);
  return [
    ...findingOf(events, 'waiting event', 'That work waits'),
    ...findingOf(schedules.filter(isOwn).length, 'schedule', 'Each start fails'),
  ];
}
