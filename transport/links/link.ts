/**
 * A link to one other thread, on this node or another. Messages sent in the same event loop turn
 * are batched into one frame. Like the underlying port, the link is ordered and lossless. When the
 * port closes, the link closes and reports that once.
 *
 * If the receiver falls behind, actor messages are rejected above a backlog limit, starting with
 * the busiest sender. Replies and signals are always sent, since the requests that cause them bound
 * their number.
 */
import { type FramePort, reasonOf } from '../../contracts/index.ts';
import { type BodyCodec, betweenThreads } from './body-codec.ts';
import { FairShare } from './fair-share.ts';
import { type DecodedEvents, LinkDecoder } from './link-decoder.ts';
import { type Encoded, LinkEncoder } from './link-encoder.ts';
import type { Answer, OtherMessage, UserMessage } from './wire-message.ts';

export interface LinkEvents extends DecodedEvents {
  /**
   * Called once. A malformed frame also closes the link, because later frames depend on its
   * contents.
   */
  readonly onClosed: (reason: string) => void;
  /** Called when a malformed frame arrives. */
  readonly onUnreadable?: () => void;
}

/** Carries messages between two threads, in order and batched into frames. */
export class Link {
  readonly #port: FramePort;
  readonly #events: LinkEvents;
  readonly #encoder: LinkEncoder;
  readonly #decoder: LinkDecoder;
  readonly #borrows: boolean;
  readonly #share = new FairShare();
  #open = true;

  constructor(port: FramePort, events: LinkEvents, codec: BodyCodec = betweenThreads) {
    this.#port = port;
    this.#events = events;
    this.#encoder = new LinkEncoder((frame) => port.post(frame), codec.writer());
    const reader = codec.reader();
    this.#decoder = new LinkDecoder(events, reader);
    this.#borrows = reader.copies ?? false;
  }

  /**
   * Starts receiving. Frames that have already arrived are delivered at once, so the owner must be
   * ready.
   */
  listen(): void {
    this.#port.onFrame((frame, ageMs = 0) => this.#receive(frame, ageMs), {
      borrows: this.#borrows,
    });
    this.#port.onClose((reason) => this.close(reason));
  }

  /** Returns whether the backlog allows another message from this sender. */
  admits(sender: unknown): boolean {
    return this.#share.admits(sender, this.#port.backlogBytes());
  }

  get isAway(): boolean {
    return this.#port.isAway?.() ?? false;
  }

  /** Encodes the message now. It is sent with the next `flush`, or as soon as the frame is full. */
  user(message: UserMessage): Encoded {
    return this.#encoder.user(message);
  }

  answer(askId: number, answer: Answer): Encoded {
    return this.#encoder.answer(askId, answer);
  }

  other(message: OtherMessage): Encoded {
    return this.#encoder.other(message);
  }

  /** Delivers any frames that have arrived, synchronously. */
  pull(): void {
    if (this.#open) this.#port.pull?.();
  }

  flush(): void {
    if (this.#open) this.#encoder.flush();
  }

  close(reason: string): void {
    if (!this.#open) return;
    this.#open = false;
    this.#port.close();
    this.#events.onClosed(reason);
  }

  #receive(frame: Uint8Array, ageMs: number): void {
    if (!this.#open) return;
    try {
      this.#decoder.decode(frame, ageMs);
    } catch (thrown) {
      this.#events.onUnreadable?.();
      this.close(`a frame could not be decoded: ${reasonOf(thrown)}`);
    }
  }
}
