/** Converts a skill's request to the call options of the AI SDK's providers. */
import type {
  JSONObject,
  LanguageModelV4CallOptions,
  LanguageModelV4Message,
  LanguageModelV4ToolChoice,
} from '@ai-sdk/provider';
import type { ModelMessage, ToolCall } from '../../../contracts/authoring/skill/index.ts';
import { parseVerbatim } from '../../../contracts/index.ts';
import type { Completion } from '../../../sandbox/index.ts';
import { extraFields, withoutUnset } from './fields.ts';
import { inOrder } from './property-order.ts';
import type { Fields } from './provider.ts';
import { parseArguments } from './verbatim-json.ts';

type AssistantParts = Extract<LanguageModelV4Message, { role: 'assistant' }>['content'];

/** Converts the fields that a provider wants back to the parts that open the assistant's message. */
type PartsOf = (extra: Fields) => AssistantParts;

export function callOptionsOf(
  request: Completion,
  partsOf: PartsOf = () => [],
): LanguageModelV4CallOptions {
  const { tools = [], responseFormat: format } = request;
  return withoutUnset({
    prompt: withOneSystemMessage(request.messages).map((message) =>
      messageOf(message, request.model, partsOf),
    ),
    maxOutputTokens: request.maxTokens,
    temperature: request.temperature,
    topP: request.topP,
    // A penalty of 0 has no effect, and some providers reject the field.
    frequencyPenalty: request.frequencyPenalty || undefined,
    presencePenalty: request.presencePenalty || undefined,
    seed: request.seed,
    stopSequences: request.stop?.length ? [...request.stop] : undefined,
    responseFormat: inOrder(format),
    tools: tools.map(({ input, ...tool }) => ({
      type: 'function',
      ...tool,
      inputSchema: inOrder(input),
    })),
    toolChoice: tools.length > 0 ? toolChoiceOf(request) : undefined,
  }) as LanguageModelV4CallOptions;
}

function toolChoiceOf({ mayCall = true, mustCall }: Completion): LanguageModelV4ToolChoice {
  if (!mayCall) return { type: 'none' };
  if (typeof mustCall === 'string') return { type: 'tool', toolName: mustCall };
  return { type: mustCall ? 'required' : 'auto' };
}

/** Joins the opening system messages, because some chat templates accept only one. */
function withOneSystemMessage(messages: readonly ModelMessage[]): readonly ModelMessage[] {
  const end = messages.findIndex(({ role, name }) => role !== 'system' || name !== undefined);
  const opening = end < 0 ? messages : messages.slice(0, end);
  if (opening.length < 2) return messages;
  const content = opening.map((message) => message.content).join('\n\n');
  return [{ role: 'system', content }, ...messages.slice(opening.length)];
}

/** The OpenAI-compatible provider adds these fields to a message or a call. Others ignore them. */
const sending = (fields: Fields) => ({
  providerOptions: { openaiCompatible: withoutUnset(fields) as JSONObject },
});

/** A model gets its long numbers back as it wrote them, and not as strings. */
function inputOf({ input, providerData }: ToolCall): unknown {
  const text = providerData?.arguments;
  if (text === undefined) return input;
  // Every provider accepts an empty object in place of arguments that are not JSON.
  return parseArguments(text) ? parseVerbatim(text) : {};
}

function messageOf(
  { role, content, name, calls = [], call = '' }: ModelMessage,
  model: string,
  partsOf: PartsOf,
): LanguageModelV4Message {
  if (role === 'system') return { role, content, ...sending({ name }) };
  if (role === 'user')
    return { role, content: [{ type: 'text', text: content, ...sending({ name }) }] };
  if (role === 'tool') {
    const output = { type: 'text', value: content } as const;
    return { role, content: [{ type: 'tool-result', toolCallId: call, toolName: '', output }] };
  }
  // A fallback model may reject the fields of another provider.
  const dataOf = ({ providerData: data }: ToolCall) => (data?.model === model ? data : undefined);
  const extra = extraFields(calls.map(dataOf).find((data) => data?.message)?.message) ?? {};
  const parts: AssistantParts = [
    ...partsOf(extra),
    ...(content === '' ? [] : [{ type: 'text', text: content } as const]),
    ...calls.map((each) => ({
      type: 'tool-call' as const,
      toolCallId: each.id,
      toolName: each.tool,
      input: inputOf(each),
      ...sending(extraFields(dataOf(each)?.call) ?? {}),
    })),
  ];
  return { role, content: parts, ...sending({ ...extra, name }) };
}
