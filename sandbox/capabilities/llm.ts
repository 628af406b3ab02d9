/**
 * The `llm` capability calls models that the operator has configured: `ctx.llm.complete({ model,
 * messages, … })` and `ctx.llm.embed({ model, texts })`.
 */

import Type, { type Static } from 'typebox';
import { closed, fits, type Json, LIMITS, type Result } from '../../contracts/index.ts';
import { smaller } from '../../contracts/schemas.ts';
import {
  type ActionAttributes,
  type Capability,
  denied,
  grantedOf,
  malformed,
  resourceId,
} from './capability.ts';

const name = Type.String({ pattern: '^[A-Za-z0-9_-]{1,64}$' });
const id = Type.String({ minLength: 1, maxLength: 200 });
const MessageSchema = Type.Union([
  Type.Object(
    { role: Type.Union([Type.Literal('system'), Type.Literal('user')]), content: Type.String() },
    closed,
  ),
  Type.Object(
    {
      role: Type.Literal('assistant'),
      content: Type.String(),
      calls: Type.Optional(
        Type.Array(Type.Object({ id, tool: name, input: Type.Unknown() }, closed), {
          maxItems: 100,
        }),
      ),
    },
    closed,
  ),
  Type.Object({ role: Type.Literal('tool'), call: id, content: Type.String() }, closed),
]);
const CompletionSchema = Type.Object(
  {
    model: Type.String({ minLength: 1, maxLength: 64 }),
    messages: Type.Array(MessageSchema, { minItems: 1, maxItems: 4_000 }),
    tools: Type.Optional(
      Type.Array(
        Type.Object(
          {
            name,
            description: Type.String(),
            input: Type.Object({ type: Type.Literal('object') }),
          },
          closed,
        ),
        { maxItems: 100 },
      ),
    ),
    mayCall: Type.Optional(Type.Boolean()),
    maxTokens: Type.Optional(Type.Integer({ minimum: 1, maximum: 1_000_000 })),
    temperature: Type.Optional(Type.Number({ minimum: 0, maximum: 2 })),
    stream: Type.Optional(Type.Boolean()),
    timeoutMs: Type.Optional(Type.Integer({ minimum: 1, maximum: LIMITS.skillWallMsMax })),
  },
  { additionalProperties: false },
);
const isCompletion = fits(CompletionSchema);
const EmbeddingSchema = Type.Object(
  {
    model: CompletionSchema.properties.model,
    texts: Type.Array(Type.String({ minLength: 1 }), { minItems: 1, maxItems: 100 }),
    dimensions: Type.Optional(Type.Integer({ minimum: 1, maximum: 10_000 })),
    timeoutMs: CompletionSchema.properties.timeoutMs,
  },
  { additionalProperties: false },
);
const isEmbedding = fits(EmbeddingSchema);
const MAX_TOKENS = 1_024;
const TIMEOUT_MS = 60_000;

const notGranted = (model: string) => denied('llm', `model ${model} was not granted`);

/**
 * Returns the span attributes of a model call, following OpenTelemetry's semantic conventions for
 * generative AI, version 1.41. They include token counts but never content.
 * https://github.com/open-telemetry/semantic-conventions/blob/v1.41.0/docs/gen-ai/gen-ai-spans.md
 */
export function modelSpanAttributes(
  name: string,
  [given]: readonly Json[],
  result: Result<Json>,
): ActionAttributes {
  if (!name.startsWith('llm.')) return {};
  const { model = '', maxTokens } = Object(given) as Readonly<Record<string, Json>>;
  const answer = Object(result.ok ? result.value : {}) as Readonly<Record<string, Json>>;
  const { inputTokens, outputTokens } = Object(answer.usage) as Readonly<Record<string, number>>;
  const facts = {
    'gen_ai.operation.name': name === 'llm.embed' ? 'embeddings' : 'chat',
    'gen_ai.provider.name': answer.provider,
    'gen_ai.request.model': model,
    'gen_ai.request.max_tokens': maxTokens,
    'gen_ai.response.model': answer.model,
    'gen_ai.usage.input_tokens': inputTokens,
    'gen_ai.usage.output_tokens': outputTokens,
    'error.type': result.ok ? undefined : result.error.code,
  };
  return Object.fromEntries(
    Object.entries(facts).filter(([, value]) => value !== undefined),
  ) as ActionAttributes;
}

export const llm: Capability<'llm'> = {
  effective: (asked, granted) =>
    asked && granted
      ? {
          models: grantedOf(asked.models, granted.models),
          ...smaller('maxTokens', asked.maxTokens, granted.maxTokens),
        }
      : undefined,
  lacks: 'models',
  refuse: ({ name, args: [given] }, { models, maxTokens: limit = Number.POSITIVE_INFINITY }) => {
    if (name === 'llm.embed') {
      if (!isEmbedding(given))
        return malformed('llm', 'the argument must be { model, texts, dimensions?, timeoutMs? }');
      return models.includes(given.model) ? undefined : notGranted(given.model);
    }
    if (!isCompletion(given)) {
      const reason =
        'the argument must be { model, messages: [{ role, content }], tools?, mayCall?, maxTokens?, temperature?, stream?, timeoutMs? }';
      return malformed('llm', reason);
    }
    const { model, maxTokens = 0 } = given;
    if (!models.includes(model)) return notGranted(model);
    return maxTokens > limit
      ? denied('llm', `${maxTokens} tokens exceed the granted limit of ${limit}`)
      : undefined;
  },
  serve: ({ name, args: [given], tenant, skill }, { maxTokens: limit = MAX_TOKENS }, models) => {
    if (name === 'llm.embed') {
      const request = given as Static<typeof EmbeddingSchema>;
      return models.embed({ timeoutMs: TIMEOUT_MS, ...request, tenant, skill });
    }
    const wanted = {
      maxTokens: Math.min(MAX_TOKENS, limit),
      timeoutMs: TIMEOUT_MS,
      ...(given as Static<typeof CompletionSchema>),
    };
    return models.complete({ ...wanted, tenant, skill });
  },
  actionOf: ({ name, args: [given] }) => {
    const { model, maxTokens, texts } = Object(given) as Readonly<Record<string, unknown>>;
    const resource = { type: 'Model', id: resourceId(model) };
    const tokens = Number.isSafeInteger(maxTokens) ? (maxTokens as number) : MAX_TOKENS;
    const attributes: ActionAttributes =
      name === 'llm.embed'
        ? { texts: Array.isArray(texts) ? texts.length : 0 }
        : { maxTokens: tokens };
    return { resource, attributes };
  },
};
