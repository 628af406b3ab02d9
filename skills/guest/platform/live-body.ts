/** The body of a response that is still arriving. Its parts come first, and then the whole response. */

import type { HttpResponse } from '../../../contracts/authoring/skill/index.ts';
import type { ResponsePart } from '../../../contracts/index.ts';
import { type Bytes, joined } from './bytes.ts';
import { receivedContent } from './content.ts';
import { byteStreamOf } from './lazy-streams.ts';

/** Parsers of events copy the rest of a chunk after each event, so one large chunk takes quadratic time. */
export const EVENT_CHUNK_BYTES = 4_096;

const DIFFERS =
  'terminated: the response was cut off after the code had acted on it, and its repetition differs';

export class LiveBody {
  readonly #status: number;
  readonly #onCancel: () => void;
  readonly #unread: Bytes[] = [];
  readonly #received: Bytes[] = [];
  /** The bytes that the code has, and that the current answer has yet to repeat. */
  #expected: Bytes = new Uint8Array();
  #end: 'complete' | { readonly error: unknown } | undefined;
  #wake: (() => void) | undefined;

  constructor(status: number, onCancel: () => void) {
    this.#status = status;
    this.#onCancel = onCancel;
  }

  /** Returns the only stream of this body. */
  stream(): ReadableStream<Uint8Array> {
    return byteStreamOf({
      next: () => this.#next(),
      return: async () => {
        if (!this.#end) this.#onCancel();
        this.abort(undefined);
        return { done: true, value: undefined };
      },
    });
  }

  /** A part with a status begins the answer again. */
  add(part: ResponsePart | HttpResponse): void {
    if (this.#end) return;
    const { status = this.#status } = part;
    if (part.status !== undefined) this.#expected = joined(this.#received);
    const bytes = receivedContent(part).bytes();
    const repeated = bytes.subarray(0, this.#expected.length);
    if (status !== this.#status || repeated.some((byte, at) => byte !== this.#expected[at])) {
      this.#onCancel();
      return this.fail(new TypeError(DIFFERS));
    }
    this.#expected = this.#expected.subarray(repeated.length);
    const fresh = bytes.subarray(repeated.length);
    this.#received.push(fresh);
    this.#unread.push(fresh);
    this.#wake?.();
  }

  complete(whole: HttpResponse): void {
    this.add(whole);
    this.#received.length = 0;
    this.#end ??= this.#expected.length > 0 ? { error: new TypeError(DIFFERS) } : 'complete';
  }

  /** Fails the read after the parts that have arrived. */
  fail(error: unknown): void {
    this.#end ??= { error };
    this.#wake?.();
  }

  /** Fails the next read. */
  abort(reason: unknown): void {
    this.#unread.length = 0;
    this.fail(reason);
  }

  async #next(): Promise<IteratorResult<Bytes>> {
    while (this.#unread.length === 0 && !this.#end)
      await new Promise<void>((wake) => {
        this.#wake = wake;
      });
    const bytes = this.#unread.shift();
    if (!bytes && typeof this.#end === 'object') throw this.#end.error;
    if (!bytes) return { done: true, value: undefined };
    if (bytes.length > EVENT_CHUNK_BYTES) this.#unread.unshift(bytes.subarray(EVENT_CHUNK_BYTES));
    return { value: bytes.slice(0, EVENT_CHUNK_BYTES) };
  }
}
