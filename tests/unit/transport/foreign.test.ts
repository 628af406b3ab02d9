import * as fc from 'fast-check';
import { Unpackr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { LIMITS } from '../../../contracts/index.ts';
import { decodeForeign, encodeForeign } from '../../../transport/codec/foreign-codec.ts';
import { fromPortable, type RefText, toPortable } from '../../../transport/codec/foreign-value.ts';

class Ref {
  readonly name: string;
  constructor(name: string) {
    this.name = name;
  }
}
const refs: RefText = {
  isRef: (value) => value instanceof Ref,
  write: (ref) => (ref as Ref).name,
  read: (text) => new Ref(text),
};

const key = fc.string({ maxLength: 40 }).filter((text) => !/^(__proto__|\$actor)$|\0/.test(text));
const { value: anyValue } = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 6, withCrossShrink: true },
    fc.constant(null),
    fc.boolean(),
    // As in JSON, negative zero arrives as zero.
    fc.double({ noNaN: true, noDefaultInfinity: true }).map((number) => number + 0),
    fc.maxSafeInteger(),
    fc.string({ unit: 'binary', maxLength: 100 }),
    fc.string({ maxLength: 100, size: 'max' }).map((text) => `${text}\ud83d`),
    fc.string().map((name) => new Ref(name)),
    fc.array(tie('value'), { maxLength: 8 }),
    fc.dictionary(key, tie('value'), { maxKeys: 8, noNullPrototype: true }),
  ),
}));

const hex = (text: string): Uint8Array => Buffer.from(text.replaceAll(' ', ''), 'hex');
const repeated = (unit: string, count: number): string => unit.repeat(count);

const REFUSED: readonly (readonly [string, string, string])[] = [
  ['nothing', '', 'truncated'],
  ['a reserved type code', 'c1', 'reserved type code'],
  ['a fixed-size extension', 'd40000', 'an extension'],
  ['an extension', 'c7 01 41 00', 'an extension'],
  ['a timestamp', 'd6ff00000000', 'an extension'],
  ['a truncated string', 'a5 6865', 'truncated'],
  ['a string of 2 GiB', 'db 7fffffff 61', 'truncated'],
  ['a list that declares 4 billion items', 'dd ffffffff', 'items'],
  ['a map of 4 billion keys', 'df ffffffff', 'keys'],
  ['a list longer than its bytes', 'dc 00ff c0', 'truncated'],
  ['bytes longer than the frame', 'c6 00100000 00', 'truncated'],
  ['a second value', 'c0 c0', 'trailing bytes'],
  ['a number as a key', '81 01 02', 'not a string'],
  ['a map as a key', '81 80 01', 'not a string'],
  ['nil as a key', '81 c0 01', 'not a string'],
  ['bytes as a key', '81 c4 01 61 01', 'not a string'],
  ['__proto__ as a key', '81 a9 5f5f70726f746f5f5f 80', '__proto__'],
  ['__proto__ as a long key', '81 d9 09 5f5f70726f746f5f5f 80', '__proto__'],
  ['a NUL in a key', '81 a2 6100 01', 'NUL'],
  ['a long key', `81 da 0400 ${repeated('61', 1024)} 01`, 'a key of 1024 bytes'],
  ['text that is not UTF-8', 'a2 c328', 'UTF-8'],
  ['an overlong slash', 'a2 c0af', 'UTF-8'],
  ['half a surrogate pair', 'a3 eda080', 'UTF-8'],
  ['long text that is not UTF-8', `d9 40 ${repeated('61', 63)} ff`, 'UTF-8'],
  ['NaN', 'cb 7ff8000000000000', 'finite'],
  ['minus infinity', 'cb fff0000000000000', 'finite'],
  ['NaN of 4 bytes', 'ca 7fc00000', 'finite'],
  ['a number beyond 2^53', 'cf 0020000000000001', '2^53'],
  ['the largest number', 'cf ffffffffffffffff', '2^53'],
  ['the smallest number', 'd3 8000000000000000', '2^53'],
  ['too many levels', `${repeated('91', LIMITS.foreignDepth + 1)} c0`, 'levels'],
  ['a thousand levels of maps', repeated('81a161', 1000), 'levels'],
];

/** Normalises bytes, because one decoder returns a Buffer and the other a Uint8Array. */
function bytesAsLists(value: unknown): unknown {
  if (value instanceof Uint8Array) return { bytes: [...value] };
  if (Array.isArray(value)) return value.map(bytesAsLists);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, bytesAsLists(each)]));
}

describe('values for other nodes', () => {
  it('round-trip', async () => {
    await fc.assert(
      fc.property(anyValue, (value) => {
        const { value: portable, hasRefs } = toPortable(value, refs);
        const bytes = encodeForeign(portable);
        const back = hasRefs ? fromPortable(decodeForeign(bytes), refs) : decodeForeign(bytes);
        expect(back).toEqual(value);
      }),
      { numRuns: 2_000 },
    );
  });

  it.each(REFUSED)('reject %s', (_what, bytes, reason) => {
    expect(() => decodeForeign(hex(bytes))).toThrow(reason);
  });

  it('are decoded from a buffer of which a shorter view was read before', () => {
    const bytes = encodeForeign(['one', 'two', { three: 3 }]);
    expect(() => decodeForeign(bytes.subarray(0, 5))).toThrow();
    expect(decodeForeign(bytes)).toEqual(['one', 'two', { three: 3 }]);
  });

  it('reject too many items or keys even when all are present', () => {
    const list = Buffer.concat([hex('dd 000f4240'), Buffer.alloc(1_000_000, 0xc0)]);
    expect(() => decodeForeign(list)).toThrow('a list of 1000000 items');
    const entries = Array.from({ length: LIMITS.foreignKeys + 1 }, (_, id) => [`k${id}`, id]);
    expect(() => decodeForeign(encodeForeign(Object.fromEntries(entries)))).toThrow('keys');
  });

  it('are either rejected or decoded as another msgpack decoder decodes them', async () => {
    const other = new Unpackr({ useRecords: false, mapsAsObjects: true, int64AsType: 'number' });
    const random = fc.tuple(
      anyValue,
      fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 }),
      fc.nat(),
    );
    let accepted = 0;
    await fc.assert(
      fc.property(random, ([value, changes, cut]) => {
        const bytes = encodeForeign(toPortable(value, refs).value).slice();
        for (const [at, byte] of changes) bytes[at % bytes.byteLength] = byte;
        const frame =
          changes.length === 0 ? bytes.subarray(0, cut % (bytes.byteLength + 1)) : bytes;
        let read: unknown;
        try {
          read = decodeForeign(frame);
        } catch (thrown) {
          expect((thrown as Error).message).toMatch(/at byte \d+$/);
          return;
        }
        accepted++;
        expect(bytesAsLists(read)).toEqual(bytesAsLists(other.unpack(frame)));
      }),
      { seed: 7, numRuns: 20_000 },
    );
    expect(accepted).toBeGreaterThan(1_000);
    expect(Object.keys(Object.prototype)).toEqual([]);
  });
});
