/** The events, schedules and webhooks of a tenant. See docs/guides/triggers.md. */
import {
  type PublishedEvent,
  TRIGGER_ID,
  TRIGGER_ID_RULE,
} from '../../contracts/tenants/triggers.ts';
import { invalidArgument } from '../client/http-error.ts';
import { queryOf } from '../client/request-parts.ts';
import type { ScheduleStatusView } from '../http/schedules.ts';
import type { WebhookView } from '../http/triggers.ts';
import { checkFields, shown } from './options.ts';
import type { Requests } from './requests.ts';
import { decodeValue, encodeArgument, encodeTime } from './values.ts';

/** Selects one page of a list. */
export interface PageOptions {
  /** The `next` of the previous page. */
  readonly after?: string | null | undefined;
  /** Up to 500. Default 100. */
  readonly limit?: number;
}

/** What a schedule starts, and when. It has either `cron` or `every`. */
export interface ScheduleOptions {
  readonly workflow: string;
  /** Five fields, or six with seconds first. */
  readonly cron?: string;
  /** The IANA time zone of `cron`. Default UTC. */
  readonly timeZone?: string;
  /** An interval such as `15m`, of at least a second. */
  readonly every?: string;
  readonly input?: unknown;
  readonly labels?: Readonly<Record<string, string>>;
  /** What happens if the previous run has not finished. Default `skip`. */
  readonly overlap?: 'skip' | 'wait' | 'allow';
  /** After an outage, the latest occurrence still starts if it is at most this late. Default `1m`. */
  readonly catchUp?: string;
  /** Delays the runs by a fixed part of this time, such as `10m`, so that equal schedules do not start together. */
  readonly jitter?: string;
}

/** The schedules of a tenant. `get`, `pause` and `resume` reject with SCHEDULE_NOT_FOUND. */
export interface TenantSchedules {
  /** Creates or replaces a schedule. It stays paused if it was, and keeps its next time unless its times change. */
  set(id: string, options: ScheduleOptions): Promise<ScheduleStatusView>;
  /** Returns the definition, the next time and the last run. */
  get(id: string): Promise<ScheduleStatusView>;
  /** Returns one page, ordered by ID and without the inputs. */
  list(
    page?: PageOptions,
  ): Promise<{ readonly schedules: readonly ScheduleStatusView[]; readonly next: string | null }>;
  /** Starts no more runs until `resume`. */
  pause(id: string): Promise<ScheduleStatusView>;
  /** Continues with the next occurrence. */
  resume(id: string): Promise<ScheduleStatusView>;
  /** Deletes a schedule if it exists. Its runs continue. */
  delete(id: string): Promise<void>;
}

/** How a webhook checks its requests, and what it publishes. */
export interface WebhookOptions {
  /** The event to publish. `{type}` in it stands for the sender's event type. */
  readonly event: string;
  readonly scheme: 'standard' | 'github' | 'stripe' | 'shopify' | 'hmac';
  /** Without it, the current secret stays. A webhook that has none refuses every request. */
  readonly secret?: string;
  /** How long the replaced secret stays valid. Default `24h`. `0s` revokes it. */
  readonly keepPreviousSecret?: string;
  /** For `standard` and `stripe`, how far the signed time may be off. Default `5m`. */
  readonly tolerance?: string;
  /** For `hmac`, the header with the signature. Default `X-Signature`. */
  readonly signatureHeader?: string;
  /** For `hmac`, the header with the event ID. Without it, `retryWindow` applies. */
  readonly idHeader?: string;
  /** For `hmac` without `idHeader`, how long a body that equals the previous one is a repeat. Default `5m`. With `0s`, none is. */
  readonly retryWindow?: string;
  /** Up to 8 headers that workflows get in `ctx.event.headers`. Default: `X-Shopify-Shop-Domain` for `shopify`, and otherwise none. */
  readonly headers?: readonly string[];
}

/** The webhooks of a tenant. */
export interface TenantWebhooks {
  /** Creates or changes a webhook. Its URL stays the same. */
  set(id: string, options: WebhookOptions): Promise<WebhookView>;
  /** Returns the URLs and the settings, without the secrets. `deliveries`, up to 40, adds that many recent requests to each. */
  list(options?: { readonly deliveries?: number }): Promise<readonly WebhookView[]>;
  /** Deletes a webhook if it exists. */
  delete(id: string): Promise<void>;
}

/** What starts the workflows of a tenant. */
export interface TenantTriggers {
  /**
   * Starts every deployed workflow that has the event in `on`, with the payload as its input. A repeat
   * with the same name and `id` returns the first runs.
   * @example
   * const { runs } = await app.tenant('acme').publish('order.paid', { cents: 1200 }, { id: 'order-17' });
   */
  publish(
    name: string,
    payload?: unknown,
    options?: {
      readonly id?: string;
      readonly labels?: Readonly<Record<string, string>>;
      /** Texts about the caller, which the tools of the runs receive as `callerContext`. */
      readonly context?: Readonly<Record<string, string>>;
      /** The runs that are still queued at this time fail with RUN_EXPIRED. */
      readonly startBy?: Date;
    },
  ): Promise<PublishedEvent>;
  /** Returns one page of the accepted events that still have a run to start. */
  waitingEvents(
    page?: PageOptions,
  ): Promise<{ readonly events: readonly PublishedEvent[]; readonly next: string | null }>;
  readonly schedules: TenantSchedules;
  readonly webhooks: TenantWebhooks;
}

function pathOf(collection: string, id: string, action = ''): string {
  if (typeof id !== 'string' || !new RegExp(TRIGGER_ID).test(id))
    throw invalidArgument('id', shown(id), TRIGGER_ID_RULE);
  return `/v1/${collection}/${id}${action}`;
}

export function triggersApi(requests: Pick<Requests, 'send'>): TenantTriggers {
  async function schedule(id: string, action: string, body?: object): Promise<ScheduleStatusView> {
    const view = await requests.send<ScheduleStatusView>({
      path: pathOf('schedules', id, action),
      body,
    });
    if (view.definition?.input !== undefined)
      view.definition.input = decodeValue(view.definition.input);
    return view;
  }
  const deleteFrom = (collection: string) => async (id: string) => {
    await requests.send({ path: pathOf(collection, id, '/delete'), body: {} });
  };
  return {
    publish: async (name, payload, options = {}) => {
      checkFields('publish', options, ['id', 'labels', 'startBy', 'context']);
      const { id = crypto.randomUUID(), labels, context } = options;
      const startBy = encodeTime('startBy', options.startBy);
      return requests.send({
        path: '/v1/events',
        body: { name, id, labels, context, startBy, payload: encodeArgument('payload', payload) },
      });
    },
    waitingEvents: async (page = {}) =>
      requests.send({ path: `/v1/waiting-events?${queryOf(page)}` }),
    schedules: {
      set: async (id, options) =>
        schedule(id, '', { ...options, input: encodeArgument('input', options?.input) }),
      get: (id) => schedule(id, ''),
      list: async (page = {}) => requests.send({ path: `/v1/schedules?${queryOf(page)}` }),
      pause: (id) => schedule(id, '/pause', {}),
      resume: (id) => schedule(id, '/resume', {}),
      delete: deleteFrom('schedules'),
    },
    webhooks: {
      set: async (id, options) =>
        requests.send({ path: pathOf('webhooks', id), body: { ...options } }),
      list: async (options = {}) => {
        const path = `/v1/webhooks?${queryOf(options)}`;
        return (await requests.send<{ webhooks: WebhookView[] }>({ path })).webhooks;
      },
      delete: deleteFrom('webhooks'),
    },
  };
}
