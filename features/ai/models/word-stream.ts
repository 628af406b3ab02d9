/**
 * Passes streamed text on in whole words, so that a secret split across chunks is still redacted. A
 * word ends at any character that no secret can contain. The work is linear in the input, however
 * the provider splits it.
 */
import { redactor, secretCharacters } from '../../../sandbox/index.ts';

export class WordStream {
  readonly #redact: (text: string) => string;
  readonly #continuesWord: (character: string) => boolean;
  readonly #onText: (text: string, at: number) => void;
  /** The parts of the incomplete word. */
  readonly #word: string[] = [];
  /** The number of characters emitted. */
  #emitted = 0;

  constructor(secrets: readonly string[], onText: (text: string, at: number) => void) {
    this.#continuesWord = secretCharacters(secrets);
    this.#redact = redactor(secrets);
    this.#onText = onText;
  }

  take(text: string): void {
    let end = text.length;
    // The first half of a surrogate pair waits for the second.
    if (/[\ud800-\udbff]/.test(text.slice(-1))) end--;
    while (end > 0 && this.#continuesWord(text.charAt(end - 1))) end--;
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
