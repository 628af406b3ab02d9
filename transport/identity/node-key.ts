/**
 * A node's Ed25519 key (RFC 8032). The public key is the node's identity and is included in every
 * hello. The node ID, used in addresses and output, is `n-` plus the first 80 bits of the key's
 * SHA-256 hash in base32. Anyone can verify an ID against its key, and finding a second key for a
 * given ID is infeasible.
 */
import { createHash, createPrivateKey, sign, verify } from 'node:crypto';
import type { NodeId, Random } from '../../contracts/index.ts';
import { publicBytesOf, publicKeyFrom } from './raw-keys.ts';

/** The size of an Ed25519 seed. */
export const SEED_BYTES = 32;
/** The size of an Ed25519 public key. */
export const PUBLIC_KEY_BYTES = 32;
/** The size of an Ed25519 signature. */
export const SIGNATURE_BYTES = 64;

/** The DER prefix of an Ed25519 private key (RFC 8410). The 32 key bytes follow. */
const PRIVATE_DER_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');
const ID_DOMAIN = 'skein node id 1\0';
const ID_BYTES = 10;

/** A node's identity and signing key. */
export interface NodeKey {
  readonly id: NodeId;
  readonly publicKey: Uint8Array;
  readonly sign: (bytes: Uint8Array) => Uint8Array;
}

/** Derives a node key from a secret 32-byte seed. */
export function nodeKeyOf(seed: Uint8Array): NodeKey {
  const der = Buffer.concat([PRIVATE_DER_PREFIX, seed]);
  const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
  const publicKey = publicBytesOf(key);
  return { id: nodeIdOf(publicKey), publicKey, sign: (bytes) => sign(null, bytes, key) };
}

/** Generates the secret seed of a new key. */
export const newSeed = (random: Random): Uint8Array => random.bytes(SEED_BYTES);

/** Derives the node ID from a public key. */
export function nodeIdOf(publicKey: Uint8Array): NodeId {
  const digest = createHash('sha256').update(ID_DOMAIN).update(publicKey).digest();
  return `n-${base32(digest.subarray(0, ID_BYTES)).toLowerCase()}` as NodeId;
}

const BASE32 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';

/** Encodes a multiple of 5 bytes as RFC 4648 base32, without padding. */
export function base32(bytes: Uint8Array): string {
  let text = '';
  for (let at = 0; at < bytes.byteLength; at += 5) {
    const bits = Buffer.from(bytes.buffer, bytes.byteOffset + at, 5).readUIntBE(0, 5);
    for (let shift = 7; shift >= 0; shift--) text += BASE32[Math.floor(bits / 32 ** shift) % 32];
  }
  return text;
}

/** Formats a public key for output and configuration: 43 characters of base64url. */
export const keyText = (publicKey: Uint8Array): string =>
  Buffer.from(publicKey).toString('base64url');

/** Parses the output of `keyText`. Returns undefined for any other string. */
export function parseKeyText(text: string): Uint8Array | undefined {
  const bytes = Buffer.from(text, 'base64url');
  return bytes.byteLength === PUBLIC_KEY_BYTES && keyText(bytes) === text ? bytes : undefined;
}

/** Verifies a signature. Also returns false if the public key is invalid. */
export function isSignedBy(
  publicKey: Uint8Array,
  bytes: Uint8Array,
  signature: Uint8Array,
): boolean {
  try {
    return verify(null, bytes, publicKeyFrom('Ed25519', publicKey), signature);
  } catch {
    return false;
  }
}
