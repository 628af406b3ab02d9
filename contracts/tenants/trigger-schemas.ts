/** The schemas of requests about events, schedules and webhooks. */

import Type, { type Static } from 'typebox';
import { ScheduleSchema } from '../config/schedules-file.ts';
import { timeSpan, timeSpanOrNone } from '../config/settings.ts';
import { CarriedContextSchema } from '../runs/caller-context-schema.ts';
import { CALLER_ID_LENGTH_MAX } from '../runs/caller-id.ts';
import { closed } from '../validation/check.ts';
import { EVENT_NAME, EVENT_NAME_CHARACTERS } from './triggers.ts';

const { cron, timeZone, input, labels, overlap, catchUp, jitter } = ScheduleSchema.properties;

/** The schema of the deadline for the start of a run. */
export const StartBySchema = Type.String({
  maxLength: 64,
  examples: ['2027-01-31T12:00:00Z'],
  description:
    'A run that is still queued at this time fails with RUN_EXPIRED, without having executed anything.',
});

/** The schema of a new event. */
export const EventSchema = Type.Object(
  {
    name: Type.String({
      pattern: EVENT_NAME,
      takes: EVENT_NAME_CHARACTERS,
      examples: ['order.paid'],
    }),
    id: Type.String({
      minLength: 1,
      maxLength: CALLER_ID_LENGTH_MAX,
      description: 'A repeat with the same name and ID returns the runs of the first event.',
    }),
    payload: Type.Optional(Type.Unknown({ description: 'The input of the workflows.' })),
    labels,
    startBy: Type.Optional(StartBySchema),
    context: Type.Optional(CarriedContextSchema),
  },
  closed,
);
/** An event to publish. */
export type NewEvent = Static<typeof EventSchema>;

/** The schema of a schedule that a tenant sets. */
export const ScheduleDefinitionSchema = Type.Object(
  {
    workflow: Type.String({
      pattern: '^[A-Za-z][A-Za-z0-9_-]{0,63}$',
      takes: 'the name of a workflow',
    }),
    cron: Type.Optional(cron),
    every: Type.Optional(
      Type.Unsafe<string>({
        ...timeSpan.schema,
        takes: timeSpan.takes,
        description: 'Instead of `cron`, an interval of 1s to 366d, counted from when it was set.',
      }),
    ),
    timeZone,
    input,
    labels,
    overlap,
    catchUp,
    jitter,
  },
  closed,
);
/** What a tenant's schedule starts, and when. */
export type ScheduleDefinition = Static<typeof ScheduleDefinitionSchema>;

const header = (description: string) =>
  Type.Optional(
    Type.String({ pattern: '^[A-Za-z0-9_-]{1,64}$', takes: 'a header name', description }),
  );

/** The schema of a webhook that a tenant sets. */
export const WebhookDefinitionSchema = Type.Object(
  {
    event: Type.String({
      maxLength: 128,
      description: "The event to publish. `{type}` in it stands for the sender's event type.",
    }),
    scheme: Type.Enum(['standard', 'github', 'stripe', 'shopify', 'hmac']),
    // An error about a pattern or a length would quote the value, so the node checks those.
    secret: Type.Optional(
      Type.String({
        writeOnly: true,
        description:
          'The signing secret. Without it, the current one stays. A webhook that has none refuses every request.',
      }),
    ),
    keepPreviousSecret: Type.Optional(
      Type.Unsafe<string>({
        ...timeSpanOrNone.schema,
        description: 'How long the replaced secret stays valid. Default 24h. `0s` revokes it.',
      }),
    ),
    tolerance: Type.Optional(
      Type.Unsafe<string>({
        ...timeSpan.schema,
        description: 'For `standard` and `stripe`, how far the signed time may be off. Default 5m.',
      }),
    ),
    signatureHeader: header('For `hmac`, the header with the signature. Default X-Signature.'),
    idHeader: header('For `hmac`, the header with the event ID. Default: `retryWindow` applies.'),
    retryWindow: Type.Optional(
      Type.Unsafe<string>({
        ...timeSpanOrNone.schema,
        description:
          'For `hmac` without `idHeader`, how long a body that equals the previous one is a repeat. Default 5m. With `0s`, none is.',
      }),
    ),
    headers: Type.Optional(
      Type.Array(
        // A header becomes a label of the run, whose names and number are limited.
        Type.String({
          pattern: '^[A-Za-z0-9_-]{1,51}$',
          takes: 'a header name of up to 51 characters',
        }),
        {
          maxItems: 8,
          description:
            'The headers that workflows get in `ctx.event.headers`. Default: X-Shopify-Shop-Domain for `shopify`, and otherwise none.',
        },
      ),
    ),
  },
  closed,
);
/** How a webhook checks its requests, and what it publishes. */
export type WebhookDefinition = Static<typeof WebhookDefinitionSchema>;

/** The schema of a request for one page of a list. */
export const PageSchema = Type.Object(
  {
    after: Type.Optional(
      Type.String({ maxLength: 200, description: 'The `next` of the previous page.' }),
    ),
    limit: Type.Optional(Type.Integer({ minimum: 1, maximum: 500, description: 'Default 100.' })),
  },
  closed,
);
/** Selects one page of a list. */
export type PageRequest = Static<typeof PageSchema>;
