/**
 * An OpenAI-compatible API for the models that the operator has configured. A completion is a run
 * of the `ask_model` skill, so it has an event history and is subject to budgets, quotas and
 * policy.
 */
import Type, { type Static } from 'typebox';
import type { ApiRequest } from '../../../api/http/index.ts';
import { detailOf, EventData, runToEnd } from '../../../api/http/index.ts';
import {
  ERROR_TABLE,
  type ErrorCode,
  failure,
  type Json,
  type Result,
  type SkeinError,
  success,
} from '../../../contracts/index.ts';
import { readLastStart } from '../../../data-directory/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { RunEvent, RunSummary } from '../../../runs/index.ts';
import { readEffects } from '../../../runtime/index.ts';

const WAIT_MS = 300_000;
const Text = Type.Object({ type: Type.Literal('text'), text: Type.String() });
const only = <T extends string | number | boolean>(value: T) =>
  Type.Optional(Type.Union([Type.Literal(value), Type.Null()]));
/** Unsupported options that clients send by habit. Only their default values are accepted. */
const DEFAULT_ONLY = {
  top_p: only(1),
  frequency_penalty: only(0),
  presence_penalty: only(0),
  logprobs: only(false),
  store: only(false),
  stop: Type.Optional(Type.Null()),
  response_format: Type.Optional(Type.Object({ type: Type.Literal('text') })),
  parallel_tool_calls: Type.Optional(Type.Union([Type.Boolean(), Type.Null()])),
};
const ToolCallSchema = Type.Object({
  id: Type.String(),
  type: Type.Literal('function'),
  function: Type.Object({ name: Type.String(), arguments: Type.String() }),
});
const MessageSchema = Type.Union([
  Type.Object({
    role: Type.String({ pattern: '^(system|developer|user|assistant)$' }),
    content: Type.Union([Type.String(), Type.Array(Text)]),
  }),
  Type.Object({
    role: Type.Literal('assistant'),
    content: Type.Optional(Type.Union([Type.String(), Type.Array(Text), Type.Null()])),
    tool_calls: Type.Array(ToolCallSchema, { maxItems: 100 }),
  }),
  Type.Object({
    role: Type.Literal('tool'),
    tool_call_id: Type.String(),
    content: Type.Union([Type.String(), Type.Array(Text)]),
  }),
]);
/** The fields of all message variants. */
interface Message {
  readonly role: string;
  readonly content?: string | readonly Static<typeof Text>[] | null;
  readonly tool_calls?: readonly Static<typeof ToolCallSchema>[];
  readonly tool_call_id?: string;
}
const ToolSchema = Type.Object({
  type: Type.Literal('function'),
  function: Type.Object({
    name: Type.String({ pattern: '^[A-Za-z0-9_-]{1,64}$' }),
    description: Type.Optional(Type.String()),
    parameters: Type.Optional(Type.Unsafe<object>({ type: 'object' })),
    strict: Type.Optional(Type.Union([Type.Boolean(), Type.Null()])),
  }),
});
/** A chat completion request. Unknown fields are rejected instead of ignored. */
export const ChatSchema = Type.Object(
  {
    model: Type.String({ minLength: 1, maxLength: 64 }),
    messages: Type.Array(MessageSchema, { minItems: 1, maxItems: 1_000 }),
    max_tokens: Type.Optional(Type.Union([Type.Integer({ minimum: 1 }), Type.Null()])),
    max_completion_tokens: Type.Optional(Type.Union([Type.Integer({ minimum: 1 }), Type.Null()])),
    temperature: Type.Optional(Type.Union([Type.Number({ minimum: 0, maximum: 2 }), Type.Null()])),
    stream: Type.Optional(Type.Union([Type.Boolean(), Type.Null()])),
    stream_options: Type.Optional(Type.Object({ include_usage: Type.Optional(Type.Boolean()) })),
    n: Type.Optional(Type.Integer({ minimum: 1, maximum: 1 })),
    user: Type.Optional(Type.String()),
    tools: Type.Optional(Type.Array(ToolSchema, { maxItems: 100 })),
    tool_choice: Type.Optional(Type.String({ pattern: '^(auto|none)$' })),
    ...DEFAULT_ONLY,
  },
  { additionalProperties: false },
);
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
        tool_calls: Type.Optional(Type.Array(ToolCallSchema)),
      }),
    }),
  ),
  usage: UsageSchema,
});
const text = Type.String({ minLength: 1 });
export const EmbedSchema = Type.Object(
  {
    model: Type.String({ minLength: 1, maxLength: 64 }),
    input: Type.Union([text, Type.Array(text, { minItems: 1, maxItems: 100 })]),
    dimensions: Type.Optional(Type.Integer({ minimum: 1, maximum: 10_000 })),
    encoding_format: Type.Optional(Type.String({ pattern: '^(float|base64)$' })),
    user: Type.Optional(Type.String()),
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
/** Prices are per million tokens. */
export const ModelSchema = Type.Object({
  id: Type.String({ examples: ['small'] }),
  object: Type.Literal('model'),
  created: Type.Integer(),
  capabilities: Type.Array(Type.String({ description: '`chat` or `embeddings`.' })),
  owned_by: Type.String(),
  max_tokens: Type.Union([Type.Integer(), Type.Null()]),
  price: Type.Union([Type.Object({ input: Type.Number(), output: Type.Number() }), Type.Null()]),
});
type Model = Static<typeof ModelSchema>;
type Chat = Static<typeof ChatSchema>;
type ChatRequest = Omit<ApiRequest<object, Chat>, 'name' | 'query'>;

interface Completion {
  readonly text: string;
  readonly calls?: readonly { readonly id: string; readonly tool: string; readonly input?: Json }[];
  readonly finishReason: string | null;
  readonly usage: { readonly inputTokens: number; readonly outputTokens: number };
}

/** Fails if the run does not start, or with the run's error. */
export async function completeChat(request: ChatRequest): Promise<Result<object>> {
  const chat = request.body;
  if (!chat.stream) {
    const finished = await complete(request);
    return finished.ok ? success(completionOf(chat, finished.value)) : finished;
  }
  const streamed = new StreamedText();
  const completion = complete(request, (event) => streamed.take(event));
  void completion.then(() => streamed.wake());
  await streamed.more(0);
  // A failure before the first token is returned as an ordinary error response.
  const ended = streamed.text === '' ? await completion : undefined;
  return ended?.ok === false ? ended : success(new EventData(chunksOf(chat, streamed, completion)));
}

interface Finished<Answer = Completion> {
  readonly run: RunSummary;
  readonly answer: Answer;
}

const complete = (
  request: ChatRequest,
  onEvent?: (event: RunEvent) => void,
): Promise<Result<Finished>> =>
  askModel({ ...request, ...(onEvent ? { onEvent } : {}) }, 'chat with', {
    skill: 'ask_model',
    input: inputOf(request.body),
  });

/** Creates embeddings. Fails as `completeChat` does. */
export async function embedTexts(
  request: Omit<ApiRequest<object, Static<typeof EmbedSchema>>, 'name' | 'query'>,
): Promise<Result<Static<typeof VectorsSchema>>> {
  const { model, input, dimensions, encoding_format: format } = request.body;
  const texts = typeof input === 'string' ? [input] : input;
  const wanted = { model, texts, ...(dimensions === undefined ? {} : { dimensions }) };
  const finished = await askModel<{
    readonly vectors: number[][];
    readonly usage: { readonly inputTokens: number };
  }>(request, 'embed with', { skill: 'text_embed', input: wanted });
  if (!finished.ok) return finished;
  const { vectors, usage } = finished.value.answer;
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
    usage: { prompt_tokens: usage.inputTokens, total_tokens: usage.inputTokens },
  });
}

async function askModel<Answer = Completion>(
  request: Omit<Parameters<typeof runToEnd>[0], 'waitMs' | 'body'> &
    Pick<ApiRequest, 'permit'> & {
      readonly body: { readonly model: string };
    },
  what: string,
  { skill, input }: { readonly skill: string; readonly input: object },
): Promise<Result<Finished<Answer>>> {
  const permitted = await request.permit();
  if (!permitted.ok) return permitted;
  const { model } = request.body;
  const grants = { llm: { models: [model] } };
  const steps = [{ id: 'ask', skill, input: '${input}' }];
  const found = await runToEnd({
    ...request,
    waitMs: WAIT_MS,
    body: { input },
    target: { kind: 'plan', plan: { plan: `${what} ${model}`, grants, steps } },
  });
  if (!found.ok) return found;
  const { run, output, error } = found.value;
  if (output !== undefined) return success({ run, answer: output as unknown as Answer });
  const code = run.code as ErrorCode | null;
  if (code !== null && error !== null) {
    const { retryable } = ERROR_TABLE[code];
    // Only daily quotas can fail a run that has started, so a retry can succeed after midnight UTC.
    const day = 86_400_000;
    const untilMs = Math.ceil(realPorts.clock.wallMs() / day) * day;
    const details = code === 'QUOTA_EXCEEDED' ? { untilMs } : {};
    return { ok: false, error: { code, message: error, retryable, details: details as never } };
  }
  return failure('ASK_TIMEOUT', { actor: `model ${model}`, timeoutMs: WAIT_MS });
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
  completion: Promise<Result<Finished>>,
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
  const calls = callsOf(finished.value.answer).map((call, index) => ({ index, ...call }));
  if (calls.length > 0) yield piece({ tool_calls: calls });
  yield piece({}, finishReason ?? 'stop');
  if (chat.stream_options?.include_usage) yield chunk({ choices: [], usage: usageOf(usage) });
  yield '[DONE]';
}

const problemIn = (error: SkeinError): string =>
  JSON.stringify({
    error: { ...openAiError({ ...error, detail: detailOf(error), status: 500 }).error },
  });

const callsOf = ({ calls = [] }: Completion): Static<typeof ToolCallSchema>[] =>
  calls.map(({ id, tool: name, input = {} }) => ({
    id,
    type: 'function',
    function: { name, arguments: JSON.stringify(input) },
  }));

const usageOf = ({ inputTokens, outputTokens }: Completion['usage']) => ({
  prompt_tokens: inputTokens,
  completion_tokens: outputTokens,
  total_tokens: inputTokens + outputTokens,
});

const messageOf = (
  answer: Completion,
): Static<typeof CompletionSchema>['choices'][0]['message'] => {
  const tool_calls = callsOf(answer);
  const message = { role: 'assistant', content: answer.text } as const;
  return tool_calls.length === 0 ? message : { ...message, tool_calls };
};

const completionOf = (
  { model }: Chat,
  { run, answer }: Finished,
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

const textIn = (content: Message['content']): string =>
  typeof content === 'string' ? content : (content ?? []).map(({ text }) => text).join('');

function inputOf({ messages, tools, model, temperature, ...chat }: Chat) {
  const maxTokens = chat.max_completion_tokens ?? chat.max_tokens;
  return {
    model,
    messages: (messages as readonly Message[]).map(
      ({ role, content, tool_calls: calls = [], tool_call_id: call }) => ({
        role: role === 'developer' ? 'system' : role,
        content: textIn(content),
        ...(role === 'tool' ? { call: call ?? '' } : {}),
        ...(calls.length > 0 ? { calls: calls.map(callIn) } : {}),
      }),
    ),
    ...(tools?.length
      ? {
          tools: tools.map(({ function: { name, description = '', parameters } }) => ({
            name,
            description,
            input: parameters ?? { type: 'object' },
          })),
          mayCall: chat.tool_choice !== 'none',
        }
      : {}),
    ...(typeof maxTokens === 'number' ? { maxTokens } : {}),
    ...(typeof temperature === 'number' ? { temperature } : {}),
    ...(chat.stream ? { stream: true } : {}),
  };
}

/**
 * Converts a tool call from the model's own history. Arguments that are not valid JSON become an
 * empty object.
 */
function callIn({ id, function: { name: tool, arguments: text } }: Static<typeof ToolCallSchema>) {
  try {
    return { id, tool, input: JSON.parse(text) as Json };
  } catch {
    return { id, tool, input: {} };
  }
}

/**
 * Lists the models that the tenant may use, from the effects file with which the node last started.
 */
export async function listModels({
  dataDir,
  quotas,
  caller,
}: Pick<ApiRequest, 'dataDir' | 'quotas' | 'caller'>): Promise<
  Result<{ readonly object: 'list'; readonly data: readonly Model[] }>
> {
  const last = readLastStart(dataDir);
  const file = last.ok ? last.value?.effects : undefined;
  const effects = file === undefined ? success(undefined) : await readEffects(file);
  if (!effects.ok) return effects;
  const terms = quotas.termsOf(caller.tenant);
  const { grants } = terms.ok ? terms.value : { grants: {} };
  const allowed = grants && (grants.llm?.models ?? []);
  const all = Object.entries(effects.value?.llm ?? {});
  const own = all.filter(([id]) => allowed?.includes(id) ?? true);
  const data = own.map(([id, { url, maxTokens, price }]) => ({
    capabilities: [/embeddings\b/.test(url) ? 'embeddings' : 'chat'],
    id,
    object: 'model' as const,
    created: 0,
    owned_by: 'operator',
    max_tokens: maxTokens ?? null,
    price: price ?? null,
  }));
  return success({ object: 'list', data });
}

/** Formats an error as OpenAI clients expect it. */
export const openAiError = ({ code, detail, status }: Problem) => ({
  error: {
    message: detail,
    code,
    param: null,
    type: status < 500 ? 'invalid_request_error' : 'server_error',
  },
});
interface Problem {
  readonly code: string;
  readonly detail: string;
  readonly status: number;
}
