/**
 * A compact summary of a node's view: the member count, itself included, and an order-independent
 * hash of the members and their incarnations. Equal digests mean equal views. Every ping and ack
 * carries one.
 */
import type { NodeId } from '../../contracts/index.ts';

export interface Digest {
  readonly count: number;
  /** The XOR of `memberHash` over all members that are not dead or left (32 bits). */
  readonly hash: number;
}

/**
 * A 32-bit FNV-1a hash with the MurmurHash3 finaliser, so that every output bit depends on every
 * input bit.
 */
export function memberHash(node: NodeId, incarnation: number): number {
  const text = `${node} ${incarnation}`;
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

export const HASH_BYTES = 4;

/** Packs the hashes as consecutive little-endian words. */
export function writeHashes(hashes: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(hashes.length * HASH_BYTES);
  const view = new DataView(bytes.buffer);
  for (const [at, hash] of hashes.entries()) view.setUint32(at * HASH_BYTES, hash, true);
  return bytes;
}

export function readHashes(bytes: Uint8Array): ReadonlySet<number> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const hashes = new Set<number>();
  for (let at = 0; at + HASH_BYTES <= bytes.byteLength; at += HASH_BYTES) {
    hashes.add(view.getUint32(at, true));
  }
  return hashes;
}
