/**
 * The keys of one session, which nobody but its two ends can make: X25519 (RFC 7748) of the halves that they told each other in signed
 * hellos, through the key schedule of a pattern of Noise, bound to all that does not change in those hellos. One key a direction is for packets on
 * the bus, so that no packet can be sent back to whoever made it; one is for direct links.
 */
import {
  createHash,
  createHmac,
  createPrivateKey,
  createPublicKey,
  createSecretKey,
  diffieHellman,
  hkdfSync,
  type KeyObject,
} from 'node:crypto';
import { invariant, type Random } from '../contracts/index.ts';
import type { PacketKey } from './sealing.ts';
import { commonVersion, type WireRange } from './wire-versions.ts';

const KEY_BYTES = 32;
export const HALF_BYTES = 32;
/** In what a node signs outside of any session. */
export const NO_HALF = new Uint8Array(HALF_BYTES);

/** DER heads of an X25519 key (RFC 8410); the 32 bytes follow. */
const PRIVATE_HEAD = Buffer.from('302e020100300506032b656e04220420', 'hex');
const PUBLIC_HEAD = Buffer.from('302a300506032b656e032100', 'hex');

/** The half of a key exchange that is made for one session. */
export interface ExchangeKey {
  readonly private: KeyObject;
  /** What the other end is told. */
  readonly public: Uint8Array;
}

export const newExchangeKey = (random: Random): ExchangeKey =>
  exchangeKeyOf(random.bytes(KEY_BYTES));

/** The one of which `secret`, 32 bytes, is the secret. */
export function exchangeKeyOf(secret: Uint8Array): ExchangeKey {
  const der = Buffer.concat([PRIVATE_HEAD, secret]);
  const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
  const shown = createPublicKey(key).export({ format: 'der', type: 'spki' });
  return { private: key, public: new Uint8Array(shown.subarray(PUBLIC_HEAD.byteLength)) };
}

/** What one end says of itself in every hello of a session. */
export interface SessionEnd {
  /** Its number for the session. */
  readonly id: number;
  /** The subject that it listens on: cluster, node and thread. */
  readonly subject: string;
  readonly publicKey: Uint8Array;
  readonly half: Uint8Array;
  readonly wire: WireRange;
}

export interface SessionKeys {
  readonly direct: Buffer;
  readonly send: PacketKey;
  readonly receive: PacketKey;
}

/** @throws when the other half is none. */
export function sessionKeys(
  exchange: ExchangeKey,
  self: SessionEnd,
  other: SessionEnd,
): SessionKeys {
  return keysFrom(sharedSecret(exchange, other.half), self, other);
}

/** What both ends make of their own key and the half of the other. @throws when that half is none */
export function sharedSecret(exchange: ExchangeKey, half: Uint8Array): Buffer {
  const der = Buffer.concat([PUBLIC_HEAD, half]);
  const publicKey = createPublicKey({ key: der, format: 'der', type: 'spki' });
  return diffieHellman({ privateKey: exchange.private, publicKey });
}

/** Both ends have a version in common: `HelloGate` lets no other pass. The end with the lower number counts as the initiator. */
export function keysFrom(shared: Uint8Array, self: SessionEnd, other: SessionEnd): SessionKeys {
  const version = commonVersion(other.subject, self.wire, other.wire);
  invariant(version.ok, 'keys are made with an end that speaks a common version');
  const isInitiator = self.id < other.id;
  const [initiator, responder] = isInitiator ? [self, other] : [other, self];
  const prologue = prologueOf(version.value, initiator, responder);
  const { hash, first, second } = noiseKeys(prologue, initiator.half, responder.half, shared);
  const both = Buffer.concat([first, second]);
  const direct = hkdfSync('sha256', both, hash, 'skein direct link', KEY_BYTES);
  const [send, receive] = isInitiator ? [first, second] : [second, first];
  return {
    direct: Buffer.from(direct),
    send: { key: createSecretKey(send), hash },
    receive: { key: createSecretKey(receive), hash },
  };
}

/** All of both ends that does not change in the hellos of a session, but for their halves. */
export function prologueOf(version: number, ...ends: readonly [SessionEnd, SessionEnd]): Buffer {
  const parts = ends.flatMap(({ id, subject, publicKey, wire }) => [
    Buffer.from(`${id} ${subject}\0`),
    publicKey,
    Buffer.from(`${wire[0]} ${wire[1]}\0`),
  ]);
  return Buffer.concat([Buffer.from(`skein session ${version}\0`), ...parts]);
}

const PROTOCOL = 'Noise_NN_25519_AESGCM_SHA256';

/**
 * What the pattern NN of the Noise Protocol Framework makes of both halves, which are its messages; their payloads are empty. Who speaks is
 * proved by the signatures of the hellos that bring the halves; that both mean the same, by each packet, which has the hash in it. https://noiseprotocol.org/noise.html
 */
export function noiseKeys(
  prologue: Uint8Array,
  initiator: Uint8Array,
  responder: Uint8Array,
  shared: Uint8Array,
): {
  /** The hash of the handshake before the payload of the second message, and the key of that payload. */
  readonly hash: Buffer;
  readonly key: Buffer;
  /** Of what the initiator sends, and the responder. */
  readonly first: Buffer;
  readonly second: Buffer;
} {
  const start = Buffer.alloc(KEY_BYTES);
  start.write(PROTOCOL, 'latin1');
  const nothing = Buffer.alloc(0);
  const hash = [prologue, initiator, nothing, responder].reduce<Buffer>(
    (before, next) => createHash('sha256').update(before).update(next).digest(),
    start,
  );
  const [chaining, key] = twoKeys(start, shared);
  const [first, second] = twoKeys(chaining, nothing);
  return { hash, key, first, second };
}

/** `HKDF(chaining_key, input, 2)` in the words of Noise. */
function twoKeys(chaining: Uint8Array, input: Uint8Array): readonly [Buffer, Buffer] {
  const both = Buffer.from(hkdfSync('sha256', input, chaining, '', 2 * KEY_BYTES));
  return [both.subarray(0, KEY_BYTES), both.subarray(KEY_BYTES)];
}

/** Shows that its sender holds the key, in one direction: it cannot be sent back as one's own. */
export const proofOf = (key: Uint8Array, from: number): Buffer =>
  createHmac('sha256', key).update(`join from ${from}`).digest();
