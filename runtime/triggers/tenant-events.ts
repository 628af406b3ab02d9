/** Publishes the events of tenants. Methods reject with a `SkeinException`. */
import {
  checkedJson,
  errorOf,
  failure,
  type Json,
  LIMITS,
  type PublishedEvent,
  type Result,
  sleep,
  type TenantId,
  type TraceHeaders,
  valueIn,
} from '../../contracts/index.ts';
import {
  type NewEvent,
  type PageRequest,
  refuseFailureEvent,
  refuseLargePayload,
} from '../../contracts/schemas.ts';
import {
  type AcceptedEvent,
  eventsActor,
  type KeptErasure,
  outlineOf,
  packPayload,
  type RepeatRule,
  type RunTarget,
  readStartBy,
  refuseBeforeUpgrade,
  refuseLabels,
  START_MS,
  type Subscriber,
  startSubscribers,
  type TriggerParts,
} from '../../runs/index.ts';
import type { WaitingDelivery } from '../deployments/impact.ts';
import {
  TenantActor,
  type TenantActorOf,
  type TenantActorParts,
} from '../services/tenant-actor.ts';

export interface TenantEventsParts extends TriggerParts, TenantActorParts {
  /** Returns the workflows of a tenant that a new event starts. */
  readonly subscribersOf: (
    tenant: string,
    name: string,
    id: string,
  ) => Promise<Result<readonly Subscriber[]>>;
}

const ERASED_AT_ONCE = 500;
const LISTED_AT_ONCE = 500;
const POLL_MS = 25;
const NOT_UPGRADED = `a body of more than ${LIMITS.eventPayloadBytes} bytes needs every node to be upgraded`;

export class TenantEvents {
  readonly actor: TenantActorOf<ReturnType<typeof eventsActor>>;
  readonly #parts: TenantEventsParts;

  constructor(parts: TenantEventsParts) {
    this.#parts = parts;
    this.actor = new TenantActor(eventsActor(parts), parts);
  }

  async publish(
    tenant: TenantId,
    given: NewEvent,
    callerTrace?: TraceHeaders,
  ): Promise<PublishedEvent> {
    valueIn(
      refuseFailureEvent(given.name) ?? refuseLabels(given.labels) ?? checkedJson(given, 'event'),
    );
    if (given.startBy !== undefined)
      valueIn(refuseBeforeUpgrade('startBy', this.#parts.format?.()) ?? readStartBy(given.startBy));
    const early = given.context && refuseBeforeUpgrade('context', this.#parts.format?.());
    if (early) valueIn(early);
    const oversized = refuseLargePayload(given.payload);
    if (oversized) valueIn(oversized);
    return this.publishChecked(tenant, { ...given, ...(callerTrace && { callerTrace }) });
  }

  /** Publishes an event that has passed the checks of `publish`, or that Skein has created. */
  async publishChecked(tenant: TenantId, given: AcceptedEvent): Promise<PublishedEvent> {
    const { event, workflows } = await this.#withSubscribers(tenant, given);
    const accept = () => this.actor.ask(tenant, 'accept', { event, workflows });
    let accepted = await accept();
    // The caller of a repeat expects the runs to exist, as the first caller does.
    for (let waitMs = POLL_MS; accepted.isStarting && waitMs < START_MS; waitMs *= 2) {
      await sleep(this.#parts.timers, waitMs);
      accepted = await accept();
    }
    if (!accepted.mustStart) return accepted.event;
    // The event is durable, so the actor finishes it even if it does not get the report.
    return this.#start(tenant, event, workflows).catch(() => accepted.event);
  }

  /** Resolves to the ID of a webhook request's event once that is durable. Its runs start afterwards. */
  async deliver(
    tenant: TenantId,
    webhook: string,
    given: AcceptedEvent,
    repeat: RepeatRule | undefined,
  ): Promise<string> {
    const { event, workflows } = await this.#withSubscribers(tenant, given);
    valueIn(refuseFailureEvent(event.name) ?? checkedJson(event, 'event'));
    const { payload, ...head } = event;
    const json = JSON.stringify(payload ?? null);
    const bytes = Buffer.byteLength(json);
    const isLarge = bytes > LIMITS.eventPayloadBytes;
    const packed = isLarge && workflows.length > 0 ? valueIn(packPayload(json)) : undefined;
    const delivery = {
      webhook,
      event: isLarge ? head : event,
      workflows,
      ...(packed && { packed }),
      ...(isLarge && { outline: { payload: outlineOf(payload as Json), bytes } }),
      ...(repeat && { repeat }),
    };
    const { id, mustStart } = await this.actor
      .ask(tenant, 'deliver', delivery)
      .catch(async (thrown: unknown) => {
        if (errorOf(thrown).code !== 'MESSAGE_UNHANDLED') throw thrown;
        // During a rolling upgrade the actor can be on a node of release 454d930a, which only accepts events.
        if (packed) valueIn(failure('NODE_AWAY', { reason: NOT_UPGRADED }));
        const accepted = await this.actor.ask(tenant, 'accept', {
          event: delivery.event,
          workflows,
        });
        return { id: event.id, mustStart: accepted.mustStart };
      });
    // A start occupies the thread, so the answer goes first. If it fails, the actor's reminder starts the runs.
    if (mustStart)
      this.#parts.timers.after(
        0,
        () => void this.#start(tenant, event, workflows).catch(() => undefined),
      );
    return id;
  }

  async #withSubscribers(
    tenant: TenantId,
    event: AcceptedEvent,
  ): Promise<{ readonly event: AcceptedEvent; readonly workflows: readonly string[] }> {
    const subscribers = valueIn(await this.#parts.subscribersOf(tenant, event.name, event.id));
    const acceptedBy = subscribers.flatMap(({ workflow, deployment }) =>
      deployment === undefined ? [] : [[workflow, deployment] as const],
    );
    return {
      event: acceptedBy.length > 0 ? { ...event, acceptedBy } : event,
      workflows: subscribers.map(({ workflow }) => workflow),
    };
  }

  async #start(
    tenant: TenantId,
    event: AcceptedEvent,
    workflows: readonly string[],
  ): Promise<PublishedEvent> {
    const attempts = await startSubscribers(tenant, event, workflows, this.#parts);
    return this.actor.ask(tenant, 'report', {
      event: { name: event.name, id: event.id },
      attempts,
    });
  }

  /** Withdraws the runs of an erasure that have not started yet, and returns their number. */
  async erase(tenant: string, target: RunTarget): Promise<number> {
    if (!(await this.actor.hostIfUsed())) return 0;
    let total = 0;
    for (let after: string | null = ''; after !== null;) {
      const page: PageRequest = { after, limit: ERASED_AT_ONCE };
      const { count, next } = await this.actor.ask(tenant, 'erase', { target, page });
      total += count;
      after = next;
    }
    const { run, label, untilMs } = target;
    await this.eraseKept(tenant, { runs: run === undefined ? [] : [run], label, untilMs });
    return total;
  }

  /** Deletes the waits of erased runs, and the recent events that have their data. */
  async eraseKept(tenant: string, erased: KeptErasure): Promise<void> {
    if (refuseBeforeUpgrade('event', this.#parts.format?.())) return;
    for (let hasMore = await this.actor.hostIfUsed(); hasMore;)
      hasMore = await this.actor.ask(tenant, 'eraseKept', erased);
  }

  /** Returns the size of what a tenant stores here. Skein keeps the recent events unasked, so they count against no quota. */
  async bytesOf(tenant: string): Promise<number> {
    const stored = await this.actor.bytesOf(tenant);
    if (stored === 0 || refuseBeforeUpgrade('event', this.#parts.format?.())) return stored;
    return Math.max(0, stored - (await this.actor.ask(tenant, 'recentBytes', null)));
  }

  /** Returns whether a run waits for events with this name, or has lately done so. */
  async isAwaited(tenant: string, name: string): Promise<boolean> {
    if (refuseBeforeUpgrade('event', this.#parts.format?.())) return false;
    return (await this.actor.hostIfUsed()) && this.actor.ask(tenant, 'isAwaited', name);
  }

  async waiting(tenant: TenantId, page: PageRequest) {
    if (!(await this.actor.hostIfUsed())) return { events: [], next: null };
    const { events, next } = await this.actor.ask(tenant, 'waiting', page);
    return { events, next };
  }

  /** Counts the runs that wait, by subscriber, event name and accepting version. */
  async waitingDeliveries(tenant: TenantId): Promise<readonly WaitingDelivery[]> {
    const found = new Map<string, WaitingDelivery>();
    for (let after = (await this.actor.hostIfUsed()) ? '' : null; after !== null;) {
      const page: PageRequest = { after, limit: LISTED_AT_ONCE };
      // The actor can be on a node of release 454d930a, which does not list the versions.
      const { events, acceptedBy = [], next } = await this.actor.ask(tenant, 'waiting', page);
      for (const [at, { name: event, runs }] of events.entries())
        for (const { workflow } of runs.filter(({ state }) => state === 'waiting')) {
          const deployment = new Map(acceptedBy[at]).get(workflow);
          const key = `${workflow} ${event} ${deployment}`;
          found.set(key, { workflow, event, deployment, count: (found.get(key)?.count ?? 0) + 1 });
        }
      after = next;
    }
    return [...found.values()];
  }
}
