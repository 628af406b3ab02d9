/**
 * Adapters for the APIs of model providers. The common format is OpenAI's chat completions, which
 * most providers accept. An adapter builds the request and converts a response or a streamed chunk
 * to that format.
 */
import type { ModelRequest } from '../../../sandbox/index.ts';

type Message = ModelRequest['messages'][number];

/** A fragment of a streamed tool call. */
export interface CallPiece {
  readonly index?: number;
  readonly id?: string;
  readonly function?: { readonly name?: string; readonly arguments?: string };
}

/** The fields that are read from a response or a streamed chunk. */
export interface AnswerPiece {
  readonly model?: string;
  readonly choices?: readonly {
    readonly delta?: {
      readonly content?: string | null;
      readonly tool_calls?: readonly CallPiece[] | null;
    };
    readonly message?: { readonly content: string | null };
    readonly finish_reason?: string | null;
  }[];
  /** In a chunk, the usage that it adds. */
  readonly usage?: object | null;
  readonly error?: unknown;
}

export interface ProviderAdapter {
  readonly headers: Readonly<Record<string, string>>;
  /** The header that carries the API key, and the prefix of its value. */
  readonly secretIn: { readonly name: string; readonly prefix: string };
  readonly ask: (question: ModelRequest) => object;
  /** Converts a complete response. */
  readonly whole: (answer: unknown, question: ModelRequest) => unknown;
  /** Converts one event of a stream. */
  readonly piece: (event: unknown) => AnswerPiece;
  /** The API supports only text completion. */
  readonly hasNoTools?: true;
}

const same = <T>(value: unknown): T => Object(value) as T;

function toOpenai({ role, content, calls = [], call }: Message): object {
  if (call !== undefined) return { role, tool_call_id: call, content };
  const tool_calls = calls.map(({ id, tool, input }) => ({
    id,
    type: 'function',
    function: { name: tool, arguments: JSON.stringify(input) },
  }));
  return tool_calls.length > 0 ? { role, content: content || null, tool_calls } : { role, content };
}

const openai: ProviderAdapter = {
  headers: {},
  secretIn: { name: 'authorization', prefix: 'Bearer ' },
  ask: ({ model, messages, tools, mayCall, maxTokens, temperature, stream }) => ({
    model,
    messages: messages.map(toOpenai),
    max_tokens: maxTokens,
    ...(stream ? { stream, stream_options: { include_usage: true } } : { stream }),
    temperature,
    ...(tools.length > 0
      ? {
          tools: tools.map(({ name, description, input: parameters }) => ({
            type: 'function',
            function: { name, description, parameters },
          })),
          tool_choice: mayCall ? 'auto' : 'none',
        }
      : {}),
  }),
  whole: same,
  piece: same,
};

interface Block {
  readonly type?: string;
  readonly text?: string;
  readonly id?: string;
  readonly name?: string;
  readonly input?: unknown;
}
/** https://docs.anthropic.com/en/api/messages */
interface Answer {
  readonly type?: string;
  readonly model?: string;
  readonly content?: readonly Block[];
  readonly stop_reason?: string | null;
  readonly usage?: Readonly<Record<string, unknown>>;
}
/** https://docs.anthropic.com/en/api/messages-streaming */
interface MessageEvent {
  readonly type?: string;
  readonly index?: number;
  readonly message?: Answer;
  readonly content_block?: Block;
  readonly delta?: {
    readonly text?: string;
    readonly partial_json?: string;
    readonly stop_reason?: string | null;
  };
  readonly usage?: Answer['usage'];
  readonly error?: unknown;
}

const REASONS: Readonly<Record<string, string>> = {
  end_turn: 'stop',
  stop_sequence: 'stop',
  max_tokens: 'length',
  tool_use: 'tool_calls',
  refusal: 'content_filter',
};
const reasonOf = (reason: string | null | undefined): string | null =>
  reason ? (REASONS[reason] ?? reason) : null;

/** Tokens read from or written to the prompt cache count as input tokens. */
function usageOf(usage: Answer['usage'] = {}): object {
  const count = (name: string): number => Number(usage[name] ?? 0);
  const input =
    count('input_tokens') + count('cache_read_input_tokens') + count('cache_creation_input_tokens');
  return {
    ...(usage.input_tokens === undefined ? {} : { prompt_tokens: input }),
    ...(usage.output_tokens === undefined ? {} : { completion_tokens: count('output_tokens') }),
  };
}

/** Consecutive tool results are merged into one user message, ahead of any other content. */
function toAnthropic(messages: readonly Message[]): readonly object[] {
  const all: { readonly role: string; readonly content: string | object[] }[] = [];
  for (const { role, content, calls = [], call } of messages) {
    const last = all.at(-1);
    const result = { type: 'tool_result', tool_use_id: call, content };
    const uses = calls.map(({ id, tool: name, input }) => ({ type: 'tool_use', id, name, input }));
    if (call !== undefined && Array.isArray(last?.content) && last.role === 'user')
      last.content.push(result);
    else if (call !== undefined) all.push({ role: 'user', content: [result] });
    else if (uses.length === 0) all.push({ role, content });
    else
      all.push({ role, content: [...(content ? [{ type: 'text', text: content }] : []), ...uses] });
  }
  return all;
}

const anthropic: ProviderAdapter = {
  headers: { 'anthropic-version': '2023-06-01' },
  secretIn: { name: 'x-api-key', prefix: '' },
  ask: ({ model, messages, tools, mayCall, maxTokens, temperature, stream }) => {
    const isOfSystem = ({ role }: { readonly role: string }): boolean =>
      role === 'system' || role === 'developer';
    const system = messages.filter(isOfSystem).map(({ content }) => content);
    return {
      model,
      max_tokens: maxTokens,
      stream,
      temperature,
      messages: toAnthropic(messages.filter((message) => !isOfSystem(message))),
      ...(system.length > 0 ? { system: system.join('\n\n') } : {}),
      ...(tools.length > 0
        ? {
            tools: tools.map(({ input: input_schema, ...tool }) => ({ ...tool, input_schema })),
            tool_choice: { type: mayCall ? 'auto' : 'none' },
          }
        : {}),
    };
  },
  whole: (answer) => {
    const { type, model, content, stop_reason, usage } = same<Answer>(answer);
    if (type !== 'message' || !Array.isArray(content)) return undefined;
    const text = content
      .map((block) => (block?.type === 'text' ? (block.text ?? '') : ''))
      .join('');
    const tool_calls = content.flatMap((block) =>
      block?.type === 'tool_use'
        ? {
            id: block.id,
            function: { name: block.name, arguments: JSON.stringify(block.input ?? {}) },
          }
        : [],
    );
    const message = { content: text, tool_calls };
    const choices = [{ message, finish_reason: reasonOf(stop_reason) }];
    return { model, choices, usage: usageOf(usage) };
  },
  piece: (event) => {
    const { type, index, message, content_block, delta, usage, error } = same<MessageEvent>(event);
    const ofCall = (more: CallPiece): AnswerPiece => ({
      choices: [
        { delta: { tool_calls: [{ ...(index === undefined ? {} : { index }), ...more }] } },
      ],
    });
    switch (type) {
      case 'message_start':
        return {
          ...(message?.model ? { model: message.model } : {}),
          usage: usageOf(message?.usage),
        };
      case 'content_block_start': {
        const { type: kind, id = '', name = '' } = content_block ?? {};
        return kind === 'tool_use' ? ofCall({ id, function: { name } }) : {};
      }
      case 'content_block_delta':
        if (delta?.partial_json !== undefined)
          return ofCall({ function: { arguments: delta.partial_json } });
        return { choices: [{ delta: { content: delta?.text ?? '' } }] };
      case 'message_delta': {
        const finish_reason = reasonOf(delta?.stop_reason);
        return { choices: [{ finish_reason }], usage: usageOf(usage) };
      }
      case 'error':
        return { error: error ?? 'the provider reported an error' };
      default:
        return {};
    }
  },
};

/** https://github.com/kserve/open-inference-protocol/blob/main/specification/protocol/generate_rest.yaml */
interface Generated {
  readonly model_name?: string;
  readonly text_output?: string;
  readonly details?: { readonly finish_reason?: string };
}

/** A single message is sent as it is. In a conversation, each message is prefixed with its role. */
function transcriptOf(messages: readonly Message[]): string {
  const [only, ...more] = messages;
  if (only && more.length === 0) return only.content;
  const lines = messages.map(({ role, content }) => `${role}: ${content}`);
  return [...lines, 'assistant:'].join('\n\n');
}

const openInference: ProviderAdapter = {
  headers: {},
  secretIn: openai.secretIn,
  ask: ({ messages, maxTokens: max_tokens, temperature }) => ({
    text_input: transcriptOf(messages),
    parameters: { max_tokens, temperature },
  }),
  whole: (answer, { messages }) => {
    const { model_name: model, text_output: text, details } = same<Generated>(answer);
    if (typeof text !== 'string') return undefined;
    // Some servers echo the prompt.
    const asked = transcriptOf(messages);
    const content = text.startsWith(asked) ? text.slice(asked.length).trimStart() : text;
    return { model, choices: [{ message: { content }, finish_reason: details?.finish_reason }] };
  },
  piece: same,
  hasNoTools: true,
};

/** The adapters, by their name in effects.yaml. */
export const ADAPTERS = { openai, anthropic, 'open-inference': openInference } as const;
