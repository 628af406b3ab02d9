import { createHash } from 'node:crypto';

/** Hashes the concatenation of its arguments. */
export function sha256(...parts: readonly (Uint8Array | string)[]): Buffer {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest();
}

/** Hashes an inner node of a Merkle tree, as RFC 6962 defines it. */
export const merkleNode = (left: Uint8Array, right: Uint8Array): Buffer =>
  sha256('\x01', left, right);
