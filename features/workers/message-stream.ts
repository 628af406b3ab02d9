/**
 * Carries numbered messages over a byte stream, and notices when the other side falls silent. A
 * frame is the length of its text, its number (both 32-bit, little-endian) and the text in UTF-8.
 * An empty frame is a heartbeat.
 */
import type { ByteStream, TimerHandle, Timers } from '../../contracts/index.ts';

export interface MessageEvents {
  /**
   * Returns the size limit of a message, or 0 if none is expected under this number. It is asked
   * before any of the text is buffered.
   */
  readonly limitOf: (id: number) => number;
  readonly onMessage: (id: number, text: string) => void;
  /** Called once. */
  readonly onClose: (reason: string) => void;
}

const HEADER_BYTES = 8;
const HEARTBEAT_MS = 5_000;
/** Intervals are counted instead of time, so that a pause of this process is not taken for silence. */
const SILENT_INTERVALS_MAX = 3;
/** The heartbeats of ten minutes may arrive together after a pause. More in one interval are a flood. */
const HEARTBEATS_MAX = 120;

export class MessageStream {
  readonly #stream: ByteStream;
  readonly #timers: Timers;
  readonly #events: MessageEvents;
  readonly #header = Buffer.alloc(HEADER_BYTES);
  /** The header or the text that is being received, and how much of it has arrived. */
  #part: Buffer = this.#header;
  #filled = 0;
  #silentIntervals = 0;
  #heartbeats = 0;
  #timer: TimerHandle;
  #isOpen = true;

  constructor(stream: ByteStream, timers: Timers, events: MessageEvents) {
    this.#stream = stream;
    this.#timers = timers;
    this.#events = events;
    this.#timer = timers.after(HEARTBEAT_MS, () => this.#beat());
    stream.onData((bytes) => this.#receive(bytes));
    stream.onClose(() => this.close('the connection was closed'));
  }

  send(id: number, text: string): void {
    if (!this.#isOpen) return;
    const size = Buffer.byteLength(text);
    const frame = Buffer.allocUnsafe(HEADER_BYTES + size);
    frame.writeUInt32LE(size, 0);
    frame.writeUInt32LE(id, 4);
    frame.write(text, HEADER_BYTES);
    this.#stream.write(frame);
  }

  close(reason: string): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#timer.cancel();
    this.#stream.close();
    this.#events.onClose(reason);
  }

  #beat(): void {
    if (++this.#silentIntervals > SILENT_INTERVALS_MAX)
      return this.close(`nothing arrived for ${(SILENT_INTERVALS_MAX * HEARTBEAT_MS) / 1_000} s`);
    this.#heartbeats = 0;
    this.#timer = this.#timers.after(HEARTBEAT_MS, () => this.#beat());
    this.send(0, '');
  }

  #receive(bytes: Uint8Array): void {
    this.#silentIntervals = 0;
    for (let at = 0; at < bytes.byteLength && this.#isOpen;) {
      const piece = bytes.subarray(at, at + this.#part.byteLength - this.#filled);
      this.#part.set(piece, this.#filled);
      this.#filled += piece.byteLength;
      at += piece.byteLength;
      if (this.#filled === this.#part.byteLength) this.#completePart();
    }
  }

  #completePart(): void {
    const [size, id] = [this.#header.readUInt32LE(0), this.#header.readUInt32LE(4)];
    const part = this.#part;
    this.#filled = 0;
    if (part !== this.#header) {
      this.#part = this.#header;
      return this.#events.onMessage(id, part.toString());
    }
    if (size === 0) {
      if (++this.#heartbeats > HEARTBEATS_MAX) this.close('too many heartbeats arrived');
      return;
    }
    const limit = this.#events.limitOf(id);
    if (limit === 0) return this.close('a message arrived that was not requested');
    if (size > limit) return this.close(`a message has ${size} bytes, and the limit is ${limit}`);
    this.#part = Buffer.allocUnsafe(size);
  }
}
