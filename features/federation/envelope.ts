/**
 * End-to-end encryption between peer clusters. An intermediary cannot read, alter or forge a
 * message.
 *
 *     head   FROM.EPHEMERAL.TIME.PROOF   plaintext; verifiable before the body is read
 *     body   AES-256-GCM, base64         for both the request and its response
 *
 * The keys derive from two X25519 exchanges with the recipient's key: one with an ephemeral key and
 * one with the sender's static key, as in HPKE's `auth` mode (RFC 9180). A response can be
 * decrypted only with its own request. An observer can replay a request, so the timestamp is bound
 * into the keys. There is no forward secrecy: a cluster's leaked secret key exposes the requests
 * that it received earlier.
 */

import { hkdfSync, timingSafeEqual } from 'node:crypto';
import type { Random } from '../../contracts/index.ts';
import {
  type ExchangeKey,
  keyText,
  type NodeKey,
  newExchangeKey,
  nodeKeyOf,
  parseKeyText,
  sharedSecret,
  x25519KeyOf,
  x25519PublicKeyOf,
} from '../../transport/index.ts';

/**
 * The key that identifies a cluster to its peer clusters. It is used for signing and key agreement.
 */
export interface PeerKey extends NodeKey {
  /** The public key as text, as operators exchange it. */
  readonly text: string;
  readonly exchange: ExchangeKey;
}

/** The secret for one request and its response, with the time of the request. */
export interface Envelope {
  readonly head: string;
  readonly secret: Uint8Array;
  readonly atMs: number;
}

/** Derives a cluster's key from a secret 32-byte seed. */
export function peerKeyOf(seed: Uint8Array): PeerKey {
  const key = nodeKeyOf(seed);
  return { ...key, text: keyText(key.publicKey), exchange: x25519KeyOf(seed) };
}

/**
 * Creates an envelope for a request to the cluster with public key `to`. Returns undefined if that
 * key is invalid.
 */
export function newEnvelope(
  self: PeerKey,
  to: string,
  { random, atMs }: { readonly random: Random; readonly atMs: number },
): Envelope | undefined {
  const ephemeral = newExchangeKey(random);
  const prefix = `${self.text}.${keyText(ephemeral.public)}.${Math.floor(atMs)}`;
  const keys = keysOf(`${prefix}.${to}`, () =>
    [ephemeral, self.exchange].map((own) => sharedSecret(own, toX25519(to))),
  );
  return keys && { head: `${prefix}.${keyText(keys.proof)}`, secret: keys.secret, atMs };
}

const HEAD = /^(([\w-]{43})\.([\w-]{43})\.(\d{1,15}))\.([\w-]{43})$/;

/** Returns the sender's key as claimed in a header, without verifying it. */
export const senderOf = (head: string): string | undefined => HEAD.exec(head)?.[2];

/** Verifies a header. Returns undefined unless the named sender created it for this cluster. */
export function openEnvelope(self: PeerKey, head: string): Envelope | undefined {
  const [, prefix, from = '', ephemeral = '', time, proof = ''] = HEAD.exec(head) ?? [];
  const keys = keysOf(`${prefix}.${self.text}`, () =>
    [Buffer.from(ephemeral, 'base64url'), toX25519(from)].map((its) =>
      sharedSecret(self.exchange, its),
    ),
  );
  const given = parseKeyText(proof);
  const isProven = keys && given && timingSafeEqual(keys.proof, given);
  return isProven ? { head, secret: keys.secret, atMs: Number(time) } : undefined;
}

/**
 * Returns undefined if a public key is invalid or of small order, which would make the secret
 * predictable.
 */
function keysOf(context: string, shared: () => readonly Uint8Array[]) {
  try {
    const bytes = Buffer.from(
      hkdfSync('sha256', Buffer.concat(shared()), context, 'skein peer 1', 64),
    );
    return { proof: bytes.subarray(0, 32), secret: bytes.subarray(32) };
  } catch {
    return undefined;
  }
}

/** @throws if the text is not a key */
const toX25519 = (key: string): Uint8Array =>
  x25519PublicKeyOf(parseKeyText(key) ?? new Uint8Array());
