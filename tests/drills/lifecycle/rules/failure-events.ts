/** Each failure starts each subscriber once: the platform's, and that of its own tenant. */
import { DEFAULT_TENANT, FAILURE_EVENTS } from '../../../../contracts/index.ts';
import { type History, nameOf, type Report } from '../history.ts';
import { REPAIRED_TENANT, SUBSCRIBER, SWEPT_MS } from '../scenario.ts';

const FAILURES_MIN = 5;

const namesFor = (tenant: string, { own, any }: { own: string; any: string }): string[] =>
  tenant === REPAIRED_TENANT ? [own, any] : [any];

/** If its node stops first, the event of a run is lost with a retry or a deletion before the sweep. */
function mayBeLost(history: History, report: Report): boolean {
  const { changedAtMs } = report.run;
  const isGone =
    history.scenario.keep.failedMs < SWEPT_MS ||
    history.requestsFor(report, 'retry', 'erase').some(({ untilMs }) => untilMs >= changedAtMs);
  return isGone && history.isDisturbed(changedAtMs, changedAtMs + 1_000);
}

export function* failedRunsPublishOnce(history: History) {
  if (!history.scenario.hasSubscribers) return;
  const failures = history.failures.filter(({ run }) => run.code !== 'RUN_CANCELLED');
  const events = history.events.filter(({ runId, workflow }) => runId && workflow !== SUBSCRIBER);
  // The history renames a run whose ID has been reused.
  const idOf = ({ runId, correlationId }) => `${runId.split(' ')[0]} ${correlationId}`;
  const byRun = Map.groupBy(failures, ({ run }) => idOf(run));
  for (const event of events) {
    const [failure] = byRun.get(idOf(event)) ?? [];
    if (!failure || !namesFor(failure.run.tenant, FAILURE_EVENTS.run).includes(event.name))
      yield `${event.name} reported ${event.runId}, which is no failure for that subscriber`;
  }
  for (const [id, all] of byRun)
    for (const name of namesFor(all[0].run.tenant, FAILURE_EVENTS.run)) {
      const { length } = events.filter((event) => event.name === name && idOf(event) === id);
      const least = all.filter((each) => !mayBeLost(history, each)).length;
      if (length < least || length > all.length)
        yield `${nameOf(all[0])} failed ${all.length} times, and ${name} arrived ${length} times`;
    }
}

export function* stuckWorkPublishesOnce(history: History) {
  if (!history.scenario.hasSubscribers) return;
  for (const name of namesFor(REPAIRED_TENANT, FAILURE_EVENTS.actor)) {
    const events = history.events.filter((event) => event.name === name);
    for (const [id, { length }] of Map.groupBy(events, (event) => event.id))
      if (length > 1) yield `${name} arrived ${length} times for ${id}`;
    for (const { id, work, failures } of history.listed)
      if (failures >= FAILURES_MIN && !events.some((event) => event.id === id))
        yield `${work} failed ${failures} times, and ${name} did not arrive`;
  }
}

/** The model's handlers fail. Only the platform hears of that, and only if the handler is a tenant's. */
export function* handlersDoNotLoop({ events }: History) {
  for (const { name, tenant, workflow } of events)
    if (workflow === SUBSCRIBER && (name === FAILURE_EVENTS.run.own || tenant === DEFAULT_TENANT))
      yield `${name} reported a handler to its own tenant, ${tenant}`;
}

export function* thePlatformHearsOfHandlers(history: History) {
  const { events, scenario } = history;
  // A handler that fails during a downtime may be deleted before the sweep.
  if (scenario.keep.failedMs < SWEPT_MS && history.downtimes.length > 0) return;
  for (const { name, handler } of events) {
    if (name !== FAILURE_EVENTS.run.own && name !== FAILURE_EVENTS.actor.own) continue;
    const { length } = events.filter((each) => each.runId === handler && each.causedByHandler);
    if (length !== 1) yield `the platform heard ${length} times of the failed handler ${handler}`;
  }
}
