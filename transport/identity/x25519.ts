/**
 * Converts Ed25519 signing keys into X25519 keys for key agreement, as libsodium's
 * `crypto_sign_ed25519_*_to_curve25519` does (RFC 7748, section 4.1).
 */
import { hash } from 'node:crypto';
import { type ExchangeKey, exchangeKeyOf } from '../sessions/session-keys.ts';

const PRIME = 2n ** 255n - 19n;

/** The Ed25519 scalar of a seed (RFC 8032, 5.1.5) is also a valid X25519 private key. */
export const x25519KeyOf = (seed: Uint8Array): ExchangeKey =>
  exchangeKeyOf(hash('sha512', seed, 'buffer').subarray(0, 32));

/** Computes u = (1 + y) / (1 - y). @throws for an empty key */
export function x25519PublicKeyOf(ed25519: Uint8Array): Uint8Array {
  const y = BigInt(`0x${Buffer.from(ed25519).reverse().toString('hex')}`) % 2n ** 255n;
  const u = ((1n + y) * inverseOf((2n * PRIME + 1n - y) % PRIME)) % PRIME;
  return Buffer.from(u.toString(16).padStart(64, '0'), 'hex').reverse();
}

/** Inverts by Fermat's little theorem. The value is public, so timing reveals nothing. */
function inverseOf(value: bigint): bigint {
  let result = 1n;
  for (const bit of (PRIME - 2n).toString(2))
    result = (result * result * (bit === '1' ? value : 1n)) % PRIME;
  return result;
}
