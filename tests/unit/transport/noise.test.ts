/**
 * Checks the session keys against an independent Noise implementation: noise-c, compiled to
 * WebAssembly.
 */

import { createCipheriv } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import {
  newPacket,
  PACKET,
  PACKET_HEAD_BYTES,
  shortHead,
} from '../../../transport/sessions/packet.ts';
import { seal, unseal } from '../../../transport/sessions/packet-encryption.ts';
import {
  keysFrom,
  newExchangeKey,
  noiseKeys,
  prologueOf,
  type SessionEnd,
  sharedSecret,
} from '../../../transport/sessions/session-keys.ts';

interface CipherState {
  readonly SetNonce: (nonce: number) => void;
  readonly EncryptWithAd: (ad: Uint8Array, text: Uint8Array) => Uint8Array;
  readonly DecryptWithAd: (ad: Uint8Array, text: Uint8Array) => Uint8Array;
}
interface HandshakeState {
  readonly Initialize: (prologue: Uint8Array) => void;
  readonly WriteMessage: () => Uint8Array;
  readonly ReadMessage: (message: Uint8Array) => void;
  /** Returns this side's sending and receiving cipher states. */
  readonly Split: () => readonly [CipherState, CipherState];
}
interface Noise {
  readonly constants: Readonly<Record<string, number>>;
  readonly HandshakeState: new (name: string, role: number | undefined) => HandshakeState;
}
const noise = await new Promise<Noise>((resolve) => {
  const require = createRequire(import.meta.url);
  const wasmBinary = readFileSync(
    join(dirname(require.resolve('noise-c.wasm/package.json')), 'src/noise-c.wasm'),
  );
  type Create = (options: object, ready: (made: Noise) => void) => void;
  (require('noise-c.wasm') as Create)({ wasmBinary }, resolve);
});
const roleOf = (name: string) => noise.constants[`NOISE_ROLE_${name}`];
const NAME = 'Noise_NN_25519_AESGCM_SHA256';

const endOf = (id: number, half: Uint8Array): SessionEnd => ({
  id,
  half,
  subject: `skein.shop.thread.n-${id}.main`,
  wire: [4, 4],
  publicKey: new Uint8Array(32).fill(id),
});
const HALF_BYTES = 32;

/**
 * Returns the tag of the second message's empty payload, which proves that both sides derived the
 * same keys.
 */
function tagOf({ key, hash }: ReturnType<typeof noiseKeys>): Buffer {
  const cipher = createCipheriv('aes-256-gcm', key, Buffer.alloc(12), { authTagLength: 16 });
  cipher.setAAD(hash);
  cipher.final();
  return cipher.getAuthTag();
}

it.each(['INITIATOR', 'RESPONDER'])(
  'session keys match the Noise NN pattern with noise-c as %s',
  (role) => {
    const isInitiator = role === 'INITIATOR';
    const own = newExchangeKey(seededRandom(role));
    const theirs = new noise.HandshakeState(NAME, roleOf(role));
    const nobody = new Uint8Array(HALF_BYTES);
    const [one, two] = [endOf(1, nobody), endOf(2, nobody)];
    theirs.Initialize(prologueOf(4, one, two));
    let half: Uint8Array;
    if (isInitiator) half = theirs.WriteMessage().slice(0, HALF_BYTES);
    else {
      theirs.ReadMessage(own.public);
      half = theirs.WriteMessage().slice(0, HALF_BYTES);
    }
    const shared = sharedSecret(own, half);
    if (isInitiator) {
      const made = noiseKeys(prologueOf(4, one, two), half, own.public, shared);
      theirs.ReadMessage(Buffer.concat([own.public, tagOf(made)]));
    }
    const [first, second] = isInitiator
      ? [endOf(1, half), endOf(2, own.public)]
      : [endOf(1, own.public), endOf(2, half)];
    const [self, other] = isInitiator ? [second, first] : [first, second];
    const keys = keysFrom(shared, self, other);
    const [send, receive] = theirs.Split();

    const packet = newPacket(shortHead(PACKET.data, { from: 1, to: 2 }), 5);
    packet.set(Buffer.from('frame'), PACKET_HEAD_BYTES);
    const [head, body] = [packet.slice(0, PACKET_HEAD_BYTES), packet.slice(PACKET_HEAD_BYTES)];
    const ad = Buffer.concat([keys.send.hash, head]);
    const number = 7;
    const sealed = seal(packet, keys.send, number);
    receive.SetNonce(number);
    const ours = Buffer.concat([sealed.slice(PACKET_HEAD_BYTES, -24), sealed.slice(-16)]);
    expect(Buffer.from(receive.DecryptWithAd(ad, ours)).toString()).toBe('frame');
    send.SetNonce(number);
    const sent = send.EncryptWithAd(ad, body);
    const numbered = sealed.slice(-24, -16);
    const whole = Buffer.concat([head, sent.slice(0, -16), numbered, sent.slice(-16)]);
    expect(unseal(whole, keys.receive)).toEqual({ packet: Buffer.from(packet), number });
  },
);
