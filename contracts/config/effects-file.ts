/**
 * The file given by `--effects`: the notification channels, models and secrets that an operator
 * provides to skills. A grant selects from these. Anything not listed here is denied regardless of
 * grants.
 */

import Type, { type Static } from 'typebox';
import { LIMITS } from '../limits.ts';
import { closed } from '../validation/check.ts';

const name = '^[A-Za-z0-9][A-Za-z0-9._/-]{0,63}$';
const headerName = '^[A-Za-z][A-Za-z0-9_-]{0,99}$';
const recipientPattern = String.raw`^(\*|(\*@(\*\.)?|[^\s@<>,*]+@)[^\s@<>,*.]+(\.[^\s@<>,*.]+)*)$`;

const endpoint = {
  url: Type.String({ minLength: 1, maxLength: 2_000, description: 'An http or https URL.' }),
  secret: Type.Optional(
    Type.String({
      description:
        'Name of the secret that is sent as `Authorization: Bearer …`, or in the way that its `api` requires.',
    }),
  ),
  privateAddresses: Type.Optional(
    Type.Boolean({ description: 'Allows the host to resolve to a loopback or private address.' }),
  ),
  perMinute: Type.Optional(
    Type.Integer({
      minimum: 1,
      maximum: 100_000,
      description: `Rate limit in calls per minute from this node; default ${LIMITS.serviceCallsPerMinute}.`,
    }),
  ),
};

const ChannelSchema = Type.Union([
  Type.Object(
    {
      ...endpoint,
      sign: Type.Optional(
        Type.String({
          description:
            'Name of the secret (`whsec_…`) that signs each notification per Standard Webhooks, so that the receiver can authenticate and deduplicate it.',
        }),
      ),
    },
    { ...closed, description: 'A webhook that receives notifications as JSON.' },
  ),
  Type.Object(
    {
      slack: Type.String({
        description: 'Name of the secret that holds the URL of an incoming webhook.',
      }),
      privateAddresses: endpoint.privateAddresses,
      perMinute: endpoint.perMinute,
    },
    {
      ...closed,
      description: 'A Slack channel, or a service that accepts Slack’s message format.',
    },
  ),
  Type.Object(
    {
      smtp: Type.String({
        maxLength: 2_000,
        description:
          '`smtps://user@mail.example.com`, or an smtp: URL, which uses STARTTLS if the server offers it. With a `secret`, STARTTLS is required unless the secret sets `plain: true`.',
      }),
      from: Type.String({ minLength: 3, maxLength: 300 }),
      to: Type.Array(Type.String({ minLength: 3, maxLength: 300 }), {
        maxItems: 50,
        description:
          'The recipients of alerts, and of a mail that does not set `to`. It may be empty.',
      }),
      allow: Type.Optional(
        Type.Array(
          Type.String({
            maxLength: 300,
            pattern: recipientPattern,
            takes: 'an address, *@example.com, *@*.example.com or *',
          }),
          { maxItems: 10_000, description: 'The recipients that a skill may name besides `to`.' },
        ),
      ),
      secret: Type.Optional(
        Type.String({ description: 'Name of the secret that holds the password.' }),
      ),
      privateAddresses: endpoint.privateAddresses,
      perMinute: endpoint.perMinute,
    },
    { ...closed, description: 'Mail.' },
  ),
  Type.Object(
    { log: Type.Literal(true), perMinute: endpoint.perMinute },
    { ...closed, description: 'The node’s log.' },
  ),
]);

const ModelSchema = Type.Object(
  {
    ...endpoint,
    api: Type.Optional(
      Type.Union(
        [Type.Literal('openai'), Type.Literal('anthropic'), Type.Literal('open-inference')],
        {
          description:
            'The provider’s API: OpenAI chat completions and embeddings (the default), Anthropic messages, or `generate` of the Open Inference Protocol.',
        },
      ),
    ),
    model: Type.Optional(
      Type.String({
        description: 'The provider’s name for the model; default: the name of this entry.',
      }),
    ),
    maxTokens: Type.Optional(
      Type.Integer({ minimum: 1, description: 'Maximum tokens in one completion.' }),
    ),
    maxTokensField: Type.Optional(
      Type.Union([Type.Literal('max_tokens'), Type.Literal('max_completion_tokens')], {
        description:
          'The field of an OpenAI-style request that limits the tokens; default: `max_completion_tokens` for OpenAI’s hosts and reasoning models, otherwise `max_tokens`.',
      }),
    ),
    secretHeader: Type.Optional(
      Type.String({
        pattern: headerName,
        description:
          'The header that carries the `secret` without a prefix, such as Azure’s `api-key`.',
      }),
    ),
    headers: Type.Optional(
      Type.Record(Type.String({ pattern: headerName }), Type.String({ pattern: '^[ -~]*$' }), {
        ...closed,
        description: 'Further headers of every request, such as `OpenAI-Project`.',
      }),
    ),
    body: Type.Optional(
      Type.Record(Type.String(), Type.Unknown(), {
        description:
          'Further fields of every request, such as `chat_template_kwargs`. A field that the call sets takes precedence.',
      }),
    ),
    price: Type.Optional(
      Type.Object(
        { input: Type.Number({ minimum: 0 }), output: Type.Number({ minimum: 0 }) },
        {
          ...closed,
          description:
            'Price per million tokens, in the currency of `cost` in the budgets of plans.',
        },
      ),
    ),
  },
  { ...closed, description: 'A language model or an embedding model.' },
);

const hostPattern = String.raw`^([a-z0-9_]([a-z0-9._-]{0,251}[a-z0-9])?|\[[0-9a-f:]+\])(:[0-9]{1,5})?$`;
const limit = Type.Integer({ minimum: 1, maximum: 1_000_000 });

const HostLimitsSchema = Type.Object(
  {
    concurrency: Type.Optional(
      Type.Object(
        { limit },
        { ...closed, description: 'At most `limit` requests are open at once.' },
      ),
    ),
    rateLimit: Type.Optional(
      Type.Object(
        { limit, per: Type.Union([Type.Number(), Type.String()]) },
        {
          ...closed,
          description:
            'At most `limit` requests start in any period of `per`: milliseconds, or a text such as `1s`.',
        },
      ),
    ),
  },
  closed,
);

/** The schema of the file given by `--effects`. */
export const EffectsFileSchema = Type.Object(
  {
    secrets: Type.Optional(
      Type.String({
        minLength: 1,
        description: 'Path of the secrets file, relative to this file. Its mode must be 0600.',
      }),
    ),
    notify: Type.Optional(
      Type.Record(Type.String({ pattern: name }), ChannelSchema, { ...closed, maxProperties: 100 }),
    ),
    llm: Type.Optional(
      Type.Record(Type.String({ pattern: name }), ModelSchema, { ...closed, maxProperties: 100 }),
    ),
    hosts: Type.Optional(
      Type.Record(Type.String({ pattern: hostPattern }), HostLimitsSchema, {
        ...closed,
        maxProperties: 1_000,
        description:
          'The limits of the requests that sandboxed code sends to a host, by its name in lower case. They grant no access.',
      }),
    ),
    memory: Type.Optional(
      Type.Object(
        {
          embeddings: Type.String({
            minLength: 1,
            description:
              'The embedding model under `llm` that is used to search memories and indexes.',
          }),
        },
        {
          ...closed,
          description:
            'How memories are searched. Default: by keywords and built-in English embeddings.',
        },
      ),
    ),
    memoryReranker: Type.Optional(
      Type.String({
        minLength: 1,
        description:
          'The model under `llm` that orders the 50 best results of a search of memories and indexes. Its `url` is that of a `rerank` API.',
      }),
    ),
    memoryBackend: Type.Optional(
      Type.String({
        minLength: 1,
        description:
          'Where memories and indexes are stored: `default`, `in-memory`, or a name in the node option `memoryBackends`.',
      }),
    ),
  },
  { ...closed, $id: 'https://skein.dev/schemas/effects.json', title: 'Effects' },
);
/** The secrets, notification channels and models that an operator provides to skills. */
export type EffectsFile = Static<typeof EffectsFileSchema>;
/** A notification channel that skills address by name. */
export type NotifyChannel = Static<typeof ChannelSchema>;
/** A language model that skills address by name. */
export type LlmModel = Static<typeof ModelSchema>;
