/** Receives the requests to webhooks, and shows what became of them. Methods reject with a `SkeinException`. */
import {
  errorOf,
  type Failure,
  readTraceHeaders,
  type TenantId,
  type Timers,
  valueIn,
  type WebhookDelivery,
  within,
} from '../../contracts/index.ts';
import type { TenantEvents } from './tenant-events.ts';
import type { TenantWebhooks } from './tenant-webhooks.ts';
import { eventOf } from './webhook-event.ts';
import type { WebhookRequest } from './webhook-signatures.ts';

interface WebhookDeliveriesParts {
  readonly webhooks: TenantWebhooks;
  readonly events: TenantEvents;
  readonly timers: Timers;
  /** Fails while a tenant is suspended or being deleted. */
  readonly refusal: (tenant: TenantId) => Failure | undefined;
}

/** The sender gets its refusal after this time even if the log is unavailable. */
const LOG_MS = 1_000;

/** A node of release 454d930a has no log of deliveries. */
function ignoreEarlierRelease(thrown: unknown): undefined {
  if (errorOf(thrown).code !== 'MESSAGE_UNHANDLED') throw thrown;
}

export class WebhookDeliveries {
  readonly #parts: WebhookDeliveriesParts;

  constructor(parts: WebhookDeliveriesParts) {
    this.#parts = parts;
  }

  /** Resolves once the request's event is durable. `requestId` tells it from other requests with an equal body. */
  async receive(
    token: string,
    request: WebhookRequest,
    requestId: string,
  ): Promise<{ id: string }> {
    const { webhooks, events, refusal } = this.#parts;
    const found = await webhooks.find(token);
    const { tenant, id: webhook } = found;
    let known: WebhookDelivery['event'];
    try {
      const claim = webhooks.verify(found, request);
      const settings = { ...found.webhook.settings, id: webhook };
      const { event, repeat } = valueIn(eventOf(settings, claim, request, requestId));
      known = { name: event.name, id: event.id };
      const refused = refusal(tenant);
      if (refused) valueIn(refused);
      const callerTrace = readTraceHeaders(request.headers);
      const traced = { ...event, ...(callerTrace && { callerTrace }) };
      return { id: await events.deliver(tenant, webhook, traced, repeat) };
    } catch (thrown) {
      await this.#logRefusal(tenant, webhook, errorOf(thrown), known);
      throw thrown;
    }
  }

  /** Records a request that the gateway has refused without passing it on. */
  async refused(token: string, error: { code: string; message: string }): Promise<void> {
    const { tenant, id } = await this.#parts.webhooks.find(token);
    await this.#logRefusal(tenant, id, error);
  }

  /** Returns the newest deliveries first. */
  async recent(
    tenant: TenantId,
    webhook: string,
    limit: number,
  ): Promise<readonly WebhookDelivery[]> {
    const { actor } = this.#parts.events;
    if (!(await actor.hostIfUsed())) return [];
    return (
      (await actor.ask(tenant, 'deliveries', { webhook, limit }).catch(ignoreEarlierRelease)) ?? []
    );
  }

  async clear(tenant: TenantId, webhook: string): Promise<void> {
    const { actor } = this.#parts.events;
    if (await actor.hostIfUsed())
      await actor.ask(tenant, 'clearDeliveries', webhook).catch(ignoreEarlierRelease);
  }

  async #logRefusal(
    tenant: TenantId,
    webhook: string,
    { code, message }: { code: string; message: string },
    event?: WebhookDelivery['event'],
  ): Promise<void> {
    const { events, timers, refusal } = this.#parts;
    // An entry would outlive the erasure of a tenant that is being deleted.
    const { details } = refusal(tenant)?.error ?? {};
    if (details && 'isDeleting' in details && details.isDeleting) return;
    const delivery = {
      outcome: 'refused',
      code,
      reason: message,
      ...(event && { event }),
    } as const;
    const logged = events.actor.ask(tenant, 'logDelivery', { webhook, delivery });
    await within(
      timers,
      LOG_MS,
      logged.catch(() => undefined),
    );
  }
}
