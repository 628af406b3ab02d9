/** The client for Anthropic's Messages API. */
// The package's main entry point reads environment variables when it loads.
import { AnthropicLanguageModel } from '@ai-sdk/anthropic/internal';
import type { JSONObject, LanguageModelV4CallOptions } from '@ai-sdk/provider';
import { type Result, success } from '../../../contracts/index.ts';
import type { Completion } from '../../../sandbox/index.ts';
import { AnthropicDialect } from './anthropic-dialect.ts';
import { withoutUnset } from './fields.ts';
import type { Fields, ProviderAnswer, ProviderCall } from './provider.ts';
import { callOptionsOf } from './sdk-request.ts';
import { generate } from './sdk-response.ts';

type Config = ConstructorParameters<typeof AnthropicLanguageModel>[1];

export async function complete(call: ProviderCall): Promise<Result<ProviderAnswer>> {
  const { request, modelId, connection } = call;
  const dialect = new AnthropicDialect();
  const config: Config = {
    provider: 'anthropic.messages',
    // The connection ignores the SDK's URL.
    baseURL: 'https://model.invalid',
    headers: { 'anthropic-version': '2023-06-01' },
    fetch: connection.fetchFor(dialect, request.stream),
    transformRequestBody: (body) => ({ ...body, ...samplingOf(request) }),
  };
  const options = await checkedOptions(call, config);
  if (!options.ok) return options;
  const model = new AnthropicLanguageModel(modelId, config);
  const { reasoning, ...answer } = await generate(model, options.value, call);
  const blocks = reasoning.map(({ text, providerMetadata }) => ({
    text,
    ...providerMetadata?.anthropic,
  }));
  const extra = blocks.length > 0 ? { thinking_blocks: blocks } : undefined;
  return success(dialect.completed({ ...answer, extra }));
}

/**
 * The provider judges these options, because the SDK drops them for any Claude model whose name it
 * does not know. Both default to 1, and some models accept only their absence.
 */
const samplingOf = ({ temperature, topP }: Completion): Fields =>
  withoutUnset({
    temperature: temperature === 1 ? undefined : temperature,
    top_p: topP === 1 ? undefined : topP,
  });

/** The names in a request for the features that the SDK names after its own options. */
const FEATURES: Readonly<Record<string, string>> = {
  toolChoice: 'mustCall or JSON mode without a schema',
  'providerOptions.anthropic.structuredOutputMode': 'JSON mode without a schema',
  'providerOptions.anthropic.thinking': 'reasoningEffort',
  'providerOptions.anthropic.effort': 'reasoningEffort',
};

/** The SDK drops or changes what a model does not support, so such a request is refused instead. */
async function checkedOptions(
  { request, modelId, connection }: ProviderCall,
  config: Config,
): Promise<Result<LanguageModelV4CallOptions>> {
  const [foreign] = Object.keys(request.openai ?? {});
  if (foreign) return connection.unsupported(`the provider's API does not support ${foreign}`);
  const options = optionsOf(request);
  const { args, warnings } = await AnthropicLanguageModel.prepareRequest({
    modelId,
    config,
    options: { ...options, stream: false, userSuppliedBetas: new Set() },
  });
  // A lower limit on tokens still honours the request.
  const dropped = warnings
    .filter((warning) => warning.type === 'unsupported')
    .find(({ feature }) => feature !== 'maxOutputTokens');
  if (dropped)
    return connection.unsupported(
      `${modelId} does not support ${FEATURES[dropped.feature] ?? dropped.feature} as this request sets it; leave it out or use another model`,
    );
  // The SDK adds the thinking budget to the limit, which would exceed the reserved cost.
  const thinkingTokens: number = Object(args.thinking).budget_tokens ?? 0;
  if (thinkingTokens < request.maxTokens)
    return success({ ...options, maxOutputTokens: request.maxTokens - thinkingTokens });
  return connection.unsupported(
    `this reasoning effort takes ${thinkingTokens} tokens, and the limit is ${request.maxTokens}; raise maxTokens`,
  );
}

function optionsOf(request: Completion): LanguageModelV4CallOptions {
  const { responseFormat: format, user, reasoningEffort: effort, tools = [] } = request;
  // The API has neither system messages within a conversation nor names.
  const named = request.messages.map(({ name, ...message }) =>
    name ? { ...message, content: `${name}: ${message.content}` } : message,
  );
  const messages = [
    ...named.filter(({ role }) => role === 'system'),
    ...named.filter(({ role }) => role !== 'system'),
  ];
  const {
    temperature: _,
    topP: __,
    ...options
  } = callOptionsOf({ ...request, messages }, thinkingIn);
  const wantsAnyObject = format !== undefined && format.schema === undefined;
  const anthropic = withoutUnset({
    toolStreaming: false,
    disableParallelToolUse: tools.length > 0 && request.parallelCalls === false ? true : undefined,
    metadata: user === undefined ? undefined : { userId: user },
    // Structured output needs listed properties, whereas a tool can take any object.
    structuredOutputMode: wantsAnyObject ? 'jsonTool' : undefined,
  }) as JSONObject;
  return {
    ...options,
    ...(effort
      ? { reasoning: effort as NonNullable<LanguageModelV4CallOptions['reasoning']> }
      : {}),
    ...(wantsAnyObject ? { responseFormat: { type: 'json', schema: { type: 'object' } } } : {}),
    providerOptions: { anthropic },
  };
}

/** Restores the signed thinking blocks of an earlier answer. */
const thinkingIn = ({ thinking_blocks: blocks }: Fields) =>
  (Array.isArray(blocks) ? blocks : []).map((block) => {
    const { text = '', ...anthropic } = Object(block);
    return { type: 'reasoning' as const, text: String(text), providerOptions: { anthropic } };
  });
