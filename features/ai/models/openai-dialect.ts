/**
 * Covers what the SDK leaves open for servers that imitate OpenAI: it fills in fields that they
 * omit, and keeps the refusal, the exact token counts and the fields that they want back.
 */
import type { Dialect } from './connection.ts';
import { extraFields } from './fields.ts';
import type { Fields, ProviderAnswer } from './provider.ts';

interface WireCall {
  id?: string | null;
  index?: number | null;
  function?: { arguments?: unknown } | null;
}

interface WireMessage {
  role?: unknown;
  content?: unknown;
  refusal?: unknown;
  tool_calls?: WireCall[] | null;
}

interface WireChoice {
  message?: WireMessage;
  delta?: WireMessage;
  finish_reason?: string | null;
}

interface WireUsage {
  prompt_tokens?: number | null;
  completion_tokens?: number | null;
  total_tokens?: number | null;
}

interface WireResponse {
  id?: unknown;
  created?: unknown;
  error?: unknown;
  choices?: WireChoice[] | null;
  usage?: WireUsage | null;
}

/** Streamed reasoning arrives in pieces. Any other field is repeated whole. */
const PIECEWISE = /reasoning|thinking/;

/** One instance reads one response. */
export class OpenAiDialect implements Dialect {
  #refusal = '';
  #inputTokens: number | undefined;
  #outputTokens: number | undefined;
  readonly #extra = new Map<string, unknown>();
  /** The extra fields of each call, by its ID. */
  readonly #calls = new Map<string, Fields | undefined>();
  readonly #idAtIndex = new Map<unknown, string>();

  readonly normalize = (response: WireResponse): boolean => {
    // The SDK takes even `error: null` for an error.
    delete response.error;
    // The SDK validates these fields although nothing reads them.
    delete response.id;
    delete response.created;
    response.choices ??= [];
    this.#readUsage(response.usage ?? {});
    const [choice] = response.choices;
    // This is Mistral's term for a full context.
    if (choice?.finish_reason === 'model_length') choice.finish_reason = 'length';
    // Gemini appends the filter's name.
    if (choice?.finish_reason?.startsWith?.('content_filter'))
      choice.finish_reason = 'content_filter';
    // An answer that was filtered or cut off may have no message at all.
    if (/^(content_filter|length)$/.test(`${choice?.finish_reason}`) && choice && !choice.delta)
      choice.message ??= {};
    const message = choice?.delta ?? choice?.message;
    if (!message) return true;
    delete message.role;
    this.#takeRefusal(message);
    for (const [name, value] of Object.entries(extraFields(message) ?? {})) this.#keep(name, value);
    for (const call of message.tool_calls ?? []) this.#readCall(call, message === choice?.delta);
    return true;
  };

  /** Adds what the SDK does not report to its answer. */
  completed(answer: ProviderAnswer): ProviderAnswer {
    return {
      ...answer,
      refusal: this.#refusal || undefined,
      // The SDK invents a random ID for a call that has none.
      calls: answer.calls.map((call, at) => ({
        ...call,
        id: this.#calls.has(call.id) ? call.id : `call-${at}`,
        extra: this.#calls.get(call.id),
      })),
      extra: this.#extra.size > 0 ? Object.fromEntries(this.#extra) : undefined,
      inputTokens: this.#inputTokens,
      outputTokens: this.#outputTokens,
    };
  }

  /** The SDK reports a missing count as 0, which would make the call free. */
  #readUsage({
    prompt_tokens: input,
    completion_tokens: output,
    total_tokens: total,
  }: WireUsage): void {
    this.#inputTokens = input ?? this.#inputTokens;
    this.#outputTokens = output ?? this.#outputTokens;
    // Gemini and xAI charge for reasoning as output, but count it only in the total.
    const rest = input && total ? total - input : 0;
    if (rest > (this.#outputTokens ?? 0)) this.#outputTokens = rest;
  }

  /** The SDK would return a refusal as ordinary text, or drop it if it is a part of the content. */
  #takeRefusal(message: WireMessage): void {
    for (const part of [message, message.content].flat()) {
      const { refusal } = Object(part);
      if (typeof refusal === 'string') this.#refusal += refusal;
    }
    delete message.refusal;
  }

  #keep(name: string, value: unknown): void {
    const before = PIECEWISE.test(name) ? this.#extra.get(name) : undefined;
    if (Array.isArray(before) && Array.isArray(value)) before.push(...value);
    else if (typeof before === 'string') this.#extra.set(name, `${before}${value}`);
    else this.#extra.set(name, Array.isArray(value) ? [...value] : value);
  }

  #readCall(call: WireCall, isPiece: boolean): void {
    call.function ??= {};
    const input = call.function.arguments ?? '';
    call.function.arguments = typeof input === 'string' ? input : JSON.stringify(input);
    const extra = extraFields(call);
    const continued = isPiece && !('name' in call.function) && this.#idAtIndex.get(call.index);
    // Extra fields are matched to their call by its ID, so such a call needs one.
    if (extra && !continued) call.id ||= `call-with-data-${this.#calls.size}`;
    const id = call.id || continued;
    if (!id) return;
    this.#idAtIndex.set(call.index, id);
    const known = this.#calls.get(id);
    this.#calls.set(id, extra ? { ...known, ...extra } : known);
  }
}
