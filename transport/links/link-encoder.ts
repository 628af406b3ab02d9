/**
 * Encodes the messages of one link into frames. Repeated values (target, type, sender and body
 * shape) are sent once and then referred to by number. Frames arrive in order, so both sides keep
 * the same tables.
 *
 * A message is encoded when it is sent, so later changes by the sender do not affect it. A message
 * that cannot be serialised (it holds a function, a symbol, a promise or a cycle) is rejected with
 * a reason and does not affect the next one.
 */
import { LIMITS, reasonOf } from '../../contracts/index.ts';
import { type BodyWriter, betweenThreads, type Written } from './body-codec.ts';
import { AT, aligned, FLAG, HEAD_BYTES, KIND, TRACED_HEAD_BYTES } from './message-header.ts';
import type { Answer, OtherMessage, UserMessage } from './wire-message.ts';

export type Encoded = { readonly ok: true } | { readonly ok: false; readonly reason: string };

/** The name tables are reset when they exceed this size. */
const NAMES_MAX = 16_384;
const ENCODED: Encoded = { ok: true };

export class LinkEncoder {
  readonly #post: (frame: Uint8Array) => void;
  readonly #writer: BodyWriter;
  readonly #names = new Map<unknown, number>();
  readonly #targets = new LastName((value) => this.#newName(value));
  readonly #types = new LastName((value) => this.#newName(value));
  readonly #senders = new LastName((value) => this.#newName(value));
  #frame = Buffer.allocUnsafeSlow(LIMITS.frameBytes);
  #view = new DataView(this.#frame.buffer);
  #end = 0;
  #messages = 0;
  readonly #words = new WordCopy();

  /** `post` receives whole frames and must copy them, because the buffer is reused. */
  constructor(post: (frame: Uint8Array) => void, writer: BodyWriter = betweenThreads.writer()) {
    this.#post = post;
    this.#writer = writer;
  }

  user(message: UserMessage): Encoded {
    const { target, sender, type, askId, leftMs, trace } = message;
    try {
      if (this.#names.size > NAMES_MAX) this.#resetNames();
      const body = this.#write(message.payload);
      const targetName = this.#targets.nameOf(target);
      const typeName = this.#types.nameOf(type);
      const senderName = sender === undefined ? 0 : this.#senders.nameOf(sender);
      const headBytes = trace === undefined ? HEAD_BYTES : TRACED_HEAD_BYTES;
      const at = this.#begin(headBytes, body);
      const view = this.#view;
      view.setUint32(at + AT.target, targetName, true);
      view.setUint32(at + AT.type, typeName, true);
      view.setUint32(at + AT.sender, senderName, true);
      view.setUint32(at + AT.ask, askId, true);
      let flags = 0;
      if (leftMs !== undefined) {
        flags = FLAG.deadline;
        view.setFloat64(at + AT.leftMs, leftMs, true);
      }
      if (trace !== undefined) {
        flags |= trace.sampled ? FLAG.traced | FLAG.sampled : FLAG.traced;
        this.#frame.write(trace.correlationId, at + AT.traceId, 16, 'hex');
        this.#frame.write(trace.spanId, at + AT.spanId, 8, 'hex');
        view.setFloat64(at + AT.sentAtMs, message.sentAtMs, true);
      }
      this.#finish(at, KIND.user, flags, headBytes, body);
      this.#writer.release?.(body);
      return ENCODED;
    } catch (thrown) {
      return { ok: false, reason: reasonOf(thrown) };
    }
  }

  answer(askId: number, answer: Answer): Encoded {
    try {
      const isAnswered = answer.kind === 'answered';
      const body = isAnswered ? this.#write(answer.value) : this.#writer.writePlain(answer);
      const at = this.#begin(HEAD_BYTES, body);
      this.#view.setUint32(at + AT.ask, askId, true);
      this.#finish(at, isAnswered ? KIND.answered : KIND.unanswered, 0, HEAD_BYTES, body);
      if (isAnswered) this.#writer.release?.(body);
      return ENCODED;
    } catch (thrown) {
      return { ok: false, reason: reasonOf(thrown) };
    }
  }

  other(message: OtherMessage): Encoded {
    try {
      this.#put(KIND.other, message);
      return ENCODED;
    } catch (thrown) {
      return { ok: false, reason: reasonOf(thrown) };
    }
  }

  /** Sends the pending frame, unless it is empty. */
  flush(): void {
    if (this.#end === 0) return;
    this.#post(this.#frame.subarray(0, this.#end));
    this.#end = 0;
    this.#messages = 0;
    if (this.#frame.byteLength > LIMITS.frameBytes) this.#useFrame(LIMITS.frameBytes);
  }

  #put(kind: number, value: unknown): void {
    const body = this.#writer.writePlain(value);
    this.#finish(this.#begin(HEAD_BYTES, body), kind, 0, HEAD_BYTES, body);
  }

  #write(value: unknown): Written {
    const body = this.#writer.write(value);
    // A new shape must be sent before the body that uses it.
    const shapes = this.#writer.newShapes();
    if (shapes !== undefined) this.#put(KIND.shapes, shapes);
    const sizeBytes = body.end - body.start;
    const maxBytes = this.#writer.messageBytesMax;
    if (sizeBytes > maxBytes)
      throw new RangeError(
        `the message size of ${sizeBytes} bytes is over the limit of ${maxBytes}`,
      );
    return body;
  }

  /** Returns the number for a value. A new value is defined on the link before its first use. */
  readonly #newName = (value: unknown): number => {
    const known = this.#names.get(value);
    if (known !== undefined) return known;
    const name = this.#names.size + 1;
    this.#put(KIND.names, [name, value]);
    this.#names.set(value, name);
    return name;
  };

  #resetNames(): void {
    this.#put(KIND.forget, null);
    this.#names.clear();
    for (const last of [this.#targets, this.#types, this.#senders]) last.forget();
  }

  /**
   * Reserves space for a message and returns its offset. A frame that is too full is flushed first.
   */
  #begin(headBytes: number, body: Written): number {
    const bytes = aligned(headBytes + body.end - body.start);
    const isFull = this.#end + bytes > LIMITS.frameBytes || this.#messages >= LIMITS.frameEnvelopes;
    if (isFull) this.flush();
    if (bytes > this.#frame.byteLength) this.#useFrame(bytes);
    if (this.#writer.isForeign) this.#clear(this.#end, this.#end + headBytes);
    return this.#end;
  }

  #finish(at: number, kind: number, flags: number, headBytes: number, body: Written): void {
    const { bytes, start, end } = body;
    const bodyBytes = end - start;
    this.#frame[at + AT.kind] = kind;
    this.#frame[at + AT.flags] = body.hasRefs ? flags | FLAG.refs : flags;
    this.#view.setUint32(at + AT.size, headBytes + bodyBytes, true);
    this.#words.copy(bytes, start, bodyBytes, this.#frame, at + headBytes);
    const padding = at + headBytes + bodyBytes;
    this.#end = aligned(padding);
    if (this.#writer.isForeign) this.#clear(padding, this.#end);
    this.#messages++;
  }

  /** For a few bytes, a loop is faster than the native call of `fill`. */
  #clear(start: number, end: number): void {
    const frame = this.#frame;
    for (let at = start; at < end; at++) frame[at] = 0;
  }

  #useFrame(bytes: number): void {
    this.#frame = Buffer.allocUnsafeSlow(bytes);
    this.#view = new DataView(this.#frame.buffer);
  }
}

/**
 * A one-entry cache in front of the name table, since consecutive messages usually repeat a name.
 */
class LastName {
  readonly #lookUp: (value: unknown) => number;
  #value: unknown;
  #name = 0;

  constructor(lookUp: (value: unknown) => number) {
    this.#lookUp = lookUp;
  }

  nameOf(value: unknown): number {
    if (value === this.#value) return this.#name;
    const name = this.#lookUp(value);
    this.#value = value;
    this.#name = name;
    return name;
  }

  forget(): void {
    this.#value = undefined;
  }
}

/** Below this size, copying words in a loop is faster than creating a view for a native copy. */
const LOOP_BYTES = 512;

/** A cached 32-bit view of a buffer. Creating a view costs more than a short copy. */
class WordView {
  #bytes: Uint8Array = new Uint8Array(0);
  all: Int32Array = new Int32Array(0);

  /** Points the view at `bytes`. Returns false if they are not aligned to 4 bytes. */
  bind(bytes: Uint8Array): boolean {
    if (bytes === this.#bytes) return true;
    if (bytes.byteOffset % 4 !== 0) return false;
    this.#bytes = bytes;
    this.all = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.byteLength >> 2);
    return true;
  }
}

/** Copies word by word. It may copy up to 7 extra bytes, which land in the message's padding. */
class WordCopy {
  readonly #from = new WordView();
  readonly #to = new WordView();

  copy(from: Uint8Array, start: number, bytes: number, to: Uint8Array, at: number): void {
    const end = start + aligned(bytes);
    const fits = bytes <= LOOP_BYTES && start % 4 === 0 && end <= from.byteLength;
    if (!fits || !this.#from.bind(from) || !this.#to.bind(to)) {
      return to.set(from.subarray(start, start + bytes), at);
    }
    const source = this.#from.all;
    const target = this.#to.all;
    let write = at >> 2;
    for (let read = start >> 2; read < end >> 2; read++) target[write++] = source[read] as number;
  }
}
