/** Validates a request to OpenAI's Responses API, and converts its options to those of a chat completion. */
import Type, { type Static } from 'typebox';
import { closed, LIMITS, type Result } from '../../../../contracts/index.ts';
import { type Chat, ChatSchema, inputOf } from './chat-request.ts';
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

const content = nullable(
  Type.Union([
    Type.String(),
    Type.Array(Type.Object({ type: Type.String(), text, refusal: text })),
  ]),
);
/** Which fields an item needs depends on its type. */
const ItemSchema = Type.Object({
  type: nullable(Type.Enum(['message', 'function_call', 'function_call_output', 'item_reference'])),
  id: text,
  role: nullable(Type.Enum(['system', 'developer', 'user', 'assistant'])),
  content,
  call_id: text,
  name: text,
  arguments: text,
  output: content,
});
export type InputItem = Static<typeof ItemSchema>;

const described = { description: text, strict: flag };
const ToolSchema = Type.Object({
  type: Type.Literal('function'),
  name: toolName,
  parameters: nullable(anyObject),
  ...described,
});
const FormatSchema = Type.Object({
  type: Type.Enum(['text', 'json_object', 'json_schema']),
  name: text,
  schema: nullable(anyObject),
  ...described,
});

const UNSUPPORTED: UnsupportedOptions = {
  background: [false],
  conversation: [],
  prompt: [],
  max_tool_calls: [],
  top_logprobs: [0],
  truncation: ['disabled'],
  service_tier: ['auto', 'default'],
  // The run keeps the reasoning instead, and a tool call's ID refers to it.
  include: [[], ['reasoning.encrypted_content']],
};

/** The options that a chat completion has under the same name. */
const SHARED = [
  'model',
  'temperature',
  'top_p',
  'parallel_tool_calls',
  'stream',
  'user',
  'metadata',
  'prompt_cache_key',
  'prompt_cache_retention',
  'safety_identifier',
] as const;

/** A request for a response. Unknown fields are rejected instead of ignored. */
export const ResponseRequestSchema = Type.Object(
  {
    ...Type.Pick(ChatSchema, [...SHARED] as [...typeof SHARED]).properties,
    input: Type.Union([Type.String(), Type.Array(ItemSchema, { maxItems: 4_000 })]),
    instructions: text,
    previous_response_id: text,
    max_output_tokens: ChatSchema.properties.max_tokens,
    reasoning: nullable(
      Type.Object({ effort: ChatSchema.properties.reasoning_effort, summary: text }, closed),
    ),
    text: nullable(Type.Object({ format: nullable(FormatSchema), verbosity: text }, closed)),
    tools: nullable(Type.Array(ToolSchema, { maxItems: LIMITS.modelTools })),
    tool_choice: nullable(
      Type.Union([
        Type.Enum(['auto', 'none', 'required']),
        Type.Object({ type: Type.Literal('function'), name: toolName }),
      ]),
    ),
    store: flag,
    stream_options: nullable(Type.Object({})),
    ...unsupportedSchemas(UNSUPPORTED),
  },
  closed,
);
export type ResponseRequest = Static<typeof ResponseRequestSchema>;

/** Returns the input of `ask_model` without its messages. Fails with ARGUMENT_INVALID. */
export function optionsOf(request: ResponseRequest): Result<object> {
  const { tools, tool_choice: choice, reasoning } = request;
  const { format, verbosity } = request.text ?? {};
  if (format?.type === 'json_schema' && !format.schema)
    return invalid('text/format/schema', 'nothing', 'a JSON Schema');
  const chat = {
    ...Object.fromEntries(SHARED.map((name) => [name, request[name]])),
    messages: [],
    max_tokens: request.max_output_tokens,
    reasoning_effort: reasoning?.effort,
    verbosity,
    response_format: format && { type: format.type, json_schema: format },
    tools: tools?.map((tool) => ({ type: 'function', function: tool })),
    tool_choice:
      typeof choice === 'string' ? choice : choice && { type: 'function', function: choice },
  };
  return refuseUnsupported(request, UNSUPPORTED) ?? inputOf(chat as unknown as Chat);
}
