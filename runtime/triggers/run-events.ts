/** Lets the workflows and actors of a node publish the events of their tenant, and wait for them. */
import {
  type Failure,
  failure,
  isFailureEvent,
  resultOf,
  type TenantId,
  type TurnOutput,
} from '../../contracts/index.ts';
import { type RunEvents, refuseBeforeUpgrade } from '../../runs/index.ts';
import type { FailureEvents } from './failure-events.ts';
import type { TenantEvents, TenantEventsParts } from './tenant-events.ts';

const refuseEarlyCall = (method: string, format: number | undefined): Failure | undefined =>
  refuseBeforeUpgrade(method, format) &&
  failure('ARGUMENT_INVALID', {
    argument: method,
    found: 'a call that nodes of the previous release cannot serve',
    expected: 'none until `skein upgrade finalize` has run',
  });

/** Fails a turn that publishes before the upgrade is finalised. A node of release 454d930a could not read its outbox. */
export const refuseEarlyPublish = (
  { runs = [] }: Pick<TurnOutput, 'runs'>,
  format: number | undefined,
): Failure | undefined =>
  runs.some(({ action }) => action === 'publish')
    ? refuseEarlyCall('ctx.runs.publish', format)
    : undefined;

export function runEventsOf(
  events: TenantEvents,
  failures: FailureEvents,
  { format, refusal }: Pick<TenantEventsParts, 'format' | 'refusal'>,
): RunEvents {
  const refuseEarly = (method: string): Failure | undefined => refuseEarlyCall(method, format?.());
  const isDeleting = (tenant: TenantId): boolean => {
    const { details } = refusal(tenant)?.error ?? {};
    return details !== undefined && 'isDeleting' in details && details.isDeleting === true;
  };
  return {
    publish: async (tenant, event) =>
      refuseEarly('ctx.runs.publish') ??
      refusal(tenant) ??
      resultOf(() => events.publishChecked(tenant, event)),
    wait: async (tenant, request) =>
      refuseEarly('ctx.waitForEvent') ??
      refusal(tenant) ??
      resultOf(() =>
        isFailureEvent(request.name)
          ? failures.wait(tenant, request)
          : events.actor.ask(tenant, 'wait', request),
      ),
    release: (tenant, release) =>
      resultOf(async () => {
        // A message would create the actor of a tenant again that is being deleted.
        for (let hasMore = !refuseEarly('release') && !isDeleting(tenant); hasMore;)
          hasMore = await events.actor.ask(tenant, 'release', release);
      }),
  };
}
