/** Publishes the events about failed runs and failing actors, to their tenant and to the platform. */
import { hash } from 'node:crypto';
import type { FailureNotice } from '../../cluster/index.ts';
import {
  type ActorFailingEvent,
  type CorrelationId,
  causedBy,
  DEFAULT_TENANT,
  DEPLOYMENT_LABEL,
  errorOf,
  FAILED_TENANT_LABEL,
  FAILURE_EVENTS,
  HANDLES_FAILURE_LABEL,
  LIMITS,
  markedAsHandler,
  type Result,
  type RunFailedEvent,
  type RunPosition,
  resultOf,
  type TenantId,
  valueIn,
} from '../../contracts/index.ts';
import {
  type EventSeries,
  PARENT_LABEL,
  type RunFilter,
  type RunRecord,
  type RunSummary,
  type WaitAnswer,
  type WaitRequest,
} from '../../runs/index.ts';
import type { DeployedCode } from '../../skills/index.ts';
import { failureEventsIn } from '../deployments/failure-subscriptions.ts';
import { TenantActor, type TenantActorOf } from '../services/tenant-actor.ts';
import { failureSweep, SWEEP_LAG_MS, type SweepParts, type SweptPage } from './failure-sweep.ts';
import type { TenantEvents, TenantEventsParts } from './tenant-events.ts';

export interface FailureEventsParts extends TenantEventsParts, Pick<SweepParts, 'isSubscribed'> {
  readonly searchRuns: (filter: RunFilter) => Promise<Result<readonly RunSummary[]>>;
  /** Receives the reason why an event has to wait for the sweep. */
  readonly onDelayed: (reason: string) => void;
}

/** What a run's record and its entry in a list have in common. Both must give the same event. */
type FailedRun = Pick<
  RunSummary,
  'runId' | 'tenant' | 'plan' | 'correlationId' | 'code' | 'elapsedMs' | 'labels'
>;

interface FailureEvent {
  readonly names: (typeof FAILURE_EVENTS)[keyof typeof FAILURE_EVENTS];
  readonly id: string;
  readonly payload: RunFailedEvent | ActorFailingEvent;
}

const PAGE = 50;
/** This ends the loop of a handler that retries the failed run. */
export const FAILURES_PER_RUN_MAX = 10;
/** This ends the loop of a handler of the platform that starts failing work in another tenant. */
export const HANDLER_FAILURES_MAX = 100;

export class FailureEvents {
  readonly actor: TenantActorOf<ReturnType<typeof failureSweep>>;
  readonly #parts: FailureEventsParts;
  readonly #events: TenantEvents;

  constructor(parts: FailureEventsParts, events: TenantEvents) {
    this.#parts = parts;
    this.#events = events;
    const publishPage: SweepParts['publishPage'] = (tenant, page) => this.#sweep(tenant, page);
    const isSubscribed: SweepParts['isSubscribed'] = async (tenant) =>
      (await parts.isSubscribed(tenant)) || this.#isAnyAwaited(tenant);
    this.actor = new TenantActor(failureSweep({ publishPage, isSubscribed }), parts);
  }

  /** Whether this node knows that some tenant has ever subscribed. Until then, a failure costs nothing. */
  get isInUse(): boolean {
    return this.actor.isHosted;
  }

  /** Learns of the subscribers in the background, before the node's first failures. The node's upkeep repeats that. */
  start(): void {
    void resultOf(() => this.actor.hostIfUsed());
  }

  /** Prepares for the subscribers of a version that is about to be stored. Rejects if that is not durable. */
  async subscribe(tenant: string, code: DeployedCode): Promise<void> {
    if (failureEventsIn(code).length > 0) await this.actor.ask(tenant, 'subscribe', null);
  }

  /** Serves a run's wait for a failure event. Rejects if that is not durable. */
  async wait(tenant: TenantId, request: WaitRequest): Promise<WaitAnswer> {
    const { name, sinceMs, nowMs } = request;
    await this.actor.ask(tenant, 'subscribe', { sinceMs });
    const wasAwaited = await this.#events.isAwaited(tenant, name);
    const answer = await this.#events.actor.ask(tenant, 'wait', request);
    // The failures that nothing has awaited have no event yet, and the sweep would take minutes to get to them.
    if (!wasAwaited && answer.isRegistered)
      this.#catchUp(tenant, {
        endedSinceMs: Math.floor(Math.max(sinceMs, nowMs - LIMITS.recentEventMs)),
        endedUntilMs: Math.floor(nowMs + SWEEP_LAG_MS),
      }).catch((thrown) => this.#parts.onDelayed(errorOf(thrown).message));
    return answer;
  }

  async #catchUp(tenant: TenantId, page: SweptPage): Promise<void> {
    const after = await this.#sweep(tenant, page);
    if (after) await this.#catchUp(tenant, { ...page, after });
  }

  /** A run that waits for a failure event has put the sweep in use, so other clusters are spared the question. */
  async #isAwaited(tenant: TenantId, name: string): Promise<boolean> {
    return (await this.actor.hostIfUsed()) && this.#events.isAwaited(tenant, name);
  }

  async #isAnyAwaited(tenant: TenantId): Promise<boolean> {
    for (const name of Object.values(FAILURE_EVENTS).flatMap(({ own, any }) => [own, any]))
      if (await this.#events.isAwaited(tenant, name)) return true;
    return false;
  }

  /** Publishes the failure of a run in the background. If that fails, the sweep publishes it. */
  runFailed({ started, labels, outcome }: RunRecord): void {
    if (!this.isInUse || outcome?.ok !== false) return;
    const event = eventOfRun({
      ...started,
      code: outcome.error.code,
      elapsedMs: outcome.elapsedMs,
      labels: Object.entries(labels).map((label) => label.join('=')),
    });
    if (event)
      this.#publish(event).catch((thrown) => this.#parts.onDelayed(errorOf(thrown).message));
  }

  /** Fails if the notice must be sent again. */
  actorFailing({ eventId: id, failure: payload }: FailureNotice): Promise<Result<void>> {
    return resultOf(() => this.#publish({ names: FAILURE_EVENTS.actor, id, payload }));
  }

  async #sweep(subscriber: TenantId, page: SweptPage): Promise<RunPosition | undefined> {
    const runs = valueIn(
      await this.#parts.searchRuns({
        ...page,
        ...(subscriber !== DEFAULT_TENANT && { tenant: subscriber }),
        state: 'failed',
        withoutCancelled: true,
        withLabels: true,
        isWhole: true,
        order: 'oldest',
        limit: PAGE,
      }),
    );
    const events = runs.flatMap((run) => eventOfRun(run) ?? []);
    await Promise.all(events.map((event) => this.#publish(event, subscriber)));
    const last = runs[PAGE - 1];
    return last && { startedAtMs: last.startedAtMs, runId: last.runId };
  }

  /** With `only`, it publishes to that tenant alone. */
  async #publish(event: FailureEvent, only?: TenantId): Promise<void> {
    const { names, id, payload } = event;
    const series = seriesOf(event);
    const { subscribersOf, refusal } = this.#parts;
    const tenant = payload.tenant as TenantId;
    const deliveries = [
      { to: tenant, name: names.own },
      { to: DEFAULT_TENANT, name: names.any, labels: { [FAILED_TENANT_LABEL]: tenant } },
    ]
      .filter(({ to }) => only === undefined || to === only)
      // A tenant can forge the mark of a handler, so the mark hides a failure only from that tenant itself.
      .filter(({ to }) => !payload.causedByHandler || to !== tenant);
    const published = deliveries.map(async ({ to, name, labels }) => {
      const isSubscribed = valueIn(await subscribersOf(to, name, id)).length > 0;
      if (!isSubscribed && !(await this.#isAwaited(to, name))) return;
      const refused = refusal(tenant);
      const { details } = refused?.error ?? {};
      if (details && 'isDeleting' in details && details.isDeleting) return;
      // The events of a suspended tenant wait for it. While its state is unknown, it may be being erased.
      if (refused && refused.error.code !== 'TENANT_SUSPENDED') valueIn(refused);
      const callerTrace = handlerTrace(`${name} ${id}`);
      await this.#events.publishChecked(to, {
        name,
        id,
        payload,
        callerTrace,
        ...(labels && { labels }),
        ...(series && { series }),
      });
    });
    await Promise.all(published);
  }
}

/** Returns the group of events that share a limit with this one. */
function seriesOf({ payload }: FailureEvent): EventSeries | undefined {
  const isOfRun = 'runId' in payload;
  if (payload.causedByHandler) {
    const code = isOfRun ? payload.workflow : payload.kind;
    return { id: `${payload.tenant} ${code}`, limit: HANDLER_FAILURES_MAX };
  }
  if (!isOfRun) return undefined;
  return { id: `${payload.runId} ${payload.correlationId}`, limit: FAILURES_PER_RUN_MAX };
}

function eventOfRun(run: FailedRun): FailureEvent | undefined {
  const { runId, tenant, plan: workflow, correlationId, code, elapsedMs, labels = [] } = run;
  const labelOf = (name: string): string | null =>
    labels.find((label) => label.startsWith(`${name}=`))?.slice(name.length + 1) ?? null;
  if (code === null || code === 'RUN_CANCELLED') return undefined;
  // A retry adds to the execution time, so each failure of a run has another.
  const failure = hash('sha256', `${correlationId} ${elapsedMs} ${code}`).slice(0, 12);
  const [version, parent] = [labelOf(DEPLOYMENT_LABEL), labelOf(PARENT_LABEL)];
  const causedByHandler = labelOf(HANDLES_FAILURE_LABEL) !== null;
  return {
    names: FAILURE_EVENTS.run,
    id: `${runId}-${failure}`,
    payload: { tenant, runId, workflow, version, parent, code, correlationId, causedByHandler },
  };
}

/** A handler starts a trace of its own, because the platform's work is no part of a tenant's trace. */
function handlerTrace(event: string) {
  const digest = hash('sha256', event);
  const root = {
    correlationId: digest.slice(0, 32) as CorrelationId,
    spanId: digest.slice(32, 48),
  };
  return markedAsHandler(causedBy(root, undefined));
}
