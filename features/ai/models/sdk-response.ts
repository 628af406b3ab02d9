/** Calls a model of the AI SDK once, and collects its answer whether or not it is streamed. */
import type {
  LanguageModelV4,
  LanguageModelV4CallOptions,
  LanguageModelV4Content,
  LanguageModelV4GenerateResult,
  LanguageModelV4StreamPart,
} from '@ai-sdk/provider';
import { ANSWER_BYTES } from './connection.ts';
import type { ProviderAnswer, ProviderCall } from './provider.ts';

type Generated = Pick<
  LanguageModelV4GenerateResult,
  'content' | 'finishReason' | 'usage' | 'response'
>;
type Reasoning = Extract<LanguageModelV4Content, { type: 'reasoning' }>;

const FINISH_REASONS: Readonly<Record<string, string>> = {
  stop: 'stop',
  length: 'length',
  'content-filter': 'content_filter',
  'tool-calls': 'tool_calls',
};

/** Also returns the reasoning, which some providers want back. */
export async function generate(
  model: LanguageModelV4,
  options: LanguageModelV4CallOptions,
  call: ProviderCall,
): Promise<ProviderAnswer & { readonly reasoning: readonly Reasoning[] }> {
  const { content, finishReason, usage, response } = await resultOf(model, options, call);
  return {
    model: response?.modelId,
    text: content.map((part) => (part.type === 'text' ? part.text : '')).join(''),
    reasoning: content.filter((part) => part.type === 'reasoning'),
    calls: content
      .filter((part) => part.type === 'tool-call')
      .map(({ toolCallId: id, toolName: tool, input }) => ({ id, tool, input })),
    finishReason: FINISH_REASONS[finishReason.unified] ?? finishReason.raw ?? null,
    inputTokens: usage.inputTokens.total,
    outputTokens: usage.outputTokens.total,
  };
}

async function resultOf(
  model: LanguageModelV4,
  options: LanguageModelV4CallOptions,
  call: ProviderCall,
): Promise<Generated> {
  if (!call.request.stream) return model.doGenerate(options);
  try {
    return await collect((await model.doStream(options)).stream, call);
  } catch (thrown) {
    if (call.connection.wholeBody === undefined) throw thrown;
    // This parses the body that has arrived. It sends no second request.
    return model.doGenerate(options);
  }
}

async function collect(
  stream: ReadableStream<LanguageModelV4StreamPart>,
  { connection, onText }: ProviderCall,
): Promise<Generated> {
  const content: LanguageModelV4Content[] = [];
  let reasoning: Reasoning = { type: 'reasoning', text: '' };
  let text = '';
  let characters = 0;
  let response: Generated['response'] = {};
  let finish: Extract<LanguageModelV4StreamPart, { type: 'finish' }> | undefined;
  for await (const part of stream) {
    if (part.type === 'text-delta' || part.type === 'tool-input-delta')
      characters += part.delta.length;
    if (characters > ANSWER_BYTES) connection.overflow();
    switch (part.type) {
      case 'response-metadata':
        if (part.modelId) response = { modelId: part.modelId };
        break;
      case 'text-delta':
        text += part.delta;
        onText(part.delta);
        break;
      case 'reasoning-start':
        reasoning = { ...part, type: 'reasoning', text: '' };
        content.push(reasoning);
        break;
      case 'reasoning-delta':
        reasoning.text += part.delta;
        if (part.providerMetadata) reasoning.providerMetadata = part.providerMetadata;
        break;
      case 'tool-call':
        content.push(part);
        break;
      case 'finish':
        finish = part;
        break;
      case 'error':
        // A missing finish reason is judged below, because `[DONE]` also ends a stream properly.
        if (!/without a finish reason/.test(Object(part.error).message)) throw part.error;
    }
  }
  if (!finish || (finish.finishReason.raw === undefined && !connection.isDone))
    return connection.truncated();
  const { usage, finishReason: reason } = finish;
  const finishReason = { ...reason, raw: reason.raw ?? 'stop' };
  return { content: [...content, { type: 'text', text }], finishReason, usage, response };
}
