/** A secret that two nodes derive from each other's public keys, without exchanging messages. */
import { hash } from 'node:crypto';
import { exchangeKeyOf, sharedSecret } from '../sessions/session-keys.ts';

const PRIME = 2n ** 255n - 19n;

/**
 * Computes X25519 between two Ed25519 keys, converted as by libsodium's
 * `crypto_sign_ed25519_*_to_curve25519` (RFC 7748, section 4.1). Returns undefined for a public key
 * of small order, which no real node has.
 */
export function pairSecret(ownSeed: Uint8Array, otherKey: Uint8Array): Uint8Array | undefined {
  const scalar = hash('sha512', ownSeed, 'buffer').subarray(0, 32);
  const y = BigInt(`0x${Buffer.from(otherKey).reverse().toString('hex')}`) % 2n ** 255n;
  const u = ((1n + y) * inverseOf((2n * PRIME + 1n - y) % PRIME)) % PRIME;
  const montgomery = Buffer.from(u.toString(16).padStart(64, '0'), 'hex').reverse();
  try {
    return sharedSecret(exchangeKeyOf(scalar), montgomery);
  } catch {
    return undefined;
  }
}

/** Inverts by Fermat's little theorem. The value is public, so timing reveals nothing. */
function inverseOf(value: bigint): bigint {
  let result = 1n;
  for (const bit of (PRIME - 2n).toString(2))
    result = (result * result * (bit === '1' ? value : 1n)) % PRIME;
  return result;
}
