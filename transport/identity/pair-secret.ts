/** A secret that two nodes derive from each other's public keys, without exchanging messages. */
import { sharedSecret } from '../sessions/session-keys.ts';
import { x25519KeyOf, x25519PublicKeyOf } from './x25519.ts';

/** Returns undefined for a public key of small order, which no real node has. */
export function pairSecret(ownSeed: Uint8Array, otherKey: Uint8Array): Uint8Array | undefined {
  try {
    return sharedSecret(x25519KeyOf(ownSeed), x25519PublicKeyOf(otherKey));
  } catch {
    return undefined;
  }
}
