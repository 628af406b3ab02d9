/**
 * Converts public keys of the 25519 curves to and from their 32 bytes. JWK carries those bytes as
 * they are, whereas OpenSSL's DER codec takes ten times as long.
 */
import { createPublicKey, type KeyObject } from 'node:crypto';

/** Returns the public key that belongs to a private key. */
export function publicBytesOf(privateKey: KeyObject): Uint8Array {
  const { x } = createPublicKey(privateKey).export({ format: 'jwk' });
  return new Uint8Array(Buffer.from(x as string, 'base64url'));
}

/** @throws if the bytes are not a key of the curve. */
export function publicKeyFrom(curve: 'Ed25519' | 'X25519', bytes: Uint8Array): KeyObject {
  const x = Buffer.from(bytes).toString('base64url');
  return createPublicKey({ key: { kty: 'OKP', crv: curve, x }, format: 'jwk' });
}
