/** The client for OpenAI's chat completions and embeddings, which most providers also serve. */

import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import type { JSONObject } from '@ai-sdk/provider';
import { type LlmModel, type Result, success } from '../../../contracts/index.ts';
import type { Embedding } from '../../../sandbox/index.ts';
import type { ModelConnection } from './connection.ts';
import { withoutUnset } from './fields.ts';
import { OpenAiDialect } from './openai-dialect.ts';
import type { ProviderAnswer, ProviderCall } from './provider.ts';
import { callOptionsOf } from './sdk-request.ts';
import { generate } from './sdk-response.ts';

const NAME = 'skein';
const OPENAI_HOSTS = /(^|\.)(api\.openai\.com|openai\.azure\.com)$/;
const REASONING_MODELS = /(^|\/)(o\d|gpt-[5-9])/;

/** OpenAI's reasoning models reject `max_tokens`, and Ollama ignores `max_completion_tokens`. */
function maxTokensFieldOf({ url, maxTokensField }: LlmModel, modelId: string): string {
  const isOpenAi =
    OPENAI_HOSTS.test(URL.parse(url)?.hostname ?? '') || REASONING_MODELS.test(modelId);
  return maxTokensField ?? (isOpenAi ? 'max_completion_tokens' : 'max_tokens');
}

/** The connection ignores the SDK's URL, which only has to be valid. */
const providerOptions = { name: NAME, baseURL: 'https://model.invalid' };

export async function complete(call: ProviderCall): Promise<Result<ProviderAnswer>> {
  const { request, settings, modelId, connection } = call;
  const { stream = false, tools = [] } = request;
  const dialect = new OpenAiDialect();
  const model = createOpenAICompatible({
    ...providerOptions,
    fetch: connection.fetchFor(dialect, stream),
    includeUsage: true,
    supportsStructuredOutputs: true,
    transformRequestBody: ({ max_tokens: limit, ...body }) => ({
      ...body,
      [maxTokensFieldOf(settings, modelId)]: limit,
      stream,
    }),
  }).chatModel(modelId);
  const own = withoutUnset({
    ...request.openai,
    user: request.user,
    reasoningEffort: request.reasoningEffort,
    strictJsonSchema: request.responseFormat?.strict ?? false,
    parallel_tool_calls: tools.length > 0 ? request.parallelCalls : undefined,
  });
  const options = { ...callOptionsOf(request), providerOptions: { [NAME]: own as JSONObject } };
  return success(dialect.completed(await generate(model, options, call)));
}

export interface Vectors {
  readonly model: string | undefined;
  readonly vectors: readonly (readonly number[])[];
  readonly inputTokens: number | undefined;
}

/** Rejects if the connection fails or the response is malformed. */
export async function embed(
  { texts, dimensions, user }: Embedding,
  modelId: string,
  connection: ModelConnection,
): Promise<Vectors> {
  let inputTokens: number | undefined;
  const normalize = (body: Record<string, unknown>): boolean => {
    // The SDK ignores `index`, although a server may return the vectors in any order.
    if (Array.isArray(body.data)) body.data.sort((one, other) => one.index - other.index);
    // The SDK requires `prompt_tokens`, although some servers report only the total.
    const { prompt_tokens: input, total_tokens: total } = Object(body.usage);
    inputTokens = input ?? total ?? undefined;
    delete body.usage;
    return true;
  };
  const fetch = connection.fetchFor({ parse: JSON.parse, normalize });
  const model = createOpenAICompatible({ ...providerOptions, fetch }).embeddingModel(modelId);
  const { embeddings, response } = await model.doEmbed({
    values: [...texts],
    providerOptions: { [NAME]: withoutUnset({ dimensions, user }) as JSONObject },
  });
  const { model: name } = Object(response?.body);
  return {
    model: typeof name === 'string' ? name : undefined,
    vectors: embeddings,
    inputTokens,
  };
}
