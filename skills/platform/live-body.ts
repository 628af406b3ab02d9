/** The body of a response that is still arriving. Its parts come first, and then the whole response. */
import type { ResponsePart } from '../../contracts/index.ts';
import type { HttpResponse } from '../../skill.ts';
import type { Bytes } from './bytes.ts';
import { receivedContent } from './content.ts';
import { byteStreamOf } from './lazy-streams.ts';

/** Parsers of events copy the rest of a chunk after each event, so one large chunk takes quadratic time. */
export const EVENT_CHUNK_BYTES = 4_096;

const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

function checksumOf(bytes: Uint8Array, before = FNV_OFFSET): number {
  let sum = before;
  for (let at = 0; at < bytes.length; at++) sum = Math.imul(sum ^ (bytes[at] as number), FNV_PRIME);
  return sum;
}

export class LiveBody {
  readonly #status: number;
  readonly #onCancel: () => void;
  readonly #unread: Bytes[] = [];
  #length = 0;
  #checksum = FNV_OFFSET;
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

  add(part: ResponsePart): void {
    if (this.#end) return;
    const bytes = receivedContent(part).bytes();
    this.#length += bytes.length;
    this.#checksum = checksumOf(bytes, this.#checksum);
    this.#unread.push(bytes);
    this.#wake?.();
  }

  /** Adds the rest of the body. Throws if a repeated request has had another answer than the parts so far. */
  complete(whole: HttpResponse): void {
    if (this.#end) return;
    const bytes = receivedContent(whole).bytes();
    const isSame = checksumOf(bytes.subarray(0, this.#length)) === this.#checksum;
    if (!isSame || whole.status !== this.#status)
      throw new TypeError(
        'terminated: the response was cut off after the code had acted on it, and its repetition differs',
      );
    this.#unread.push(bytes.subarray(this.#length));
    this.#end = 'complete';
    this.#wake?.();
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
