/**
 * What one cluster says to another, so that whoever carries it can neither read nor change it, nor say anything in their names.
 *
 *     head   FROM.HALF.TIME.PROOF     in the clear; it can be checked before the body is read
 *     body   AES-256-GCM, base64      of the question, and of its answer
 *
 * The keys follow from two exchanges of X25519 with the key of whoever is asked: with a half that is made for this question, and with the key of who
 * asks, as in the mode `auth` of HPKE (RFC 9180). An answer opens for its own question alone. A question can be repeated by whoever has seen it, so
 * its time is part of the keys. Whoever gets the secret of a cluster later can read what that one was asked.
 */
import { createHash, hkdfSync, timingSafeEqual } from 'node:crypto';
import type { Random } from '../contracts/index.ts';
import { keyText, type NodeKey, nodeKeyOf, parseKeyText } from './node-key.ts';
import { type ExchangeKey, exchangeKeyOf, newExchangeKey, sharedSecret } from './session-keys.ts';

/** The key by which peers know a cluster: it signs, and it agrees on secrets. */
export interface PeerKey extends NodeKey {
  /** As people pass it on. */
  readonly text: string;
  readonly exchange: ExchangeKey;
}

/** The secret of one question, for both directions, and when it was asked. */
export interface Envelope {
  readonly head: string;
  readonly secret: Uint8Array;
  readonly atMs: number;
}

/** The key of which `seed`, 32 bytes, is the secret. */
export function peerKeyOf(seed: Uint8Array): PeerKey {
  const key = nodeKeyOf(seed);
  // The scalar of ed25519 (RFC 8032, 5.1.5) serves X25519 as it is.
  const scalar = createHash('sha512').update(seed).digest().subarray(0, 32);
  return { ...key, text: keyText(key.publicKey), exchange: exchangeKeyOf(scalar) };
}

/** For a question to the cluster with the key `to`. Undefined: that is no key. */
export function newEnvelope(
  self: PeerKey,
  to: string,
  { random, atMs }: { readonly random: Random; readonly atMs: number },
): Envelope | undefined {
  const half = newExchangeKey(random);
  const said = `${self.text}.${keyText(half.public)}.${Math.floor(atMs)}`;
  const keys = keysOf(`${said}.${to}`, () =>
    [half, self.exchange].map((own) => sharedSecret(own, halfOf(to))),
  );
  return keys && { head: `${said}.${keyText(keys.proof)}`, secret: keys.secret, atMs };
}

const HEAD = /^(([\w-]{43})\.([\w-]{43})\.(\d{1,15}))\.([\w-]{43})$/;

/** Whose key a head names. Nothing is proven by that. */
export const senderOf = (head: string): string | undefined => HEAD.exec(head)?.[2];

/** Undefined: whom it names has not made it, or not for this cluster. */
export function openEnvelope(self: PeerKey, head: string): Envelope | undefined {
  const [, said, from = '', half = '', time, proof = ''] = HEAD.exec(head) ?? [];
  const keys = keysOf(`${said}.${self.text}`, () =>
    [Buffer.from(half, 'base64url'), halfOf(from)].map((its) => sharedSecret(self.exchange, its)),
  );
  const given = parseKeyText(proof);
  const isProven = keys && given && timingSafeEqual(keys.proof, given);
  return isProven ? { head, secret: keys.secret, atMs: Number(time) } : undefined;
}

/** Undefined: a half is none, or one with which anybody knows the secret. */
function keysOf(facts: string, shared: () => readonly Uint8Array[]) {
  try {
    const bytes = Buffer.from(
      hkdfSync('sha256', Buffer.concat(shared()), facts, 'skein peer 1', 64),
    );
    return { proof: bytes.subarray(0, 32), secret: bytes.subarray(32) };
  } catch {
    return undefined;
  }
}

const PRIME = 2n ** 255n - 19n;

/** The key of X25519 that belongs to one of ed25519: u = (1 + y) / (1 - y), RFC 7748, 4.1. @throws for a text that is no key */
function halfOf(key: string): Uint8Array {
  const bytes = Buffer.from(parseKeyText(key) ?? []).reverse();
  const y = (BigInt(`0x${bytes.toString('hex')}`) % 2n ** 255n) % PRIME;
  let [u, power] = [1n + y, PRIME + 1n - y];
  // To divide is to multiply by the power p - 2.
  for (let rest = PRIME - 2n; rest > 0n; rest >>= 1n, power = (power * power) % PRIME)
    if (rest & 1n) u = (u * power) % PRIME;
  return Buffer.from(u.toString(16).padStart(64, '0'), 'hex').reverse();
}
