/**
 * Holds back the streamed text of a model until its guards have passed it. They get whole sentences or lines, because
 * they would miss an address or a phrase that is cut in two.
 */
import type { Failure } from '../../contracts/index.ts';
import { startsAsJson } from './json-texts.ts';
import type { Screening } from './screening.ts';

const SENTENCE_END = /[\n。！？]|[.!?]["'”’)\]*]*\s/g;
/** A longer text without the end of a sentence is cut at white space. */
const PIECE_LENGTH = 2_000;
const BEFORE_LENGTH = 2_000;

function endOfPiece(text: string): number {
  const last = [...text.matchAll(SENTENCE_END)].at(-1);
  if (last) return last.index + last[0].length;
  return text.length > PIECE_LENGTH ? text.lastIndexOf(' ') + 1 : 0;
}

export class TextGate {
  /** All text so far, as the model has written it and as the guards have left it. */
  original = '';
  guarded = '';
  readonly #screening: Screening;
  readonly #onPiece: (text: string, at: number) => void;
  #waiting = '';

  constructor(screening: Screening, onPiece: (text: string, at: number) => void) {
    this.#screening = screening;
    this.#onPiece = onPiece;
  }

  add(text: string): void {
    this.original += text;
    this.#waiting += text;
  }

  /** Passes on the whole sentences that wait. It must not be called again before it has settled. */
  release(): Promise<Failure | undefined> {
    if (!this.#screening.inspects('answer')) return this.#pass(this.#waiting.length);
    return this.#pass(this.#screening.wantsWholeAnswer ? 0 : endOfPiece(this.#waiting));
  }

  /** Passes on all that waits. */
  async end(): Promise<Failure | undefined> {
    const refused =
      (await this.#pass(this.#waiting.length)) ??
      (await this.#screening.refuseBrokenJson(this.original, this.guarded));
    if (!refused) this.#screening.notePassed({ on: 'answer', text: this.guarded });
    return refused;
  }

  async #pass(length: number): Promise<Failure | undefined> {
    if (length === 0) return undefined;
    const text = this.#waiting.slice(0, length);
    this.#waiting = this.#waiting.slice(length);
    const before = this.guarded.slice(-BEFORE_LENGTH).toWellFormed();
    const json = startsAsJson(this.original) && ({ json: 'piece' } as const);
    const piece = await this.#screening.screenAnswer({ on: 'answer', text, before, ...json });
    if (!piece.ok) return piece;
    this.#onPiece(piece.value, this.guarded.length);
    this.guarded += piece.value;
    return undefined;
  }
}

/** Runs `work` whenever it is requested, but never twice at once, and no more after it has failed. */
export class Pump {
  readonly #work: () => Promise<Failure | undefined>;
  #done: Promise<Failure | undefined> = Promise.resolve(undefined);
  #isRequested = false;

  constructor(work: () => Promise<Failure | undefined>) {
    this.#work = work;
  }

  /** Settles when the work has been done once more. */
  request(): Promise<Failure | undefined> {
    if (this.#isRequested) return this.#done;
    this.#isRequested = true;
    this.#done = this.#done.then((refused) => {
      this.#isRequested = false;
      return refused ?? this.#work();
    });
    return this.#done;
  }
}
