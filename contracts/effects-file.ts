/**
 * What an operator sets up for skills: channels that they may send notes to, models that they may ask, and the file of secrets. A grant
 * names what of it a run may use; what is not here is refused, whatever is granted.
 */

import Type, { type Static } from 'typebox';
import { closed } from './check.ts';
import { LIMITS } from './limits.ts';

const name = '^[A-Za-z0-9][A-Za-z0-9._/-]{0,63}$';

const endpoint = {
  url: Type.String({ minLength: 1, maxLength: 2_000, description: 'http or https.' }),
  secret: Type.Optional(
    Type.String({
      description:
        'Name of the secret that is sent as `Authorization: Bearer …`, or as its `api` has it.',
    }),
  ),
  privateAddresses: Type.Optional(
    Type.Boolean({ description: 'Lets its host have a loopback or private address.' }),
  ),
  perMinute: Type.Optional(
    Type.Integer({
      minimum: 1,
      maximum: 100_000,
      description: `Calls of this node in a minute; default ${LIMITS.serviceCallsPerMinute}.`,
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
            'Name of the secret that signs each note as Standard Webhooks has it (`whsec_…`): the receiver knows who sent it, and which it has had.',
        }),
      ),
    },
    { ...closed, description: 'A webhook: notes are posted to it as JSON.' },
  ),
  Type.Object(
    {
      slack: Type.String({
        description: 'Name of the secret that is the URL of an incoming webhook.',
      }),
      privateAddresses: endpoint.privateAddresses,
      perMinute: endpoint.perMinute,
    },
    { ...closed, description: 'A channel of Slack, or of what takes the same messages.' },
  ),
  Type.Object(
    {
      smtp: Type.String({
        maxLength: 2_000,
        description:
          '`smtps://user@mail.example.com`, or smtp: with STARTTLS where the server has it.',
      }),
      from: Type.String({ minLength: 3, maxLength: 300 }),
      to: Type.Array(Type.String({ minLength: 3, maxLength: 300 }), { minItems: 1, maxItems: 50 }),
      secret: Type.Optional(
        Type.String({ description: 'Name of the secret that is the password.' }),
      ),
      privateAddresses: endpoint.privateAddresses,
      perMinute: endpoint.perMinute,
    },
    { ...closed, description: 'Mail.' },
  ),
  Type.Object(
    { log: Type.Literal(true), perMinute: endpoint.perMinute },
    { ...closed, description: 'The log of the node.' },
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
            'What it speaks: chat completions and embeddings as OpenAI does, which is the default, messages as Anthropic does, or `generate` of the Open Inference Protocol.',
        },
      ),
    ),
    model: Type.Optional(
      Type.String({ description: 'As the provider calls it; default: the name here.' }),
    ),
    maxTokens: Type.Optional(
      Type.Integer({ minimum: 1, description: 'The most that one completion may have.' }),
    ),
    price: Type.Optional(
      Type.Object(
        { input: Type.Number({ minimum: 0 }), output: Type.Number({ minimum: 0 }) },
        {
          ...closed,
          description:
            'Of a million tokens, in the currency in which plans have `cost` in their budgets.',
        },
      ),
    ),
  },
  { ...closed, description: 'A language model, or one that makes vectors of texts.' },
);

/** What the file of an operator's services may say. */
export const EffectsFileSchema = Type.Object(
  {
    secrets: Type.Optional(
      Type.String({ minLength: 1, description: 'File of secrets, beside this one; mode 0600.' }),
    ),
    notify: Type.Optional(
      Type.Record(Type.String({ pattern: name }), ChannelSchema, { ...closed, maxProperties: 100 }),
    ),
    llm: Type.Optional(
      Type.Record(Type.String({ pattern: name }), ModelSchema, { ...closed, maxProperties: 100 }),
    ),
    memory: Type.Optional(
      Type.Object(
        {
          embeddings: Type.String({
            minLength: 1,
            description:
              'One under `llm` that makes vectors: agents find by it what they remember.',
          }),
        },
        { ...closed, description: 'Default: by words, and by what common English words mean.' },
      ),
    ),
  },
  { ...closed, $id: 'https://skein.dev/schemas/effects.json', title: 'Effects' },
);
/** What an operator sets up for skills beside the node: secrets, channels, models. */
export type EffectsFile = Static<typeof EffectsFileSchema>;
/** A channel that skills may write to by name. */
export type NotifyChannel = Static<typeof ChannelSchema>;
/** A language model that skills may ask by name. */
export type LlmModel = Static<typeof ModelSchema>;
