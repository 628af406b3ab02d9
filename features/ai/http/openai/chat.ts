/** Creates chat completions in OpenAI's format, as runs of the `ask_model` skill. */
import Type, { type Static } from 'typebox';
import { type ApiRequest, EventData } from '../../../../api/http/index.ts';
import type { CompletionResponse } from '../../../../contracts/authoring/skill/index.ts';
import { type Result, success } from '../../../../contracts/index.ts';
import { realPorts } from '../../../../host/index.ts';
import { type Chat, inputOf, ToolCallSchema } from './chat-request.ts';
import {
  argumentsOf,
  type Completed,
  type CompletionStream,
  runCompletion,
  streamCompletion,
} from './completion-run.ts';
import { streamedError } from './errors.ts';

const UsageSchema = Type.Object({
  prompt_tokens: Type.Integer(),
  completion_tokens: Type.Integer(),
  total_tokens: Type.Integer(),
});
/** The response when `stream` is not set. */
export const CompletionSchema = Type.Object({
  id: Type.String(),
  object: Type.Literal('chat.completion'),
  created: Type.Integer(),
  model: Type.String(),
  choices: Type.Array(
    Type.Object({
      index: Type.Integer(),
      logprobs: Type.Optional(Type.Null()),
      finish_reason: Type.String(),
      message: Type.Object({
        role: Type.Literal('assistant'),
        content: Type.String(),
        refusal: Type.Optional(Type.String()),
        tool_calls: Type.Optional(Type.Array(ToolCallSchema)),
      }),
    }),
  ),
  usage: UsageSchema,
});

type ChatRequest = Omit<ApiRequest<object, Chat>, 'name' | 'query'>;

/** Fails with ARGUMENT_INVALID, if the run does not start, or with the run's error. */
export async function completeChat(request: ChatRequest): Promise<Result<object>> {
  const chat = request.body;
  const input = inputOf(chat);
  if (!input.ok) return input;
  if (!chat.stream) {
    const finished = await runCompletion(request, input.value);
    return finished.ok ? success(completionOf(chat, finished.value)) : finished;
  }
  const stream = await streamCompletion(request, input.value);
  return stream.ok ? success(new EventData(chunksOf(chat, stream.value))) : stream;
}

async function* chunksOf(
  chat: Chat,
  { runId, pieces, result }: CompletionStream,
): AsyncGenerator<string, void> {
  const created = Math.floor(realPorts.clock.wallMs() / 1_000);
  const about = { id: runId, created, object: 'chat.completion.chunk', model: chat.model };
  const chunk = (more: object): string => JSON.stringify({ ...about, ...more });
  const piece = (delta: object, finish_reason: string | null = null): string =>
    chunk({ choices: [{ index: 0, logprobs: null, delta, finish_reason }] });
  yield piece({ role: 'assistant', content: '' });
  for await (const content of pieces) yield piece({ content });
  const finished = await result();
  if (!finished.ok) return yield JSON.stringify({ error: streamedError(finished.error) });
  const { finishReason, usage } = finished.value.answer;
  const { role: _, content: __, tool_calls: calls, ...rest } = messageOf(finished.value.answer);
  if (calls) yield piece({ ...rest, tool_calls: calls.map((call, index) => ({ index, ...call })) });
  else if (rest.refusal) yield piece(rest);
  yield piece({}, finishReason ?? 'stop');
  if (chat.stream_options?.include_usage) yield chunk({ choices: [], usage: usageOf(usage) });
  yield '[DONE]';
}

const usageOf = ({ inputTokens, outputTokens }: CompletionResponse['usage']) => ({
  prompt_tokens: inputTokens,
  completion_tokens: outputTokens,
  total_tokens: inputTokens + outputTokens,
});

/** What a provider wants back is returned where the provider put it, so clients send it back. */
function messageOf({
  text,
  refusal,
  calls = [],
}: CompletionResponse): Static<typeof CompletionSchema>['choices'][0]['message'] {
  const tool_calls = calls.map((call) => ({
    ...call.providerData?.call,
    id: call.id,
    type: 'function' as const,
    function: { name: call.tool, arguments: argumentsOf(call) },
  }));
  return {
    ...calls[0]?.providerData?.message,
    role: 'assistant',
    content: text,
    ...(refusal === undefined ? {} : { refusal }),
    ...(tool_calls.length > 0 ? { tool_calls } : {}),
  };
}

const completionOf = (
  { model }: Chat,
  { run, answer }: Completed,
): Static<typeof CompletionSchema> => ({
  id: run.runId,
  created: Math.floor(run.startedAtMs / 1_000),
  model,
  object: 'chat.completion',
  choices: [
    {
      index: 0,
      logprobs: null,
      finish_reason: answer.finishReason ?? 'stop',
      message: messageOf(answer),
    },
  ],
  usage: usageOf(answer.usage),
});
