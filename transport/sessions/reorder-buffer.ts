/**
 * Reorders the incoming packets of one session. It drops duplicates, holds early packets until the
 * gap before them is filled, and reassembles fragmented frames. Its size is bounded by the receive
 * window, which a well-behaved sender never exceeds.
 */
import { LIMITS } from '../../contracts/index.ts';
import { ageOf, PACKET_FLAG, PACKET_HEAD_BYTES } from './packet.ts';

interface BufferedPacket {
  readonly packet: Uint8Array;
  readonly atMs: number;
}

/** A packet delivered in sequence order. */
export interface OrderedPacket {
  readonly packetBytes: number;
  /** The frame that this packet completes, if any. */
  readonly frame: Uint8Array | undefined;
  /** How long the frame's first packet was queued, at the sender and the receiver together. */
  readonly ageMs: number;
}

export class ReorderBuffer {
  readonly #inOrder: BufferedPacket[] = [];
  readonly #early = new Map<number, BufferedPacket>();
  #earlyBytes = 0;
  #firstEarly: number | undefined;
  #parts: Uint8Array[] = [];
  #partsBytes = 0;
  #partsAgeMs = 0;
  #takenSeq = 0;

  /** The sequence number up to which every packet has been delivered. */
  get takenSeq(): number {
    return this.#takenSeq;
  }

  /** The first buffered packet after a gap, or undefined if there is no gap. */
  get firstAfterGap(): number | undefined {
    return this.#firstEarly;
  }

  put(seq: number, packet: Uint8Array, atMs: number): 'repeated' | 'early' | 'in order' {
    const expected = this.#takenSeq + this.#inOrder.length + 1;
    if (seq < expected) return 'repeated';
    if (seq > expected) {
      const hasCapacity = this.#earlyBytes + packet.byteLength <= LIMITS.peerWindowBytes;
      if (hasCapacity && !this.#early.has(seq)) {
        this.#early.set(seq, { packet, atMs });
        this.#earlyBytes += packet.byteLength;
        this.#firstEarly = Math.min(this.#firstEarly ?? seq, seq);
      }
      return 'early';
    }
    this.#inOrder.push({ packet, atMs });
    for (let next = seq + 1; this.#early.size > 0; next++) {
      const early = this.#early.get(next);
      if (!early) break;
      this.#early.delete(next);
      this.#earlyBytes -= early.packet.byteLength;
      this.#inOrder.push(early);
    }
    if (!this.#early.has(this.#firstEarly ?? 0)) this.#firstEarly = this.#findFirstEarly();
    return 'in order';
  }

  /**
   * Returns the next packet in sequence, if it has arrived.
   * @throws if a frame exceeds the size limit.
   */
  take(nowMs: number): OrderedPacket | undefined {
    const next = this.#inOrder.shift();
    if (!next) return undefined;
    this.#takenSeq++;
    const { packet, atMs } = next;
    const ageMs = ageOf(packet) + nowMs - atMs;
    const body = packet.subarray(PACKET_HEAD_BYTES);
    const isMore = ((packet[3] as number) & PACKET_FLAG.more) !== 0;
    const packetBytes = packet.byteLength;
    if (!isMore && this.#parts.length === 0) return { packetBytes, frame: body, ageMs };
    if (this.#parts.length === 0) this.#partsAgeMs = ageMs;
    this.#parts.push(body);
    this.#partsBytes += body.byteLength;
    if (this.#partsBytes > LIMITS.peerFrameBytes) {
      throw new RangeError(`a frame exceeds the limit of ${LIMITS.peerFrameBytes} bytes`);
    }
    return { packetBytes, frame: isMore ? undefined : this.#joined(), ageMs: this.#partsAgeMs };
  }

  clear(): void {
    this.#inOrder.length = 0;
    this.#early.clear();
    this.#firstEarly = undefined;
    this.#parts = [];
  }

  #findFirstEarly(): number | undefined {
    let first: number | undefined;
    for (const seq of this.#early.keys()) first = Math.min(first ?? seq, seq);
    return first;
  }

  #joined(): Uint8Array {
    const frame = Buffer.concat(this.#parts, this.#partsBytes);
    this.#parts = [];
    this.#partsBytes = 0;
    return frame;
  }
}
