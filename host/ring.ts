/**
 * A single-producer, single-consumer ring buffer of frames in shared memory (Lamport, 1977). `tail`
 * and `head` count 8-byte units and wrap at 2^32. Each is written by one side only, after the
 * corresponding bytes were written or read, so a side that dies midway never leaves a torn frame.
 *
 *     | head | tail | reader sleeps | writer waits | data ...                     |
 *     0      128    256             384            512              512 + capacity
 *
 * Each word has its own cache lines, to avoid false sharing.
 */
import { invariant } from '../contracts/index.ts';

const HEAD = 0;
const TAIL = 32;
const SLEEPS = 64;
const WAITS = 96;
const DATA_OFFSET = 512;
const UNIT = 8;
/** A length that marks the position of a frame sent out of band. */
const ELSEWHERE = -1;

/**
 * Allocates a ring. `capacityBytes` is a power of two from 4 KiB to 1 GiB. Tests set `start` to
 * exercise the wrap of the counters.
 */
export function ringMemory(capacityBytes: number, start = 0): SharedArrayBuffer {
  invariant(
    capacityBytes >= 4_096 &&
      capacityBytes <= 2 ** 30 &&
      Number.isInteger(Math.log2(capacityBytes)),
    'the capacity of a ring must be a power of two from 4 KiB to 1 GiB',
  );
  const memory = new SharedArrayBuffer(DATA_OFFSET + capacityBytes);
  const words = new Int32Array(memory);
  words[HEAD] = start;
  words[TAIL] = start;
  return memory;
}

abstract class RingEnd {
  protected readonly words: Int32Array;
  protected readonly lengths: Int32Array;
  protected readonly data: Uint8Array;
  protected readonly units: number;

  constructor(memory: SharedArrayBuffer) {
    this.words = new Int32Array(memory, 0, DATA_OFFSET / 4);
    this.lengths = new Int32Array(memory, DATA_OFFSET);
    this.data = new Uint8Array(memory, DATA_OFFSET);
    this.units = this.data.byteLength / UNIT;
  }

  /** Returns the byte offset for a counter. */
  protected at(counter: number): number {
    return (counter & (this.units - 1)) * UNIT;
  }

  protected load(word: number): number {
    return Atomics.load(this.words, word);
  }

  protected store(word: number, value: number): void {
    Atomics.store(this.words, word, value);
  }
}

const unitsOf = (sizeBytes: number): number => 1 + Math.ceil(sizeBytes / UNIT);

/** The producer's end of a ring buffer. */
export class RingWriter extends RingEnd {
  #tail: number;
  /** The cached head. The reader may be further ahead. */
  #head: number;

  constructor(memory: SharedArrayBuffer) {
    super(memory);
    this.#tail = this.load(TAIL);
    this.#head = this.load(HEAD);
  }

  /**
   * The largest frame is a quarter of the capacity, so that no frame has to wait for an empty ring.
   */
  get frameBytesMax(): number {
    return this.data.byteLength / 4;
  }

  /**
   * Copies the frame into the ring.
   * @returns false if there is no space
   */
  write(frame: Uint8Array): boolean {
    const sizeBytes = frame.byteLength;
    invariant(sizeBytes <= this.frameBytesMax, 'a frame this large must be sent out of band');
    if (!this.#hasRoom(unitsOf(sizeBytes))) return false;
    this.#copyIn(frame, this.at(this.#tail + 1));
    this.#commit(sizeBytes, unitsOf(sizeBytes));
    return true;
  }

  /**
   * Writes the marker of a frame that is sent out of band.
   * @returns false if there is no space
   */
  writeElsewhere(): boolean {
    if (!this.#hasRoom(1)) return false;
    this.#commit(ELSEWHERE, 1);
    return true;
  }

  /** Returns true once each time the reader goes to sleep. The caller must then wake it. */
  takeSleep(): boolean {
    return this.load(SLEEPS) === 1 && Atomics.compareExchange(this.words, SLEEPS, 1, 0) === 1;
  }

  /**
   * Asks the reader to signal when it frees space. Check for space again afterwards, in case it
   * just did.
   */
  wait(): void {
    this.store(WAITS, 1);
  }

  #hasRoom(units: number): boolean {
    if (this.units - ((this.#tail - this.#head) | 0) >= units) return true;
    this.#head = this.load(HEAD);
    return this.units - ((this.#tail - this.#head) | 0) >= units;
  }

  #copyIn(frame: Uint8Array, offset: number): void {
    const first = Math.min(frame.byteLength, this.data.byteLength - offset);
    if (first === frame.byteLength) this.data.set(frame, offset);
    else {
      this.data.set(frame.subarray(0, first), offset);
      this.data.set(frame.subarray(first), 0);
    }
  }

  #commit(length: number, units: number): void {
    this.lengths[this.at(this.#tail) / 4] = length;
    this.#tail = (this.#tail + units) | 0;
    this.store(TAIL, this.#tail);
  }
}

/** The consumer's end of a ring buffer. */
export class RingReader extends RingEnd {
  #head: number;
  #tail: number;

  constructor(memory: SharedArrayBuffer) {
    super(memory);
    this.#head = this.load(HEAD);
    this.#tail = this.#head;
  }

  /**
   * Returns a copy of the next frame, `elsewhere` for the marker of an out-of-band frame, or
   * undefined if the ring is empty.
   * @param allocate returns the memory for the copy
   */
  read(
    allocate: (bytes: number) => Uint8Array = Buffer.allocUnsafe,
  ): Uint8Array | 'elsewhere' | undefined {
    if (this.#tail === this.#head) {
      this.#tail = this.load(TAIL);
      if (this.#tail === this.#head) return undefined;
    }
    const length = this.lengths[this.at(this.#head) / 4] as number;
    if (length === ELSEWHERE) {
      this.#free(1);
      return 'elsewhere';
    }
    const waiting = ((this.#tail - this.#head) | 0) * UNIT;
    invariant(length >= 0 && length <= waiting - UNIT, 'a frame must lie between head and tail');
    const frame = this.#copyOut(this.at(this.#head + 1), allocate(length));
    this.#free(unitsOf(length));
    return frame;
  }

  /**
   * Announces that the reader stops polling.
   * @returns false if a frame arrived meanwhile, so the caller must read again
   */
  sleep(): boolean {
    this.store(SLEEPS, 1);
    if (this.load(TAIL) === this.#head) return true;
    this.wake();
    return false;
  }

  wake(): void {
    this.store(SLEEPS, 0);
  }

  /** Returns true once each time the writer asks to be signalled about free space. */
  takeWait(): boolean {
    return this.load(WAITS) === 1 && Atomics.compareExchange(this.words, WAITS, 1, 0) === 1;
  }

  #copyOut(offset: number, frame: Uint8Array): Uint8Array {
    const { length } = frame;
    const first = Math.min(length, this.data.byteLength - offset);
    frame.set(this.data.subarray(offset, offset + first));
    if (first < length) frame.set(this.data.subarray(0, length - first), first);
    return frame;
  }

  #free(units: number): void {
    this.#head = (this.#head + units) | 0;
    this.store(HEAD, this.#head);
  }
}
