/**
 * Passes streamed text on in whole words, so that a secret split across chunks is still redacted.
 * The work is linear in the input, however the provider splits it.
 */
import { redactor } from '../../../sandbox/index.ts';

/** Most secrets are printable ASCII without spaces, so any other character ends a word. */
const endsWord = (code: number): boolean => code < 0x21 || code > 0x7e;

/** Returns the index after the last character that ends a word, or 0 if there is none. */
function endOfWords(text: string): number {
  let at = text.length;
  // The first half of a surrogate pair waits for the second.
  if (/[\ud800-\udbff]/.test(text.slice(-1))) at--;
  while (at > 0 && !endsWord(text.charCodeAt(at - 1))) at--;
  return at;
}

export class WordStream {
  readonly #redact: (text: string) => string;
  readonly #isSilent: boolean;
  readonly #onText: (text: string, at: number) => void;
  /** The parts of the incomplete word. */
  readonly #word: string[] = [];
  /** The number of characters emitted. */
  #emitted = 0;

  constructor(secrets: readonly string[], onText: (text: string, at: number) => void) {
    // A secret of several words could leak word by word, so in that case nothing is emitted.
    this.#isSilent = secrets.some((value) => [...value].some((one) => endsWord(one.charCodeAt(0))));
    this.#redact = redactor(secrets);
    this.#onText = onText;
  }

  take(text: string): void {
    if (this.#isSilent) return;
    const end = endOfWords(text);
    if (end > 0) this.#emit(text.slice(0, end));
    this.#word.push(text.slice(end));
  }

  end(): void {
    this.#emit('');
  }

  #emit(rest: string): void {
    const text = this.#redact(this.#word.splice(0).join('') + rest);
    if (text === '') return;
    this.#onText(text, this.#emitted);
    this.#emitted += text.length;
  }
}
