/**
 * The packet format of sessions between threads of different nodes. The header is fixed and
 * little-endian:
 *
 *     0 mark 0x53 | 1 version | 2 kind | 3 flags | 4 window, bytes, u32 | 8 from f64 | 16 to f64
 *     24 seq f64 | 32 ack f64 | 40 age, ms, u32 | 44 zero
 *
 * `from` and `to` are the session IDs chosen by the two sides; `to` is 0 while unknown. `ack` is
 * the last packet received in order, and `window` is how many bytes beyond it may be in flight.
 * `age` is how long the packet was queued at the sender, which the receiver subtracts from its
 * deadlines.
 */
import { LIMITS } from '../../contracts/index.ts';

export const PACKET_HEAD_BYTES = 48;
export const PACKET_BYTES_MAX = LIMITS.packetBytes + PACKET_HEAD_BYTES;

const MARK = 0x53;
/** Increment this when the meaning of a header field or of the handshake changes. */
export const PACKET_VERSION = 2;

export const PACKET = {
  /** Opens a session or checks that it still exists. The body identifies the sender. */
  hello: 1,
  data: 2,
  ack: 3,
  /** Reports that the addressed session is unknown. */
  reset: 4,
  /**
   * The first packet on a direct connection. It names the session, and its body proves knowledge of
   * the key.
   */
  join: 5,
} as const;

export const PACKET_FLAG = {
  /** The frame continues in the next packet. */
  more: 1,
  /** Marks an ack that reports a gap: packets `ack` + 1 to `seq` - 1 are missing. */
  hole: 2,
  /** Marks an ack that requests an ack in return. */
  ask: 4,
  /**
   * Marks a reset from a sender without the session key. It is signed with the node key, like a
   * hello.
   */
  signed: 8,
} as const;

const AGE_MS_MAX = 2 ** 32 - 1;
const LAST_KIND = PACKET.join;

export interface PacketHead {
  readonly kind: number;
  readonly flags: number;
  readonly windowBytes: number;
  readonly from: number;
  readonly to: number;
  readonly seq: number;
  readonly ack: number;
  readonly ageMs: number;
}

/** Builds a header that carries only the kind and the session IDs. */
export const shortHead = (
  kind: number,
  { from, to }: { readonly from: number; readonly to: number },
): PacketHead => ({ kind, flags: 0, windowBytes: 0, from, to, seq: 0, ack: 0, ageMs: 0 });

/** Allocates a packet with space for the body and writes its header. */
export function newPacket(head: PacketHead, bodyBytes: number): Uint8Array {
  const packet = Buffer.allocUnsafe(PACKET_HEAD_BYTES + bodyBytes);
  packet[0] = MARK;
  packet[1] = PACKET_VERSION;
  packet[2] = head.kind;
  packet[3] = head.flags;
  const view = viewOf(packet);
  view.setUint32(4, head.windowBytes, true);
  view.setFloat64(8, head.from, true);
  view.setFloat64(16, head.to, true);
  view.setFloat64(24, head.seq, true);
  view.setFloat64(32, head.ack, true);
  view.setUint32(40, head.ageMs, true);
  view.setUint32(44, 0, true);
  return packet;
}

/**
 * Updates the header of a queued packet, since the remote ID, the ack and the age change while it
 * waits.
 */
export function refreshHeader(packet: Uint8Array, to: number, ack: number, ageMs: number): void {
  const view = viewOf(packet);
  view.setFloat64(16, to, true);
  view.setFloat64(32, ack, true);
  view.setUint32(40, Math.min(AGE_MS_MAX, Math.max(0, Math.round(ageMs))), true);
}

export const ageOf = (packet: Uint8Array): number => viewOf(packet).getUint32(40, true);

/** Parses a packet header. Returns undefined if it is invalid or of another version. */
export function readPacket(packet: Uint8Array): PacketHead | undefined {
  if (packet.byteLength < PACKET_HEAD_BYTES) return undefined;
  if (packet[0] !== MARK || packet[1] !== PACKET_VERSION) return undefined;
  const kind = packet[2] as number;
  if (kind < PACKET.hello || kind > LAST_KIND) return undefined;
  const view = viewOf(packet);
  const head = {
    kind,
    flags: packet[3] as number,
    windowBytes: view.getUint32(4, true),
    from: view.getFloat64(8, true),
    to: view.getFloat64(16, true),
    seq: view.getFloat64(24, true),
    ack: view.getFloat64(32, true),
    ageMs: view.getUint32(40, true),
  };
  return [head.from, head.to, head.seq, head.ack].every(isCount) ? head : undefined;
}

const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;

const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
