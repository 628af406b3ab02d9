/**
 * The `llm` capability calls models that the operator has configured: `ctx.llm.complete({ model,
 * messages, … })` and `ctx.llm.embed({ model, texts })`.
 */

import type { Static } from 'typebox';
import { checker, type Json, type Result } from '../../contracts/index.ts';
import { smaller } from '../../contracts/schemas.ts';
import { refusePlaceholder } from '../secrets/placeholders.ts';
import {
  type ActionAttributes,
  type Capability,
  denied,
  grantedOf,
  malformed,
  mismatchText,
  resourceId,
} from './capability.ts';
import { CompletionSchema, EmbeddingSchema } from './llm-request.ts';

const checkCompletion = checker(CompletionSchema);
const checkEmbedding = checker(EmbeddingSchema);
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
  refuse: (
    { name, args: [given] },
    { models, maxTokens: limit = Number.POSITIVE_INFINITY },
    { secret },
  ) => {
    const checked = name === 'llm.embed' ? checkEmbedding(given) : checkCompletion(given);
    if (!checked.ok) return malformed('llm', mismatchText(checked.mismatch));
    const { model, maxTokens = 0 }: { model: string; maxTokens?: number } = checked.value;
    if (!models.includes(model)) return notGranted(model);
    return maxTokens > limit
      ? denied('llm', `${maxTokens} tokens exceed the granted limit of ${limit}`)
      : refusePlaceholder('the request to the model', () => JSON.stringify(given), secret);
  },
  serve: (call, { maxTokens: limit = MAX_TOKENS }, models) => {
    const {
      name,
      args: [given],
      tenant,
      skill,
      traceHeaders,
    } = call;
    const caller = { tenant, skill, ...(traceHeaders && { traceHeaders }) };
    if (name === 'llm.embed') {
      const request = given as Static<typeof EmbeddingSchema>;
      return models.embed({ timeoutMs: TIMEOUT_MS, ...request, ...caller });
    }
    const wanted = {
      maxTokens: Math.min(MAX_TOKENS, limit),
      timeoutMs: TIMEOUT_MS,
      ...(given as Static<typeof CompletionSchema>),
    };
    return models.complete({ ...wanted, ...caller });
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
