/**
 * Derives the keys of one session. The two sides exchange ephemeral X25519 keys (RFC 7748; `half`
 * on the wire) in signed hellos. The shared secret goes through the Noise key schedule, bound to
 * every fixed field of those hellos. Each direction has its own key on the bus, so a packet cannot
 * be reflected to its sender. A third key authenticates direct links.
 */
import {
  createHash,
  createHmac,
  createPrivateKey,
  createSecretKey,
  diffieHellman,
  hkdfSync,
  type KeyObject,
} from 'node:crypto';
import { invariant, type Random } from '../../contracts/index.ts';
import { publicBytesOf, publicKeyFrom } from '../identity/raw-keys.ts';
import type { PacketKey } from './packet-encryption.ts';
import { commonVersion, type WireRange } from './wire-versions.ts';

const KEY_BYTES = 32;
export const EPHEMERAL_KEY_BYTES = 32;
/** The placeholder for the ephemeral key in signed packets outside any session. */
export const NO_EPHEMERAL_KEY = new Uint8Array(EPHEMERAL_KEY_BYTES);

/** The DER prefix of an X25519 private key (RFC 8410). The 32 key bytes follow. */
const PRIVATE_DER_PREFIX = Buffer.from('302e020100300506032b656e04220420', 'hex');

/** An X25519 key pair. Each session uses a new one. */
export interface ExchangeKey {
  readonly private: KeyObject;
  /** The public key, which is sent to the remote side. */
  readonly public: Uint8Array;
}

/** Generates an ephemeral X25519 key pair. */
export const newExchangeKey = (random: Random): ExchangeKey =>
  exchangeKeyOf(random.bytes(KEY_BYTES));

/** Derives an X25519 key pair from a 32-byte secret. */
export function exchangeKeyOf(secret: Uint8Array): ExchangeKey {
  const der = Buffer.concat([PRIVATE_DER_PREFIX, secret]);
  const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
  return { private: key, public: publicBytesOf(key) };
}

/** The fields that one side repeats in every hello of a session. */
export interface SessionEnd {
  /** This side's session ID. */
  readonly id: number;
  /** The subject that this side listens on, which names its cluster, node and thread. */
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

/** @throws if the remote ephemeral key is invalid. */
export function sessionKeys(
  exchange: ExchangeKey,
  self: SessionEnd,
  other: SessionEnd,
): SessionKeys {
  return keysFrom(sharedSecret(exchange, other.half), self, other);
}

/**
 * Computes the X25519 shared secret.
 * @throws if the remote public key is invalid.
 */
export function sharedSecret(exchange: ExchangeKey, remotePublicKey: Uint8Array): Buffer {
  const publicKey = publicKeyFrom('X25519', remotePublicKey);
  return diffieHellman({ privateKey: exchange.private, publicKey });
}

/**
 * The side with the lower session ID is the initiator. Hello admission has ensured that the sides
 * share a wire version.
 */
export function keysFrom(shared: Uint8Array, self: SessionEnd, other: SessionEnd): SessionKeys {
  const version = commonVersion(other.subject, self.wire, other.wire);
  invariant(version.ok, 'both sides share a wire version');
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

/**
 * Builds the Noise prologue from the fixed hello fields of both sides, except the ephemeral keys.
 */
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
 * The key schedule of the Noise NN pattern, whose two messages are the ephemeral keys with empty
 * payloads. The signatures on the hellos authenticate the sides. Every packet includes the
 * handshake hash as associated data, which proves that both saw the same handshake.
 * https://noiseprotocol.org/noise.html
 */
export function noiseKeys(
  prologue: Uint8Array,
  initiator: Uint8Array,
  responder: Uint8Array,
  shared: Uint8Array,
): {
  /** The handshake hash before the second message's payload, and the key for that payload. */
  readonly hash: Buffer;
  readonly key: Buffer;
  /** The sending keys of the initiator (`first`) and the responder (`second`). */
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

/** `HKDF(chaining_key, input, 2)` in the Noise specification. */
function twoKeys(chaining: Uint8Array, input: Uint8Array): readonly [Buffer, Buffer] {
  const both = Buffer.from(hkdfSync('sha256', input, chaining, '', 2 * KEY_BYTES));
  return [both.subarray(0, KEY_BYTES), both.subarray(KEY_BYTES)];
}

/**
 * Proves knowledge of the key. The proof includes the sender's session ID, so it cannot be
 * reflected.
 */
export const proofOf = (key: Uint8Array, from: number): Buffer =>
  createHmac('sha256', key).update(`join from ${from}`).digest();
