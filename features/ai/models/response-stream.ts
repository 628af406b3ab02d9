/**
 * Parses a language model's streaming response. Listeners receive only whole words, so that a
 * secret split across chunks is still redacted. The work is linear in the input, however the
 * provider splits it.
 */
import { createParser } from 'eventsource-parser';
import { redactor } from '../../../sandbox/index.ts';
import type { AnswerPiece, CallPiece, ProviderAdapter } from './providers.ts';

interface Options {
  readonly pieceOf?: ProviderAdapter['piece'];
  /** The limit on the text and the tool call arguments together. */
  readonly maxCharacters?: number;
  /** Called once when the limit is exceeded. Further input is ignored. */
  readonly onTooLong?: () => void;
}

/** Most secrets are printable ASCII without spaces, so any other character ends a word. */
const endsWord = (code: number): boolean => code < 0x21 || code > 0x7e;

/** Returns the index after the last character that ends a word, or 0 if there is none. */
function endOfWords(text: string): number {
  let at = text.length;
  while (at > 0 && !endsWord(text.charCodeAt(at - 1))) at--;
  return at;
}

export class AnswerStream {
  readonly #decoder = new TextDecoder();
  readonly #redact: (text: string) => string;
  readonly #isSilent: boolean;
  readonly #onText: (text: string, at: number) => void;
  readonly #options: Required<Options>;
  readonly #parser = createParser({ onEvent: ({ data }) => this.#read(data) });
  readonly #text: string[] = [];
  /** Whole words that have not been emitted, and the incomplete word after them. */
  #words: string[] = [];
  #word: string[] = [];
  #characters = 0;
  /** The number of characters emitted. */
  #emitted = 0;
  /** The model's tool calls, by index. */
  readonly #calls = new Map<number, { id: string; name: string; arguments: string[] }>();
  #model: string | undefined;
  readonly #usage: Record<string, unknown> = {};
  #finishReason: string | undefined;
  #isFailed = false;
  isBegun = false;
  isTooLong = false;

  constructor(
    secrets: readonly string[],
    onText: (text: string, at: number) => void,
    {
      pieceOf = (event) => Object(event) as AnswerPiece,
      maxCharacters = Number.POSITIVE_INFINITY,
      onTooLong = () => undefined,
    }: Options = {},
  ) {
    // A secret of several words could leak word by word, so in that case nothing is emitted.
    this.#isSilent = secrets.some((value) => [...value].some((one) => endsWord(one.charCodeAt(0))));
    this.#redact = redactor(secrets);
    this.#onText = onText;
    this.#options = { pieceOf, maxCharacters, onTooLong };
  }

  take(chunk: Uint8Array): void {
    if (this.isTooLong) return;
    // Some servers omit the blank line between events, so every line is made to end its event.
    this.#parser.feed(this.#decoder.decode(chunk, { stream: true }).replaceAll('\n', '\n\n'));
    this.#emit(false);
  }

  /** Returns the response in its non-streaming form, or undefined if the stream was incomplete. */
  end(): string | undefined {
    // The last event counts even if the server did not terminate it.
    this.#parser.feed('\n\n');
    if (this.#finishReason === undefined || this.#isFailed || this.isTooLong) return undefined;
    this.#emit(true);
    const tool_calls = [...this.#calls.values()].map(({ id, name, arguments: parts }) => ({
      id,
      function: { name, arguments: parts.join('') },
    }));
    const message = { content: this.#text.join(''), tool_calls };
    const choices = [{ message, finish_reason: this.#finishReason }];
    return this.#redact(JSON.stringify({ model: this.#model, choices, usage: this.#usage }));
  }

  #count(parts: string[], part: string): void {
    parts.push(part);
    this.#characters += part.length;
    if (this.#characters <= this.#options.maxCharacters || this.isTooLong) return;
    this.isTooLong = true;
    this.#options.onTooLong();
  }

  #read(data: string): void {
    this.isBegun = true;
    if (data === '[DONE]') {
      this.#finishReason ??= 'stop';
      return;
    }
    try {
      const { model, choices, usage, error } = this.#options.pieceOf(JSON.parse(data));
      const [choice] = choices ?? [];
      this.#model ??= model;
      const content = choice?.delta?.content ?? '';
      this.#count(this.#text, content);
      if (!this.#isSilent) this.#buffer(content);
      for (const piece of choice?.delta?.tool_calls ?? []) this.#takeCall(piece);
      this.#finishReason ??= choice?.finish_reason ?? undefined;
      for (const name of ['prompt_tokens', 'completion_tokens'] as const)
        if (usage && name in usage) this.#usage[name] = (usage as Record<string, unknown>)[name];
      if (error) this.#isFailed = true;
    } catch {
      this.#isFailed = true;
    }
  }

  #takeCall({ index = 0, id = '', function: made = {} }: CallPiece): void {
    const known = this.#calls.get(index) ?? { id: '', name: '', arguments: [] };
    known.id ||= id;
    known.name ||= made.name ?? '';
    this.#count(known.arguments, made.arguments ?? '');
    this.#calls.set(index, known);
  }

  #buffer(content: string): void {
    const end = endOfWords(content);
    if (end > 0) this.#words.push(this.#word.splice(0).join(''), content.slice(0, end));
    this.#word.push(content.slice(end));
  }

  #emit(isFinal: boolean): void {
    const whole = [...this.#words.splice(0), ...(isFinal ? this.#word.splice(0) : [])].join('');
    if (whole === '') return;
    const content = this.#redact(whole);
    this.#onText(content, this.#emitted);
    this.#emitted += content.length;
  }
}
