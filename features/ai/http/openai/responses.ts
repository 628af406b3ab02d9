/** Creates responses in the format of OpenAI's Responses API, as runs of the `ask_model` skill. */
import Type from 'typebox';
import { type ApiRequest, EventData, permit } from '../../../../api/http/index.ts';
import type { CompletionResponse } from '../../../../contracts/authoring/skill/index.ts';
import { type Result, success } from '../../../../contracts/index.ts';
import { realPorts } from '../../../../host/index.ts';
import {
  argumentsOf,
  type CompletionStream,
  runCompletion,
  streamCompletion,
} from './completion-run.ts';
import { streamedError } from './errors.ts';
import { idOf, messagesOf } from './responses-history.ts';
import { optionsOf, type ResponseRequest } from './responses-request.ts';

const OPEN = { additionalProperties: true, description: 'OpenAI defines the other fields.' };

/** The response when `stream` is not set. */
export const ResponseSchema = Type.Object(
  {
    id: Type.String(),
    object: Type.Literal('response'),
    created_at: Type.Integer(),
    model: Type.String(),
    status: Type.Enum(['completed', 'incomplete']),
    output: Type.Array(
      Type.Object({ type: Type.Enum(['message', 'function_call']), id: Type.String() }, OPEN),
    ),
    usage: Type.Object(
      {
        input_tokens: Type.Integer(),
        output_tokens: Type.Integer(),
        total_tokens: Type.Integer(),
      },
      OPEN,
    ),
  },
  OPEN,
);

/** Fails with ARGUMENT_INVALID, if the run does not start, or with the run's error. */
export async function createResponse(
  request: Omit<ApiRequest<object, ResponseRequest>, 'name' | 'query'>,
): Promise<Result<object>> {
  const { body } = request;
  const options = optionsOf(body);
  if (!options.ok) return options;
  // A policy that forbids chat completions must not be evaded through this route.
  const permitted = await permit(request, 'completeChat', '');
  if (!permitted.ok) return permitted;
  const messages = await messagesOf(request, body);
  if (!messages.ok) return messages;
  const input = { ...options.value, messages: messages.value };
  if (body.stream) {
    const stream = await streamCompletion(request, input);
    return stream.ok ? success(new EventData(numbered(eventsOf(body, stream.value)))) : stream;
  }
  const finished = await runCompletion(request, input);
  if (!finished.ok) return finished;
  const { run, answer } = finished.value;
  return success({ ...openResponse(body, run.runId), ...resultOf(answer, run.runId) });
}

function openResponse(request: ResponseRequest, runId: string) {
  const { model, instructions = null, previous_response_id = null, tools, tool_choice } = request;
  return {
    id: idOf('resp', runId, instructions ? 1 : 0),
    object: 'response',
    created_at: Math.floor(realPorts.clock.wallMs() / 1_000),
    status: 'in_progress',
    model,
    instructions,
    previous_response_id,
    tools: tools ?? [],
    tool_choice: tool_choice ?? 'auto',
    parallel_tool_calls: request.parallel_tool_calls ?? true,
    text: request.text ?? { format: { type: 'text' } },
    metadata: request.metadata ?? {},
    error: null,
    incomplete_details: null,
    output: [],
  };
}

const INCOMPLETE: Readonly<Record<string, string>> = {
  length: 'max_output_tokens',
  content_filter: 'content_filter',
};

const textPart = (text: string) => ({ type: 'output_text', text, annotations: [], logprobs: [] });

const messageItem = (runId: string, status: string, content: readonly object[]) =>
  ({ type: 'message', id: idOf('msg', runId, 0), role: 'assistant', status, content }) as const;

function resultOf(answer: CompletionResponse, runId: string) {
  const { text, refusal, calls = [], finishReason, usage } = answer;
  const reason = INCOMPLETE[finishReason ?? ''];
  const status = reason ? 'incomplete' : 'completed';
  const content = [
    ...(text !== '' || (!refusal && calls.length === 0) ? [textPart(text)] : []),
    ...(refusal ? [{ type: 'refusal', refusal }] : []),
  ];
  const called = calls.map((call, at) => ({
    type: 'function_call' as const,
    id: idOf('fc', runId, at),
    status,
    // Some clients send only this ID back.
    call_id: idOf('fc', runId, at),
    name: call.tool,
    arguments: argumentsOf(call),
  }));
  return {
    status,
    incomplete_details: reason ? { reason } : null,
    output: [...(content.length > 0 ? [messageItem(runId, status, content)] : []), ...called],
    usage: {
      input_tokens: usage.inputTokens,
      output_tokens: usage.outputTokens,
      total_tokens: usage.inputTokens + usage.outputTokens,
      input_tokens_details: { cached_tokens: 0 },
      output_tokens_details: { reasoning_tokens: 0 },
    },
  };
}

async function* numbered(events: AsyncIterable<object>): AsyncGenerator<string, void> {
  let count = 0;
  for await (const event of events) yield JSON.stringify({ ...event, sequence_number: count++ });
}

const event = (name: string, fields: object) => ({ type: `response.${name}`, ...fields });

/** Only the text arrives in pieces. A refusal and the tool calls follow whole. */
async function* eventsOf(
  request: ResponseRequest,
  { runId, pieces, result }: CompletionStream,
): AsyncGenerator<object, void> {
  const response = openResponse(request, runId);
  yield event('created', { response });
  yield event('in_progress', { response });
  const item = messageItem(runId, 'in_progress', []);
  const inText = { item_id: item.id, output_index: 0, content_index: 0 };
  let hasText = false;
  for await (const delta of pieces) {
    if (!hasText) {
      yield event('output_item.added', { output_index: 0, item });
      yield event('content_part.added', { ...inText, part: textPart('') });
    }
    hasText = true;
    yield event('output_text.delta', { ...inText, delta, logprobs: [] });
  }
  const finished = await result();
  if (!finished.ok) {
    const error = streamedError(finished.error);
    yield { ...error, type: 'error', error };
    return yield event('failed', { response: { ...response, status: 'failed', error } });
  }
  const whole = resultOf(finished.value.answer, runId);
  for (const [at, each] of whole.output.entries()) {
    const place = { item_id: each.id, output_index: at };
    if (each.type === 'message') yield* messageEvents(each, place, hasText);
    else yield* callEvents(each, place);
    yield event('output_item.done', { output_index: at, item: each });
  }
  yield event(whole.status, { response: { ...response, ...whole } });
}

interface Place {
  readonly item_id: string;
  readonly output_index: number;
}

function* messageEvents(item: ReturnType<typeof messageItem>, place: Place, isOpen: boolean) {
  const open = { ...item, status: 'in_progress', content: [] };
  if (!isOpen) yield event('output_item.added', { output_index: place.output_index, item: open });
  for (const [at, part] of item.content.entries()) {
    const inPart = { ...place, content_index: at };
    const { text, refusal } = Object(part);
    if (refusal) {
      yield event('content_part.added', { ...inPart, part: { ...part, refusal: '' } });
      yield event('refusal.delta', { ...inPart, delta: refusal });
      yield event('refusal.done', { ...inPart, refusal });
    } else {
      if (!isOpen) yield event('content_part.added', { ...inPart, part });
      yield event('output_text.done', { ...inPart, text, logprobs: [] });
    }
    yield event('content_part.done', { ...inPart, part });
  }
}

function* callEvents(item: { readonly name: string; readonly arguments: string }, place: Place) {
  const open = { ...item, status: 'in_progress', arguments: '' };
  yield event('output_item.added', { output_index: place.output_index, item: open });
  yield event('function_call_arguments.delta', { ...place, delta: item.arguments });
  yield event('function_call_arguments.done', {
    ...place,
    name: item.name,
    arguments: item.arguments,
  });
}
