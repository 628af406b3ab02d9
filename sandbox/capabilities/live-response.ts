/**
 * Passes on the parts of a response while it arrives. The call's result still has the whole body, so a
 * part that is not sent only reaches the code later.
 */
import { isUtf8 } from 'node:buffer';
import type { ResponsePart, TimerHandle, Timers } from '../../contracts/index.ts';
import { isEventType } from '../../contracts/index.ts';
import type { HttpHead } from '../../host/index.ts';
import { type Redact, redactor, secretCharacters } from '../secrets/redact.ts';

/** How the code that reads a response has behaved so far. */
export interface Demand {
  /** Someone may be watching, because the code has emitted items. */
  readonly hasEmitted: boolean;
  /** The number of parts that it has received, of all responses. */
  readonly parts: number;
  /** The number of inputs that wait for it. */
  readonly backlog?: number;
}

/** Gives a part to the code. Resolves to undefined if it takes no more. */
export type PartSink = (part: ResponsePart) => Promise<Demand | undefined>;

const MIB = 1024 * 1024;
/** A response that ends within `waitMs` is delivered whole, and so is what follows its first `bytes`. */
const EVENTS = { waitMs: 10, bytes: 16 * MIB };
const DOCUMENT = { waitMs: 250, bytes: MIB };
const DOCUMENT_TYPE = /^(text\/plain|application\/json)\b/i;
const OTHER_CHARSET = /charset\s*=(?!\s*["']?utf-?8)/i;
const UTF16_MARKS = [0xfe, 0xff];
const PART_BYTES = 128 * 1024;

const PAUSE_MS = 20;
const PAUSE_MS_MAX = 1_000;
const PARTS_PER_PAUSE_MS = 100;

/** Each part is recorded and replayed, so they become rarer as their number grows, and while the code lags. */
const pauseMsOf = ({ hasEmitted, parts, backlog = 0 }: Demand, sent: number): number =>
  Math.min(
    PAUSE_MS_MAX,
    PAUSE_MS * 1.5 ** (hasEmitted ? backlog : sent) + parts / PARTS_PER_PAUSE_MS,
  );

function kindOf({ headers }: HttpHead): typeof EVENTS | undefined {
  const type = headers['content-type'] ?? '';
  if ('content-length' in headers || OTHER_CHARSET.test(type)) return undefined;
  if (isEventType(type)) return EVENTS;
  return DOCUMENT_TYPE.test(type) ? DOCUMENT : undefined;
}

export class LiveResponse {
  readonly #sink: PartSink;
  readonly #timers: Timers;
  #redact: Redact = (text) => text;
  #mayBeSecret: (character: string) => boolean = () => false;
  #kind: typeof EVENTS | undefined;
  #head: ResponsePart | undefined;
  /** Bytes as Latin-1 text: those that are redacted, and those at the end that may begin a secret. */
  #ready = '';
  #held = '';
  #receivedBytes = 0;
  #sent = 0;
  /** Set from the start of a pause until a part finds nothing to send. */
  #timer: TimerHandle | undefined;

  constructor(sink: PartSink, timers: Timers) {
    this.#sink = sink;
    this.#timers = timers;
  }

  /** Whether the code has been given the head of the response. */
  get hasBegun(): boolean {
    return this.#sent > 0;
  }

  /** Takes the head of a 2xx response, and the form in which the code gets it. */
  open(head: HttpHead, shown: () => ResponsePart, secrets: readonly string[]): void {
    this.#kind = kindOf(head);
    if (!this.#kind) return;
    this.#head = shown();
    this.#redact = redactor(secrets);
    this.#mayBeSecret = secretCharacters(secrets);
    if (this.#kind === EVENTS) this.#sendIn(EVENTS.waitMs);
  }

  readonly take = (chunk: Uint8Array): void => {
    // Redaction would miss a secret in UTF-16.
    if (this.#receivedBytes === 0 && UTF16_MARKS.includes(chunk[0] ?? 0)) this.close();
    this.#receivedBytes += chunk.length;
    if (!this.#kind || this.#receivedBytes > this.#kind.bytes) return;
    const text = Buffer.from(chunk).toString('latin1');
    let end = text.length;
    while (end > 0 && this.#mayBeSecret(text[end - 1] as string)) end--;
    if (end > 0) this.#ready += this.#redact(this.#held + text.slice(0, end));
    this.#held = end > 0 ? text.slice(end) : this.#held + text;
    if (!this.#timer) this.#sendIn(this.hasBegun ? 0 : this.#kind.waitMs);
  };

  close(): void {
    this.#kind = undefined;
    this.#timer?.cancel();
  }

  #sendIn(delayMs: number): void {
    this.#timer = this.#timers.after(delayMs, () => void this.#send());
  }

  async #send(): Promise<void> {
    const part = this.hasBegun ? this.#nextBody() : this.#head;
    if (!part) {
      this.#timer = undefined;
      return;
    }
    const sent = this.#sent++;
    const demand = await this.#sink(part);
    if (!demand || !this.#kind) return this.close();
    this.#sendIn(sent === 0 || this.#ready.length >= PART_BYTES ? 0 : pauseMsOf(demand, sent));
  }

  #nextBody(): ResponsePart | undefined {
    if (this.#ready === '') return undefined;
    const bytes = Buffer.from(this.#ready.slice(0, PART_BYTES), 'latin1');
    this.#ready = this.#ready.slice(PART_BYTES);
    return isUtf8(bytes)
      ? { body: bytes.toString() }
      : { body: bytes.toString('base64'), encoding: 'base64' };
  }
}
