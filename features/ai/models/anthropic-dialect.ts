/** Covers what the SDK leaves open for Anthropic's API. */
import type { Dialect } from './connection.ts';
import type { ProviderAnswer } from './provider.ts';

const KNOWN_TYPES = /^(message(_start|_delta|_stop)?|content_block_(start|delta|stop))$/;

/** One instance reads one response. */
export class AnthropicDialect implements Dialect {
  #hasInputTokens = false;
  #outputTokens: number | undefined;
  /** The arguments of each tool call, by the placeholder that the SDK reports for them. */
  readonly #arguments = new Map<string, string>();

  /** Anthropic asks clients to skip unknown events. */
  readonly normalize = (event: Record<string, unknown>): boolean => {
    if (event.type === 'message_start') this.#fillUsage(Object(event.message));
    if (event.type === 'message' || event.type === 'message_delta') this.#fillUsage(event);
    if (event.type === 'content_block_delta') event.index ??= 0;
    for (const block of [event.content, event.content_block].flat()) this.#withhold(Object(block));
    return KNOWN_TYPES.test(`${event.type}`);
  };

  /** Restores the arguments. In JSON mode, the SDK returns those of its own tool as the text. */
  completed(answer: ProviderAnswer): ProviderAnswer {
    const restored = (text: string): string => this.#arguments.get(text) ?? text;
    return {
      ...answer,
      text: restored(answer.text),
      calls: answer.calls.map((call) => ({ ...call, input: restored(call.input) })),
      inputTokens: this.#hasInputTokens ? answer.inputTokens : undefined,
      outputTokens: this.#outputTokens === undefined ? undefined : answer.outputTokens,
    };
  }

  /** The SDK requires counts that may be null in `message_delta`, and that gateways omit. */
  #fillUsage(holder: Record<string, unknown>): void {
    const usage = { ...Object(holder.usage) };
    this.#hasInputTokens ||= typeof usage.input_tokens === 'number';
    this.#outputTokens = usage.output_tokens ?? this.#outputTokens;
    if (!this.#hasInputTokens) usage.input_tokens = 0;
    holder.usage = { ...usage, output_tokens: this.#outputTokens ?? 0 };
  }

  /** The SDK would round long numbers in the arguments, and reject keys such as `__proto__`. */
  #withhold(block: { readonly type?: unknown; input?: unknown }): void {
    if (block.type !== 'tool_use' || Object.keys(Object(block.input)).length === 0) return;
    const text = JSON.stringify(block.input);
    block.input = { text };
    this.#arguments.set(JSON.stringify(block.input), text);
  }
}
