/**
 * Framing for the pipe between the node and a host process: a four-byte big-endian length, then
 * that many bytes of JSON. Both sides use this file. An oversized length is refused as soon as the
 * header arrives, before anything is buffered.
 */

const HEADER_BYTES = 4;
const EMPTY = Buffer.alloc(0);

/** Encodes a JSON string as a length-prefixed frame. */
export const encodeFrame = (json: string): Uint8Array => encodeFrameParts([json]);

/** Encodes a frame whose body is these strings, one after the other. */
export function encodeFrameParts(parts: readonly string[]): Uint8Array {
  const bytes = parts.reduce((sum, part) => sum + Buffer.byteLength(part), 0);
  const frame = Buffer.allocUnsafe(HEADER_BYTES + bytes);
  let at = frame.writeUInt32BE(bytes, 0);
  for (const part of parts) at += frame.write(part, at);
  return frame;
}

export interface FrameReaderOptions {
  /** Called for each header, because the limit depends on the contract of the current call. */
  readonly maxBytes: () => number;
  readonly onFrame: (body: Buffer) => void;
}

/**
 * Splits a byte stream into frames, however it is chunked. Buffers at most one frame of `maxBytes`.
 */
export class FrameReader {
  readonly #options: FrameReaderOptions;
  readonly #header = Buffer.alloc(HEADER_BYTES);
  #headerBytes = 0;
  #body = EMPTY;
  #bodyBytes = 0;

  constructor(options: FrameReaderOptions) {
    this.#options = options;
  }

  /**
   * Returns false if a frame announces more than `maxBytes`. The stream is then unusable and must
   * be closed.
   */
  push(chunk: Uint8Array): boolean {
    for (let at = 0; at < chunk.length;) {
      if (this.#headerBytes < HEADER_BYTES) {
        at += this.#takeHeader(chunk.subarray(at));
        if (this.#headerBytes < HEADER_BYTES) return true;
        const length = this.#header.readUInt32BE(0);
        if (length > this.#options.maxBytes()) return false;
        // A single preallocated buffer keeps a frame that arrives byte by byte from costing more
        // than its size.
        this.#body = Buffer.allocUnsafe(length);
        this.#bodyBytes = 0;
      }
      const part = chunk.subarray(at, at + this.#body.length - this.#bodyBytes);
      this.#body.set(part, this.#bodyBytes);
      this.#bodyBytes += part.length;
      at += part.length;
      if (this.#bodyBytes === this.#body.length) this.#complete();
    }
    return true;
  }

  #takeHeader(bytes: Uint8Array): number {
    const taken = Math.min(HEADER_BYTES - this.#headerBytes, bytes.length);
    this.#header.set(bytes.subarray(0, taken), this.#headerBytes);
    this.#headerBytes += taken;
    return taken;
  }

  #complete(): void {
    const body = this.#body;
    this.#body = EMPTY;
    this.#headerBytes = 0;
    this.#options.onFrame(body);
  }
}
