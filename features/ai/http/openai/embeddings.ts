/** Creates embeddings in OpenAI's format, as runs of the `text_embed` skill. */
import Type, { type Static } from 'typebox';
import type { ApiRequest } from '../../../../api/http/index.ts';
import type { EmbeddingResponse } from '../../../../contracts/authoring/skill/index.ts';
import { failure, type Result, success } from '../../../../contracts/index.ts';
import { withoutUnset } from '../../models/fields.ts';
import { runModel } from './model-run.ts';
import { nullable } from './request-fields.ts';

const TEXTS_PER_RUN = 100;
/** A later part waits out a rate limit, because failing would waste the parts already paid for. */
const LATER_PART = { retry: { attempts: 3 } };

const text = Type.String({ minLength: 1 });
const tokens = Type.Array(Type.Integer(), { minItems: 1 });
export const EmbedSchema = Type.Object(
  {
    model: Type.String({ minLength: 1, maxLength: 64 }),
    input: Type.Union([
      text,
      Type.Array(text, { minItems: 1, maxItems: 2_048 }),
      Type.Array(Type.Union([Type.Integer(), tokens]), {
        minItems: 1,
        description: 'Token IDs are rejected, with advice on how to send text.',
      }),
    ]),
    dimensions: nullable(Type.Integer({ minimum: 1, maximum: 10_000 })),
    encoding_format: nullable(Type.String({ pattern: '^(float|base64)$' })),
    user: nullable(Type.String()),
  },
  { additionalProperties: false },
);
export const VectorsSchema = Type.Object({
  object: Type.Literal('list'),
  model: Type.String(),
  data: Type.Array(
    Type.Object({
      object: Type.Literal('embedding'),
      index: Type.Integer(),
      embedding: Type.Union([Type.Array(Type.Number()), Type.String()], {
        description:
          'An array of numbers, or with `base64` a string of little-endian 32-bit floats.',
      }),
    }),
  ),
  usage: Type.Object({ prompt_tokens: Type.Integer(), total_tokens: Type.Integer() }),
});

/** Fails with ARGUMENT_INVALID, if a run does not start, or with a run's error. */
export async function embedTexts(
  request: Omit<ApiRequest<object, Static<typeof EmbedSchema>>, 'name' | 'query'>,
): Promise<Result<Static<typeof VectorsSchema>>> {
  const { model, input, dimensions, user, encoding_format: format } = request.body;
  const texts = typeof input === 'string' ? [input] : input;
  if (typeof texts[0] !== 'string')
    return failure('ARGUMENT_INVALID', {
      argument: 'body/input',
      found: 'token IDs',
      expected:
        'text, because token IDs differ between models (in LangChain, set check_embedding_ctx_length=False)',
    });
  const vectors: number[][] = [];
  let inputTokens = 0;
  for (let at = 0; at < texts.length; at += TEXTS_PER_RUN) {
    const part = withoutUnset({
      model,
      texts: texts.slice(at, at + TEXTS_PER_RUN),
      dimensions,
      user,
    });
    const step = { skill: 'text_embed', input: part, ...(at > 0 ? LATER_PART : {}) };
    const finished = await runModel<EmbeddingResponse>(request, 'embed with', step);
    if (!finished.ok) return finished;
    vectors.push(...finished.value.answer.vectors);
    inputTokens += finished.value.answer.usage.inputTokens;
  }
  const coded = (vector: number[]) =>
    format === 'base64' ? Buffer.from(Float32Array.from(vector).buffer).toString('base64') : vector;
  return success({
    object: 'list',
    model,
    data: vectors.map((vector, index) => ({
      object: 'embedding',
      index,
      embedding: coded(vector),
    })),
    usage: { prompt_tokens: inputTokens, total_tokens: inputTokens },
  });
}
