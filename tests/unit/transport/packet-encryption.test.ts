import { createSecretKey } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  newPacket,
  PACKET,
  PACKET_HEAD_BYTES,
  shortHead,
} from '../../../transport/sessions/packet.ts';
import {
  type PacketKey,
  SEAL_BYTES,
  seal,
  unseal,
} from '../../../transport/sessions/packet-encryption.ts';

const keyOf = (seed: number, hash: number): PacketKey => ({
  key: createSecretKey(Buffer.alloc(32, seed)),
  hash: Buffer.alloc(32, hash),
});
const [KEY, OTHER, MISTAKEN] = [keyOf(1, 1), keyOf(2, 1), keyOf(1, 2)];

function packetOf(body: Uint8Array): Uint8Array {
  const packet = newPacket(shortHead(PACKET.data, { from: 7, to: 9 }), body.byteLength);
  packet.set(body, PACKET_HEAD_BYTES);
  return packet;
}

describe('an encrypted packet', () => {
  const body = fc.uint8Array({ maxLength: 2_000 });
  const number = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });

  it('decrypts to the original packet and counter, and adds a fixed overhead', async () => {
    await fc.assert(
      fc.property(body, number, (bytes, count) => {
        const packet = packetOf(bytes);
        const sealed = seal(packet, KEY, count);
        expect(sealed.byteLength).toBe(packet.byteLength + SEAL_BYTES);
        const opened = unseal(sealed, KEY);
        expect(opened && Buffer.compare(opened.packet, packet)).toBe(0);
        expect(opened?.number).toBe(count);
      }),
    );
  });

  it('does not decrypt with another key, when truncated, or with any bit flipped', async () => {
    await fc.assert(
      fc.property(body, fc.nat(), fc.nat(7), (bytes, at, bit) => {
        const sealed = seal(packetOf(bytes), KEY, 1);
        expect(unseal(sealed, OTHER)).toBeUndefined();
        // The right key with another session's handshake hash.
        expect(unseal(sealed, MISTAKEN)).toBeUndefined();
        expect(unseal(sealed.subarray(0, at % sealed.byteLength), KEY)).toBeUndefined();
        const changed = Buffer.from(sealed);
        const place = at % changed.byteLength;
        changed[place] = (changed[place] as number) ^ (1 << bit);
        expect(unseal(changed, KEY)).toBeUndefined();
      }),
    );
  });
});

it('exposes only the packet header to the bus', () => {
  const body = Buffer.from('a message that is nobody else’s affair, whoever runs the server');
  const packet = packetOf(body);
  const sealed = seal(packet, KEY, 1);
  expect(sealed.subarray(0, PACKET_HEAD_BYTES)).toEqual(Buffer.from(packet.subarray(0, 48)));
  expect(Buffer.from(sealed).includes(body.subarray(0, 8))).toBe(false);
  expect(seal(packet, KEY, 2).subarray(48, -SEAL_BYTES)).not.toEqual(
    sealed.subarray(48, -SEAL_BYTES),
  );
});
