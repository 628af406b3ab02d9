/** Validates an OpenAI chat completion request and converts it to the input of `ask_model`. */
import Type, { type Static } from 'typebox';
import type { ToolCall } from '../../../../contracts/authoring/skill/index.ts';
import { type Failure, LIMITS, type Result, success } from '../../../../contracts/index.ts';
import { extraFields, withoutUnset } from '../../models/fields.ts';
import { withOrder } from '../../models/property-order.ts';
import { parseArguments } from '../../models/verbatim-json.ts';
import {
  anyObject,
  flag,
  invalid,
  nullable,
  refuseUnsupported,
  text,
  toolName,
  type UnsupportedOptions,
  unsupportedSchemas,
} from './request-fields.ts';

const penalty = nullable(Type.Number({ minimum: -2, maximum: 2 }));

export const ToolCallSchema = Type.Object({
  id: Type.String(),
  type: Type.Literal('function'),
  function: Type.Object({ name: Type.String(), arguments: Type.String() }),
});
const PartSchema = Type.Object({ type: Type.String(), text, refusal: text });
const MessageSchema = Type.Object({
  role: Type.Enum(['system', 'developer', 'user', 'assistant', 'tool']),
  content: nullable(Type.Union([Type.String(), Type.Array(PartSchema)])),
  name: text,
  refusal: text,
  tool_calls: nullable(Type.Array(ToolCallSchema, { maxItems: LIMITS.modelTools })),
  tool_call_id: text,
  function_call: Type.Optional(Type.Null()),
  audio: Type.Optional(Type.Null()),
});
const ToolSchema = Type.Object({
  type: Type.Literal('function'),
  function: Type.Object({
    name: toolName,
    description: text,
    parameters: nullable(anyObject),
    strict: flag,
  }),
});
const ResponseFormatSchema = Type.Union([
  Type.Object({ type: Type.Enum(['text', 'json_object']) }),
  Type.Object({
    type: Type.Literal('json_schema'),
    json_schema: Type.Object({
      name: text,
      description: text,
      schema: nullable(anyObject),
      strict: flag,
    }),
  }),
]);

const UNSUPPORTED: UnsupportedOptions = {
  n: [1],
  logprobs: [false],
  top_logprobs: [0],
  logit_bias: [{}],
  modalities: [['text']],
  service_tier: ['auto', 'default'],
  audio: [],
  prediction: [],
  moderation: [],
  prompt_cache_options: [],
  web_search_options: [],
  functions: [[]],
  function_call: ['none'],
};

/** A chat completion request. Unknown fields are rejected instead of ignored. */
export const ChatSchema = Type.Object(
  {
    model: Type.String({ minLength: 1, maxLength: 64 }),
    messages: Type.Array(MessageSchema, { minItems: 1, maxItems: 4_000 }),
    max_tokens: nullable(Type.Integer({ minimum: 1 })),
    max_completion_tokens: nullable(Type.Integer({ minimum: 1 })),
    temperature: nullable(Type.Number({ minimum: 0, maximum: 2 })),
    top_p: nullable(Type.Number({ minimum: 0, maximum: 1 })),
    frequency_penalty: penalty,
    presence_penalty: penalty,
    seed: nullable(Type.Integer()),
    stop: nullable(Type.Union([Type.String(), Type.Array(Type.String())])),
    reasoning_effort: nullable(
      Type.Enum(['none', 'minimal', 'low', 'medium', 'high', 'xhigh', 'max']),
    ),
    response_format: nullable(ResponseFormatSchema),
    stream: flag,
    stream_options: nullable(Type.Object({ include_usage: flag })),
    tools: nullable(Type.Array(ToolSchema, { maxItems: LIMITS.modelTools })),
    tool_choice: nullable(
      Type.Union([
        Type.String({ pattern: '^(auto|none|required)$' }),
        Type.Object({ type: Type.Literal('function'), function: Type.Object({ name: toolName }) }),
      ]),
    ),
    parallel_tool_calls: flag,
    user: text,
    store: flag,
    metadata: nullable(Type.Record(Type.String(), Type.String())),
    verbosity: text,
    prompt_cache_key: text,
    prompt_cache_retention: text,
    safety_identifier: text,
    top_k: nullable(Type.Integer()),
    min_p: nullable(Type.Number()),
    repetition_penalty: nullable(Type.Number()),
    ...unsupportedSchemas(UNSUPPORTED),
  },
  { additionalProperties: false },
);

export type Chat = Static<typeof ChatSchema>;
type Message = Static<typeof MessageSchema>;

function refuseTools(chat: Chat): Failure | undefined {
  for (const [at, { function: tool }] of (chat.tools ?? []).entries()) {
    const { type = 'object' } = Object(tool.parameters);
    if (type !== 'object')
      return invalid(`tools/${at}/function/parameters/type`, JSON.stringify(type), '"object"');
  }
  return undefined;
}

function refuseMessages({ messages }: Chat): Failure | undefined {
  for (const [at, { role, content, tool_call_id: call, tool_calls: calls }] of messages.entries()) {
    const path = `messages/${at}`;
    if (role !== 'assistant' && (content ?? undefined) === undefined)
      return invalid(`${path}/content`, 'nothing', 'text');
    if (role !== 'assistant' && calls?.length)
      return invalid(`${path}/role`, role, 'assistant, because the message has tool calls');
    if (role === 'tool' && !call)
      return invalid(`${path}/tool_call_id`, 'nothing', 'the ID of a tool call');
    const parts = Array.isArray(content) ? content : [];
    const other = parts.find((part) => typeof (part.text ?? part.refusal) !== 'string');
    if (other)
      return invalid(`${path}/content`, `a part of type ${other.type} without text`, 'only text');
  }
  return undefined;
}

/** Fails with ARGUMENT_INVALID if the request asks for something that no model is given. */
export function inputOf(chat: Chat): Result<object> {
  const refused = refuseUnsupported(chat, UNSUPPORTED) ?? refuseTools(chat) ?? refuseMessages(chat);
  if (refused) return refused;
  const { model, stop } = chat;
  const openai = withoutUnset({
    store: chat.store || undefined,
    metadata: Object.keys(chat.metadata ?? {}).length > 0 ? chat.metadata : undefined,
    verbosity: chat.verbosity,
    prompt_cache_key: chat.prompt_cache_key,
    prompt_cache_retention: chat.prompt_cache_retention,
    safety_identifier: chat.safety_identifier,
    top_k: chat.top_k,
    min_p: chat.min_p,
    repetition_penalty: chat.repetition_penalty,
  });
  return success(
    withoutUnset({
      model,
      messages: chat.messages.map((message) => messageIn(message, model)),
      ...toolsIn(chat),
      maxTokens: chat.max_completion_tokens ?? chat.max_tokens,
      temperature: chat.temperature,
      topP: chat.top_p,
      frequencyPenalty: chat.frequency_penalty,
      presencePenalty: chat.presence_penalty,
      seed: chat.seed,
      stop: typeof stop === 'string' ? [stop] : stop,
      reasoningEffort: chat.reasoning_effort,
      responseFormat: formatIn(chat),
      user: chat.user,
      openai: Object.keys(openai).length > 0 ? openai : undefined,
      stream: chat.stream || undefined,
      // OpenAI reports a refusal, a truncated answer or an unusable tool call as a success.
      acceptIncomplete: true,
    }),
  );
}

function formatIn({ response_format: format }: Chat): object | undefined {
  if (!format || format.type === 'text') return undefined;
  if (format.type !== 'json_schema') return { type: 'json' };
  const { name, description, schema, strict } = format.json_schema;
  return withoutUnset({ type: 'json', name, description, schema: withOrder(schema), strict });
}

function toolsIn({ tools, tool_choice: choice, parallel_tool_calls: parallelCalls }: Chat): object {
  const mustCall =
    typeof choice === 'object' ? choice?.function.name : choice === 'required' || undefined;
  if (!tools?.length) return { mustCall };
  return {
    tools: tools.map(({ function: { name, description, parameters, strict } }) =>
      withoutUnset({
        name,
        description: description ?? '',
        input: withOrder({ type: 'object', ...parameters }),
        strict,
      }),
    ),
    mayCall: choice !== 'none',
    mustCall,
    parallelCalls,
  };
}

function messageIn(message: Message, model: string): object {
  const { role, name, refusal, tool_call_id: call } = message;
  const content = Array.isArray(message.content)
    ? message.content.map((part) => part.text ?? part.refusal).join('')
    : (message.content ?? refusal ?? '');
  // The call's ID identifies a tool result, so its name adds nothing.
  if (role === 'tool') return { role, content, call };
  const calls = (message.tool_calls ?? []).map((each, at) =>
    callIn(each, model, at === 0 ? extraFields(message) : undefined),
  );
  return withoutUnset({
    role: role === 'developer' ? 'system' : role,
    content,
    name,
    calls: calls.length > 0 ? calls : undefined,
  });
}

/** `message` holds what the provider added to the message, which travels with its first call. */
export function callIn(
  call: Static<typeof ToolCallSchema>,
  model: string,
  message?: object,
): ToolCall {
  // Invalid JSON in the model's own history becomes an empty object, which every provider accepts.
  const { input = {}, verbatim } = parseArguments(call.function.arguments) ?? {};
  const data = withoutUnset({ message, call: extraFields(call), arguments: verbatim });
  return {
    id: call.id,
    tool: call.function.name,
    input,
    ...(Object.keys(data).length > 0 ? { providerData: { model, ...data } } : {}),
  };
}
