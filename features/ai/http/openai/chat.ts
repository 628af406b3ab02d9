/** Creates chat completions in OpenAI's format, as runs of the `ask_model` skill. */
import Type, { type Static } from 'typebox';
import { type ApiRequest, detailOf, EventData } from '../../../../api/http/index.ts';
import { failure, type Result, type SkeinError, success } from '../../../../contracts/index.ts';
import { realPorts } from '../../../../host/index.ts';
import type { RunEvent } from '../../../../runs/index.ts';
import type { CompletionResponse } from '../../../../skill.ts';
import { type Chat, inputOf, ToolCallSchema } from './chat-request.ts';
import { openAiError } from './errors.ts';
import { type Finished, runModel } from './model-run.ts';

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
type Completed = Finished<CompletionResponse>;

/** Fails with ARGUMENT_INVALID, if the run does not start, or with the run's error. */
export async function completeChat(request: ChatRequest): Promise<Result<object>> {
  const chat = request.body;
  const input = inputOf(chat);
  if (!input.ok) return input;
  const complete = (following: { readonly onEvent?: (event: RunEvent) => void } = {}) =>
    runModel<CompletionResponse>({ ...request, ...following }, 'chat with', {
      skill: 'ask_model',
      input: input.value,
    });
  if (!chat.stream) {
    const finished = await complete();
    return finished.ok ? success(completionOf(chat, finished.value)) : finished;
  }
  const streamed = new StreamedText();
  const completion = complete({ onEvent: (event) => streamed.take(event) });
  void completion.then(() => streamed.wake());
  await streamed.more(0);
  // A failure before the first token is returned as an ordinary error response.
  const ended = streamed.text === '' ? await completion : undefined;
  return ended?.ok === false ? ended : success(new EventData(chunksOf(chat, streamed, completion)));
}

/** Accumulates the text of a streaming response. */
class StreamedText {
  runId = '';
  text = '';
  #isDone = false;
  #notify = (): void => undefined;

  /** After a gap, further chunks are ignored. The rest arrives with the final output. */
  take(event: RunEvent): void {
    if (event.type === 'run.started') this.runId = event.runId;
    if (event.type !== 'model.streamed' || event.at !== this.text.length) return;
    this.text += event.text;
    this.#notify();
  }

  wake(): void {
    this.#isDone = true;
    this.#notify();
  }

  /** Resolves to true when the text is longer than `sent` characters, and to false at the end. */
  async more(sent: number): Promise<boolean> {
    while (!this.#isDone && this.text.length <= sent)
      await new Promise<void>((more) => {
        this.#notify = more;
      });
    return this.text.length > sent;
  }
}

async function* chunksOf(
  chat: Chat,
  streamed: StreamedText,
  completion: Promise<Result<Completed>>,
): AsyncGenerator<string, void> {
  const created = Math.floor(realPorts.clock.wallMs() / 1_000);
  const about = { id: streamed.runId, created, object: 'chat.completion.chunk', model: chat.model };
  const chunk = (more: object): string => JSON.stringify({ ...about, ...more });
  const piece = (delta: object, finish_reason: string | null = null): string =>
    chunk({ choices: [{ index: 0, logprobs: null, delta, finish_reason }] });
  yield piece({ role: 'assistant', content: '' });
  let sent = '';
  while (await streamed.more(sent.length)) {
    const content = streamed.text.slice(sent.length);
    sent += content;
    yield piece({ content });
  }
  const finished = await completion;
  if (!finished.ok) return yield problemIn(finished.error);
  const { text, finishReason, usage } = finished.value.answer;
  if (!text.startsWith(sent)) {
    const reason =
      'the request was retried, and the new response differs from the text already streamed';
    return yield problemIn(
      failure('SERVICE_FAILED', { service: `model ${chat.model}`, reason }).error,
    );
  }
  if (text.length > sent.length) yield piece({ content: text.slice(sent.length) });
  const { role: _, content: __, tool_calls: calls, ...rest } = messageOf(finished.value.answer);
  if (calls) yield piece({ ...rest, tool_calls: calls.map((call, index) => ({ index, ...call })) });
  else if (rest.refusal) yield piece(rest);
  yield piece({}, finishReason ?? 'stop');
  if (chat.stream_options?.include_usage) yield chunk({ choices: [], usage: usageOf(usage) });
  yield '[DONE]';
}

const problemIn = (error: SkeinError): string =>
  JSON.stringify({ error: openAiError({ detail: detailOf(error), status: 500 }, error).error });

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
  finishReason,
}: CompletionResponse): Static<typeof CompletionSchema>['choices'][0]['message'] {
  const tool_calls = calls.map(({ id, tool: name, input = {}, providerData }) => {
    const isPartial = finishReason === 'length' && typeof input === 'string';
    const written = isPartial ? input : JSON.stringify(input);
    const made = { name, arguments: providerData?.arguments ?? written };
    return { ...providerData?.call, id, type: 'function' as const, function: made };
  });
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
