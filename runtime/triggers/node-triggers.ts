/** Answers a gateway's requests about the events, schedules and webhooks of tenants. */
import { hash } from 'node:crypto';
import Type, { type Static } from 'typebox';
import {
  closed,
  failure,
  LIMITS,
  type Result,
  resultOf,
  type TenantId,
  TRIGGER_ID,
  TRIGGER_ID_RULE,
  valueIn,
} from '../../contracts/index.ts';
import {
  EventSchema,
  PageSchema,
  ScheduleDefinitionSchema,
  TraceHeadersSchema,
  WebhookDefinitionSchema,
} from '../../contracts/schemas.ts';
import type { RunEvents } from '../../runs/index.ts';
import { FailureEvents, type FailureEventsParts } from './failure-events.ts';
import { runEventsOf } from './run-events.ts';
import { TenantEvents } from './tenant-events.ts';
import { TenantSchedules, type TenantSchedulesParts } from './tenant-schedules.ts';
import { TenantWebhooks, type TenantWebhooksParts } from './tenant-webhooks.ts';
import { WebhookDeliveries } from './webhook-deliveries.ts';
import { eventOf } from './webhook-event.ts';
import type { WebhookRequest } from './webhook-signatures.ts';

const text = Type.String();
const tenant = Type.Unsafe<TenantId>({
  type: 'string',
  pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$',
});
const signed = { token: text, headers: Type.Record(text, text), base64: text };
const request = <Kind extends string, Fields extends Type.TProperties>(
  kind: Kind,
  fields: Fields,
) => Type.Object({ kind: Type.Literal(kind), ...fields }, closed);

/** The schema of a `TriggerRequest`. */
export const TriggerRequestSchema = Type.Union([
  request('publish', {
    tenant,
    event: EventSchema,
    callerTrace: Type.Optional(TraceHeadersSchema),
  }),
  request('listWaitingEvents', { tenant, page: PageSchema }),
  request('setSchedule', { tenant, id: text, definition: ScheduleDefinitionSchema }),
  request('controlSchedule', { tenant, id: text, action: Type.Enum(['get', 'pause', 'resume']) }),
  request('runSchedule', { tenant, id: text, runId: text }),
  request('deleteSchedule', { tenant, id: text }),
  request('listSchedules', { tenant, page: PageSchema }),
  request('setWebhook', { tenant, id: text, definition: WebhookDefinitionSchema }),
  request('deleteWebhook', { tenant, id: text }),
  request('listWebhooks', {
    tenant,
    deliveries: Type.Optional(Type.Integer({ minimum: 1, maximum: LIMITS.webhookDeliveries })),
  }),
  request('findWebhook', { token: text }),
  request('receiveWebhook', { ...signed, requestId: text }),
  request('webhookRefused', { token: text, code: text, message: text }),
  request('verifyWebhook', signed),
]);
/** A request about triggers. Each is safe to repeat, on any node. */
export type TriggerRequest = Static<typeof TriggerRequestSchema>;

export interface NodeTriggersParts
  extends FailureEventsParts,
    TenantSchedulesParts,
    TenantWebhooksParts {}

export class NodeTriggers {
  readonly events: TenantEvents;
  readonly failures: FailureEvents;
  readonly schedules: TenantSchedules;
  readonly forRuns: RunEvents;
  readonly #parts: NodeTriggersParts;
  readonly #webhooks: TenantWebhooks;
  readonly #deliveries: WebhookDeliveries;

  constructor(parts: NodeTriggersParts) {
    this.#parts = parts;
    this.events = new TenantEvents(parts);
    this.failures = new FailureEvents(parts, this.events);
    this.forRuns = runEventsOf(this.events, this.failures, parts);
    this.schedules = new TenantSchedules(parts);
    this.#webhooks = new TenantWebhooks(parts);
    this.#deliveries = new WebhookDeliveries({
      webhooks: this.#webhooks,
      events: this.events,
      timers: parts.timers,
      refusal: parts.refusal,
    });
  }

  /** Takes part in the triggers that were stored before a restart, or by another node. */
  resume(): Promise<Result<void>> {
    return resultOf(async () => {
      await this.events.actor.hostIfUsed();
      await this.failures.actor.hostIfUsed();
      await this.schedules.actor.hostIfUsed();
      await this.#webhooks.shareSecrets();
    });
  }

  /** Returns the size of a tenant's schedules and waiting events. Rejects if they are unavailable. */
  async bytesOf(tenant: string): Promise<number> {
    return (await this.events.bytesOf(tenant)) + (await this.schedules.actor.bytesOf(tenant));
  }

  answer(request: TriggerRequest): Promise<Result<unknown>> {
    return resultOf(async () => (await this.#answer(request)) ?? {});
  }

  async #answer(request: TriggerRequest): Promise<unknown> {
    switch (request.kind) {
      case 'publish':
        return this.events.publish(
          this.#active(request.tenant),
          request.event,
          request.callerTrace,
        );
      case 'listWaitingEvents':
        return this.events.waiting(request.tenant, request.page);
      case 'setSchedule':
        return this.schedules.set(
          this.#editable(request.tenant),
          validId(request.id),
          request.definition,
        );
      case 'controlSchedule':
        return this.schedules.control(request.tenant, request.id, request.action);
      case 'runSchedule':
        return this.schedules.run(this.#active(request.tenant), request.id, request.runId);
      case 'deleteSchedule':
        return this.schedules.delete(request.tenant, request.id);
      case 'listSchedules':
        return this.schedules.list(request.tenant, request.page);
      case 'setWebhook':
        return this.#webhooks.set(
          this.#editable(request.tenant),
          validId(request.id),
          request.definition,
        );
      case 'deleteWebhook':
        await this.#webhooks.delete(request.tenant, validId(request.id));
        return this.#deliveries.clear(request.tenant, request.id);
      case 'listWebhooks':
        return { webhooks: await this.#listWebhooks(request.tenant, request.deliveries) };
      case 'findWebhook':
        return { tenant: (await this.#webhooks.find(request.token)).tenant };
      case 'receiveWebhook':
        return this.#deliveries.receive(
          request.token,
          webhookRequestIn(request),
          request.requestId,
        );
      case 'webhookRefused':
        return this.#deliveries.refused(request.token, request);
      case 'verifyWebhook':
        return this.#verifyWebhook(request.token, webhookRequestIn(request));
    }
  }

  async #listWebhooks(tenant: TenantId, limit: number | undefined) {
    const webhooks = await this.#webhooks.list(tenant);
    if (limit === undefined) return webhooks;
    return Promise.all(
      webhooks.map(async (webhook) => ({
        ...webhook,
        deliveries: await this.#deliveries.recent(tenant, webhook.id, limit),
      })),
    );
  }

  /** The gateway of release 454d930a asks this of a restarted node in its group, and then publishes the event. */
  async #verifyWebhook(token: string, request: WebhookRequest) {
    const found = await this.#webhooks.find(token);
    const settings = { ...found.webhook.settings, id: found.id };
    const claim = this.#webhooks.verify(found, request);
    const { event } = valueIn(eventOf(settings, claim, request, hash('sha256', request.body)));
    return { name: event.name, id: event.id };
  }

  /** A gateway refuses the keys of a suspended tenant, but lets the platform correct its triggers. */
  #editable(tenant: TenantId): TenantId {
    const { details } = this.#parts.refusal(tenant)?.error ?? {};
    return details && 'isDeleting' in details && !details.isDeleting
      ? tenant
      : this.#active(tenant);
  }

  #active(tenant: TenantId): TenantId {
    const refused = this.#parts.refusal(tenant);
    return refused ? valueIn<never>(refused) : tenant;
  }
}

const webhookRequestIn = (
  sent: Pick<WebhookRequest, 'headers'> & { readonly base64: string },
): WebhookRequest => ({
  headers: sent.headers,
  body: Buffer.from(sent.base64, 'base64'),
});

function validId(id: string): string {
  if (new RegExp(TRIGGER_ID).test(id)) return id;
  const found = JSON.stringify(id.slice(0, 100));
  return valueIn<never>(
    failure('ARGUMENT_INVALID', { argument: 'id', found, expected: TRIGGER_ID_RULE }),
  );
}
