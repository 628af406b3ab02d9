/** Runs the guest's encoder in this realm, from the same source text that an isolate evaluates. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { GUEST_ENCODE } from '../../../sandbox/guest/encode.ts';

interface Cap {
  readonly bytes: number;
  readonly depth: number;
  readonly nodes: number;
}
interface Encoder {
  readonly encode: (value: unknown, cap: Cap) => string;
  readonly isRefusal: (thrown: unknown) => boolean;
}
const { encode, isRefusal } = new Function(
  `'use strict';${GUEST_ENCODE} return { encode, isRefusal };`,
)() as Encoder;

const wide: Cap = { bytes: 1_000_000, depth: 100, nodes: 1_000_000 };
const refusalOf = (value: unknown, cap = wide): unknown => {
  try {
    encode(value, cap);
    return undefined;
  } catch (thrown) {
    expect(isRefusal(thrown)).toBe(true);
    return { ...(thrown as object) };
  }
};

describe('encode', () => {
  test('matches JSON.stringify for all plain data', async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        fc.pre(!/"__proto__"|\\ud[89a-f]/.test(JSON.stringify(value)));
        expect(encode(value, wide)).toBe(JSON.stringify(value));
      }),
    );
  });

  test('encodes or refuses any value, and never calls a getter or toJSON', async () => {
    const trap = fc.constantFrom('get', 'toJSON', 'valueOf').map((kind) => {
      const explode = () => {
        throw new Error('called');
      };
      return kind === 'get'
        ? Object.defineProperty({}, 'x', { get: explode, enumerable: true })
        : { [kind]: explode };
    });
    const anything = fc.anything({
      withBigInt: true,
      withDate: true,
      withMap: true,
      withSet: true,
      withTypedArray: true,
      withSparseArray: true,
      withNullPrototype: true,
    });
    await fc.assert(
      fc.property(fc.oneof(anything, fc.tuple(anything, trap)), (value) => {
        let text: string;
        try {
          text = encode(value, wide);
        } catch (thrown) {
          expect(isRefusal(thrown)).toBe(true);
          return;
        }
        expect(() => JSON.parse(text)).not.toThrow();
      }),
    );
  });

  test('stays within its limits', async () => {
    const cap = fc.record({
      bytes: fc.integer({ min: 0, max: 200 }),
      depth: fc.integer({ min: 0, max: 4 }),
      nodes: fc.integer({ min: 0, max: 20 }),
    });
    await fc.assert(
      fc.property(fc.jsonValue(), cap, (value, bounds) => {
        try {
          expect(encode(value, bounds).length).toBeLessThanOrEqual(bounds.bytes);
        } catch (thrown) {
          expect(isRefusal(thrown)).toBe(true);
        }
      }),
    );
  });

  test.each([
    ['a cycle', Object.assign({}, { a: [] as unknown[] }), 'a cycle'],
    ['a non-finite number', [Infinity], 'Infinity'],
    ['a symbol', { s: Symbol('s') }, 'a symbol'],
    ['an instance', [new (class Mine {})()], 'an instance of a class'],
    ['an error', new RangeError('x'), 'an Error'],
    ['a lone surrogate', ['\ud800'], 'half of a character'],
    ['a lone surrogate in a key', { '\udfff': 1 }, 'half of a character'],
    ['a boxed string', new String('x'), 'a String object'],
    ['a key that sets a prototype', JSON.parse('{"__proto__":1}'), 'a key named __proto__'],
  ])('refuses %s and names its type', (_, value, found) => {
    if (found === 'a cycle') value.a.push(value);
    expect(refusalOf(value)).toMatchObject({ kind: 'invalid', found });
  });

  test('reports the location of an invalid value', () => {
    expect(refusalOf({ a: [0, { b: 1n }] })).toMatchObject({ pointer: '/a/1/b' });
  });

  test('accepts any number of scalars that fits exactly, and counts only objects and arrays', () => {
    const value = [Array(20_000).fill('é😀'), {}];
    const text = JSON.stringify(value);
    const cap = { bytes: text.length, depth: 2, nodes: 3 };
    expect(encode(value, cap)).toBe(text);
    expect(refusalOf(value, { ...cap, bytes: text.length - 1 })).toMatchObject({ unit: 'bytes' });
    expect(refusalOf(value, { ...cap, nodes: 2 })).toMatchObject({ unit: 'values' });
  });

  test('refuses a huge sparse array by its length, without iterating', () => {
    const sparse: number[] = [];
    sparse[4_294_967_294] = 1;
    expect(refusalOf(sparse)).toEqual({ kind: 'large', unit: 'bytes' });
  });

  test('refuses nesting beyond the depth limit', () => {
    let nested: unknown = 0;
    for (let level = 0; level < 200_000; level++) nested = [nested];
    expect(refusalOf(nested)).toEqual({ kind: 'large', unit: 'levels' });
  });
});
