import canonicalize from 'canonicalize';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { canonicalJson, checkedCanonicalJson, type Json } from '../../../contracts/index.ts';

const json = fc.jsonValue({ noUnicodeString: false, maxDepth: 5 });

describe('canonical JSON', () => {
  test('matches the canonicalize package for any JSON value', async () => {
    await fc.assert(
      fc.property(json, (value) => {
        expect(checkedCanonicalJson(value, 'v')).toEqual({ ok: true, value: canonicalize(value) });
      }),
      { numRuns: 1_000 },
    );
  });

  test('is the same on the unchecked path, at any depth', async () => {
    await fc.assert(fc.property(json, (value) => canonicalJson(value) === canonicalize(value)));
    const deep = Array.from({ length: 2_000 }).reduce<Json>((inner) => ({ b: inner, a: 1 }), 0);
    expect(canonicalJson(deep)).toBe(canonicalize(deep));
    expect(canonicalJson({ b: '\ud800', a: undefined })).toBe('{"b":"\\ud800"}');
  });

  test('round-trips every value except for the sign of zero', async () => {
    const unsigned = (_key: string, value: unknown) => (Object.is(value, -0) ? 0 : value);
    await fc.assert(
      fc.property(json, (value) => {
        const text = checkedCanonicalJson(value, 'v');
        const expected = JSON.parse(JSON.stringify(value, unsigned));
        expect(text.ok && JSON.parse(text.value)).toEqual(expected);
      }),
    );
  });

  test('does not depend on the order in which keys were set', async () => {
    await fc.assert(
      fc.property(fc.dictionary(fc.string({ unit: 'grapheme' }), fc.integer()), (record) => {
        const reversed = Object.fromEntries(Object.entries(record).reverse());
        expect(checkedCanonicalJson(reversed, 'v')).toEqual(checkedCanonicalJson(record, 'v'));
      }),
    );
  });

  test.each([
    [
      'numbers of RFC 8785',
      [333333333.3333333, 1e30, 4.5, 2e-3, 1e-27],
      '[333333333.3333333,1e+30,4.5,0.002,1e-27]',
    ],
    [
      'keys by UTF-16 code unit',
      { '€': 1, '\r': 2, 1: 3, '😀': 4, '\ufb33': 5 },
      '{"\\r":2,"1":3,"€":1,"😀":4,"\ufb33":5}',
    ],
    ['a property that is undefined as absent', { a: undefined, b: 1 }, '{"b":1}'],
    ['a key named __proto__', JSON.parse('{"__proto__":1}'), '{"__proto__":1}'],
    ['an object without a prototype', Object.assign(Object.create(null), { a: 1 }), '{"a":1}'],
  ])('writes %s', (_what, value, text) => {
    expect(checkedCanonicalJson(value, 'v')).toEqual({ ok: true, value: text });
  });

  test.each([
    ['undefined', undefined],
    ['a hole in an array', new Array(2)],
    ['a symbol', { a: Symbol('s') }],
    ['a date', new Date(0)],
    ['bytes', new Uint8Array(2)],
    ['a key with a lone surrogate', { '\ud800': 1 }],
    ['an object with toJSON', { toJSON: () => 1 }],
    [
      'a getter that throws',
      {
        get a() {
          throw new Error('no');
        },
      },
    ],
  ])('rejects %s', (_what, value) => {
    expect(checkedCanonicalJson(value, 'v')).toMatchObject({ error: { code: 'ARGUMENT_INVALID' } });
  });

  test('accepts 512 levels of nesting and rejects more', () => {
    const nested = (depth: number): unknown => (depth === 0 ? 1 : [nested(depth - 1)]);
    expect(checkedCanonicalJson(nested(512), 'v').ok).toBe(true);
    expect(checkedCanonicalJson(nested(513), 'v').ok).toBe(false);
  });
});

test('canonical JSON matches the reference implementation for Unicode and numeric keys', async () => {
  const key = fc.oneof(
    fc.string({ unit: 'grapheme' }),
    fc.nat().map(String),
    fc.constantFrom('a', 'b', '\u20ac', '😀'),
  );
  const { data } = fc.letrec<{ data: Json }>((tie) => ({
    data: fc.oneof(
      { maxDepth: 4 },
      fc.constant(null),
      fc.boolean(),
      fc.double({ noNaN: true, noDefaultInfinity: true }),
      fc.string({ unit: 'grapheme' }),
      fc.array(tie('data')),
      fc.dictionary(
        key.filter((name) => name !== '__proto__'),
        tie('data'),
      ),
    ),
  }));
  await fc.assert(
    fc.property(data, (value) => {
      expect(canonicalJson(value)).toBe(canonicalize(value));
    }),
    { numRuns: 500 },
  );
});

test('keys, including numeric ones, are sorted by code unit', () => {
  expect(canonicalJson({ b: 1, 10: 2, 9: 3, a: { d: 4, c: 5 } })).toBe(
    '{"10":2,"9":3,"a":{"c":5,"d":4},"b":1}',
  );
});
