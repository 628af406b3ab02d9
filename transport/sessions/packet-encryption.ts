/**
 * Packet encryption for the bus. The header stays in plaintext and the body is encrypted with
 * AES-256-GCM (NIST SP 800-38D), with the handshake hash and the header as associated data. A
 * transmission counter and the tag follow the body. The counter forms the nonce and is never reused
 * with a key. The bus sees the endpoints, sizes and timing of packets, but not their contents.
 */
import { createCipheriv, createDecipheriv, type KeyObject } from 'node:crypto';
import { invariant } from '../../contracts/index.ts';
import { PACKET_HEAD_BYTES } from './packet.ts';

const NUMBER_BYTES = 8;
const TAG_BYTES = 16;
export const SEAL_BYTES = NUMBER_BYTES + TAG_BYTES;

export interface Opened {
  readonly packet: Uint8Array;
  readonly number: number;
}

const CIPHER = 'aes-256-gcm';
const OPTIONS = { authTagLength: TAG_BYTES };

/** The key for one direction of one session. */
export interface PacketKey {
  readonly key: KeyObject;
  /** The handshake hash. If the two sides disagree about either identity, decryption fails. */
  readonly hash: Uint8Array;
}

/**
 * Encrypts a packet for the bus. `number` counts this side's transmissions in the session, from 1.
 */
export function seal(packet: Uint8Array, { key, hash }: PacketKey, number: number): Uint8Array {
  const end = packet.byteLength;
  const sealed = Buffer.allocUnsafe(end + SEAL_BYTES);
  const head = packet.subarray(0, PACKET_HEAD_BYTES);
  sealed.set(head);
  writeNumber(sealed, number, end);
  const cipher = createCipheriv(CIPHER, key, nonceAt(sealed, end), OPTIONS);
  cipher.setAAD(associatedData(hash, head));
  sealed.set(cipher.update(packet.subarray(PACKET_HEAD_BYTES)), PACKET_HEAD_BYTES);
  cipher.final();
  sealed.set(cipher.getAuthTag(), end + NUMBER_BYTES);
  return sealed;
}

/** Decrypts a packet. Returns undefined if it was encrypted with another key or modified. */
export function unseal(sealed: Uint8Array, { key, hash }: PacketKey): Opened | undefined {
  const end = sealed.byteLength - SEAL_BYTES;
  if (end < PACKET_HEAD_BYTES) return undefined;
  const decipher = createDecipheriv(CIPHER, key, nonceAt(sealed, end), OPTIONS);
  const head = sealed.subarray(0, PACKET_HEAD_BYTES);
  decipher.setAAD(associatedData(hash, head));
  decipher.setAuthTag(sealed.subarray(end + NUMBER_BYTES));
  const packet = Buffer.allocUnsafe(end);
  packet.set(head);
  packet.set(decipher.update(sealed.subarray(PACKET_HEAD_BYTES, end)), PACKET_HEAD_BYTES);
  try {
    decipher.final();
  } catch {
    return undefined;
  }
  return { packet, number: numberAt(sealed, end) };
}

const NONCE_BYTES = 12;
const HASH_BYTES = 32;
/** The cipher consumes both before it returns, so all packets share these buffers. */
const nonce = Buffer.alloc(NONCE_BYTES);
const associated = Buffer.alloc(HASH_BYTES + PACKET_HEAD_BYTES);

function associatedData(hash: Uint8Array, head: Uint8Array): Buffer {
  invariant(hash.byteLength === HASH_BYTES, 'the handshake hash is a SHA-256 digest');
  associated.set(hash);
  associated.set(head, HASH_BYTES);
  return associated;
}

/**
 * Builds the nonce as Noise does: four zero bytes, then the eight counter bytes from the packet.
 */
function nonceAt(sealed: Uint8Array, at: number): Buffer {
  for (let each = 0; each < NUMBER_BYTES; each++)
    nonce[NONCE_BYTES - NUMBER_BYTES + each] = sealed[at + each] as number;
  return nonce;
}

const HALF = 2 ** 32;

/** Writes the counter as a big-endian 64-bit integer. */
function writeNumber(sealed: Buffer, number: number, at: number): void {
  sealed.writeUInt32BE(Math.floor(number / HALF), at);
  sealed.writeUInt32BE(number % HALF, at + 4);
}

function numberAt(sealed: Uint8Array, at: number): number {
  let number = 0;
  for (let each = 0; each < NUMBER_BYTES; each++)
    number = number * 256 + (sealed[at + each] as number);
  return number;
}
