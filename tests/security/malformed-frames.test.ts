import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../chaos/environment/index.ts';
import { decodeGossip, encodeGossip } from '../../cluster/membership/gossip-codec.ts';
import { frameHarness, WAYS } from '../support/frame-harness.ts';
import { mutated } from '../support/frame-mutations.ts';

const hex = (text: string): Uint8Array => Buffer.from(text, 'hex');
const times = (unit: string, count: number): string => unit.repeat(count);

/**
 * At least one frame per class of malformation. `npm run drill -- cases FILE` runs cases from a
 * file.
 */
const FRAMES: Readonly<Record<string, Uint8Array>> = {
  'no bytes': hex(''),
  'a reserved type code': hex('c1'),
  'a map without content': hex('81'),
  'a 2 GiB string in six bytes': hex('db7fffffff61'),
  'a list of 65,535 items in three bytes': hex('dcffff'),
  'a map of 4 billion keys in five bytes': hex('dfffffffff'),
  'a huge list in a list': hex('9fddfffffffe'),
  '100,000 nested lists': hex(`${times('91', 100_000)}c0`),
  '30,000 nested maps': hex(`${times('81a161', 30_000)}c0`),
  'a million nils': hex(`dd000f4240${times('c0', 1_000_000)}`),
  '60,000 numbers as keys': Buffer.concat([
    hex('deea60'),
    ...Array.from({ length: 60_000 }, (_, at) => {
      const entry = Buffer.alloc(6, 0xc0);
      entry[0] = 0xce;
      entry.writeUInt32BE((at * 65_536) % 2 ** 32, 1);
      return entry;
    }),
  ]),
  '__proto__ as a key': hex('81a95f5f70726f746f5f5f81a8706f6c6c7574656401'),
  'constructor as a key': hex('81ab636f6e7374727563746f7281a970726f746f7479706580'),
  'a number as a key': hex('810102'),
  'a NUL in a key': hex('81a2610001'),
  'invalid UTF-8': hex('81a161a2c328'),
  'a number beyond 2^53': hex('81a6616d6f756e74cfffffffffffffffff'),
  infinity: hex('81a6616d6f756e74cb7ff0000000000000'),
  'minus one': hex('81a6616d6f756e74ff'),
  'a non-canonical encoding of 1': hex('81a161cd0001'),
  'a non-canonical encoding of a map': hex('de0001a16101'),
  'an extension': hex('d47f00'),
  'an out-of-range timestamp': hex('c70cffffffffff7fffffffffffffff'),
  'a structure that refers to itself': hex('92d6690000000193d67000000001'),
  'trailing data after the frame': hex('8080'),
  'compressed data': hex('1f8b0800000000000003'),
  'a byte order mark': hex('efbbbf80'),
  text: hex('a161'),
};

describe('a malformed frame', () => {
  it.each(WAYS)('is refused, counted once, and has no other effect: %s', async (way) => {
    const { send, works } = await frameHarness(`malformed ${way}`);
    expect(await works()).toBe(true);
    for (const [what, bytes] of Object.entries(FRAMES)) {
      // A session sends no packet for an empty frame.
      if (way === 'as a frame of a session' && bytes.byteLength === 0) continue;
      const { refused, reasons, answers, changes } = await send(way, bytes);
      expect([what, refused, reasons.length, answers, changes]).toEqual([what, 1, 1, 0, 0]);
      if (!(await works())) expect(what).toBe('followed by a valid frame that is accepted');
    }
    expect(Object.keys(Object.prototype)).toEqual([]);
    expect(({} as { polluted?: unknown }).polluted).toBeUndefined();
  });

  it('is refused by the decoder itself, with a reason', () => {
    for (const [what, bytes] of Object.entries(FRAMES)) {
      const read = decodeGossip(bytes);
      expect([what, read.ok ? 'taken' : read.error.code]).toEqual([what, 'FRAME_INVALID']);
    }
    expect(decodeGossip(encodeGossip({ kind: 'hello', digest: null, said: [] })).ok).toBe(true);
  });

  it('is refused for any mutation of a valid packet', async () => {
    const { seen, inject, advance, works, refused, logLines } = await frameHarness('mutations');
    const random = seededRandom('mutations');
    expect(await works()).toBe(true);
    const valid = [...seen];
    expect(valid.length).toBeGreaterThan(4);
    const some = () => valid[Math.floor(random.next() * valid.length)] as (typeof valid)[number];
    const before = refused();
    const startLines = logLines();
    for (let at = 0; at < 5_000; at++) {
      inject(some().subject, mutated(some().packet, some().packet, random));
      if (at % 100 === 0) await advance(100);
    }
    await advance(3_000);
    expect(refused() - before).toBe(5_000);
    // Each of the two receivers logs at most one line per second.
    expect(logLines() - startLines).toBeLessThanOrEqual(2 * 9);
    expect(await works()).toBe(true);
  });
});
