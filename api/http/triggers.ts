/** The operations on a tenant's events and webhooks. */

import Type, { type Static } from 'typebox';
import {
  closed,
  LIMITS,
  newCorrelationId,
  type Result,
  withCallerTrace,
} from '../../contracts/index.ts';
import {
  CallerContextSchema,
  EventSchema,
  PageSchema,
  WebhookDefinitionSchema,
} from '../../contracts/schemas.ts';
import { realPorts } from '../../host/index.ts';
import type { TriggerRequest } from '../../runtime/index.ts';
import type { ControlClient } from '../control/client.ts';
import { isUnknownToNode } from '../control/protocol.ts';
import { contextOf } from './caller-context.ts';
import { type ApiRequest, type Operation, operation } from './operation.ts';

export const askTriggers = <Answer>(
  node: ControlClient,
  request: TriggerRequest,
): Promise<Result<Answer>> => node.postFrequent('/v1/triggers', request);

/** Checks the policy first. The audit log cannot be erased, so it gets no name that a tenant has chosen. */
export async function changeTriggers<Answer>(
  { node, permit }: Pick<ApiRequest, 'node' | 'permit'>,
  request: TriggerRequest,
): Promise<Result<Answer>> {
  const permitted = await permit();
  return permitted.ok ? askTriggers(node, request) : permitted;
}

const text = Type.String();
export const NextPageSchema = Type.Union([text, Type.Null()], {
  description: 'The `after` of the next page, or null on the last one.',
});

const EventRunSchema = Type.Object(
  {
    id: text,
    workflow: text,
    state: Type.Enum(['started', 'waiting'], {
      description: 'A waiting run does not exist yet. It starts under this ID as soon as it can.',
    }),
    error: Type.Optional(Type.Object({ code: text, message: text }, closed)),
  },
  closed,
);
const PublishedSchema = Type.Object(
  { name: text, id: text, runs: Type.Array(EventRunSchema) },
  closed,
);

const DeliverySchema = Type.Object(
  {
    at: Type.String({ format: 'date-time' }),
    outcome: Type.Enum(['accepted', 'dropped', 'refused'], {
      description:
        'A dropped request got status 200 but started nothing. A refused one got an error.',
    }),
    event: Type.Optional(Type.Object({ name: text, id: text }, closed)),
    reason: Type.Optional(Type.String({ description: 'Why it was dropped or refused.' })),
    code: Type.Optional(Type.String({ description: 'The error code of a refusal.' })),
  },
  closed,
);

const { secret: _, keepPreviousSecret: __, ...settings } = WebhookDefinitionSchema.properties;
const WebhookSchema = Type.Object(
  {
    id: text,
    url: Type.String({ description: 'Only the path, if the node has no public URL.' }),
    ...settings,
    hasSecret: Type.Boolean(),
    deliveries: Type.Optional(
      Type.Array(DeliverySchema, { description: 'Present if requested. The newest comes first.' }),
    ),
  },
  closed,
);
/** A webhook with its URL. Its secret is never returned. */
export type WebhookView = Static<typeof WebhookSchema>;

export const TRIGGER_OPERATIONS: readonly Operation[] = [
  operation('publishEvent', {
    method: 'POST',
    path: '/v1/events',
    role: 'runner',
    status: 200,
    summary: 'Starts every deployed workflow that subscribes to an event, once for each event ID.',
    body: Type.Object(
      {
        ...EventSchema.properties,
        id: Type.Optional(EventSchema.properties.id),
        context: Type.Optional(CallerContextSchema),
      },
      closed,
    ),
    maxBodyBytes: 2 * LIMITS.eventPayloadBytes,
    bodyAdvice: 'a smaller payload',
    takesIdempotencyKey: true,
    answer: PublishedSchema,
    handle: async (request) => {
      const { body, caller, idempotencyKey } = request;
      const context = contextOf(caller, body.context);
      if (!context.ok) return context;
      const id = body.id ?? idempotencyKey ?? newCorrelationId(realPorts.random);
      const publish = {
        kind: 'publish',
        tenant: caller.tenant,
        event: { ...body, ...context.value, id },
      } as const;
      return withCallerTrace(request.callerTrace, (traced) =>
        changeTriggers(request, { ...publish, ...traced }),
      );
    },
  }),
  operation('listWaitingEvents', {
    method: 'GET',
    path: '/v1/waiting-events',
    role: 'reader',
    status: 200,
    summary: 'Lists the accepted events that still have a run to start, and why they wait.',
    query: PageSchema,
    answer: Type.Object({ events: Type.Array(PublishedSchema), next: NextPageSchema }, closed),
    handle: ({ node, caller: { tenant }, query }) =>
      askTriggers(node, { kind: 'listWaitingEvents', tenant, page: query }),
  }),
  operation('setWebhook', {
    method: 'POST',
    path: '/v1/webhooks/{id}',
    role: 'runner',
    status: 200,
    summary: 'Creates or changes a webhook, and returns its URL, which stays the same.',
    body: WebhookDefinitionSchema,
    answer: WebhookSchema,
    handle: (request) =>
      changeTriggers(request, {
        kind: 'setWebhook',
        tenant: request.caller.tenant,
        id: request.name,
        definition: request.body,
      }),
  }),
  operation('listWebhooks', {
    method: 'GET',
    path: '/v1/webhooks',
    role: 'reader',
    status: 200,
    summary: "Lists the tenant's webhooks, without their secrets.",
    query: Type.Object(
      {
        deliveries: Type.Optional(
          Type.Integer({
            minimum: 1,
            maximum: LIMITS.webhookDeliveries,
            description: 'Adds up to this many recent deliveries to each webhook.',
          }),
        ),
      },
      closed,
    ),
    answer: Type.Object({ webhooks: Type.Array(WebhookSchema) }, closed),
    handle: async ({ node, caller: { tenant }, query }) => {
      const list = (options: typeof query) =>
        askTriggers<{ webhooks: WebhookView[] }>(node, {
          kind: 'listWebhooks',
          tenant,
          ...options,
        });
      const listed = await list(query);
      return isUnknownToNode(listed) ? list({}) : listed;
    },
  }),
  operation('deleteWebhook', {
    method: 'POST',
    path: '/v1/webhooks/{id}/delete',
    role: 'runner',
    status: 200,
    summary: 'Deletes a webhook if it exists.',
    body: Type.Object({}, closed),
    answer: Type.Object({}, closed),
    handle: (request) =>
      changeTriggers(request, {
        kind: 'deleteWebhook',
        tenant: request.caller.tenant,
        id: request.name,
      }),
  }),
];
