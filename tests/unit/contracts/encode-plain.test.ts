/** The fast encoders agree with those that they stand in for. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { encodeValue, jsonEndingWith, keepEncoded } from '../../../contracts/index.ts';
import { encodeLikelyPlain } from '../../../contracts/values/encode-plain.ts';

function outcomeOf(encode, value) {
  try {
    return JSON.stringify(encode(value));
  } catch ({ message }) {
    return { message };
  }
}

function agrees(value) {
  expect(outcomeOf(encodeLikelyPlain, value)).toEqual(outcomeOf(encodeValue, value));
}

it('encodes or refuses any value as `encodeValue` does', async () => {
  const key = fc.constantFrom(
    'a',
    'b',
    '1',
    '$skein',
    '__proto__',
    'toJSON',
    'constructor',
    '\ud800',
  );
  const values = [fc.constantFrom(1.5, -0, Number.NaN, 'text', '\udc00', true, null, undefined)];
  const rich = { withDate: true, withMap: true, withSparseArray: true, withNullPrototype: true };
  const anything = fc.oneof(fc.jsonValue(), fc.anything({ key, values, maxKeys: 2, ...rich }));
  await fc.assert(fc.property(anything, agrees), { numRuns: 3_000, seed: 1 });
});

it('has the same limit on nesting', () => {
  for (let depth = 0, value = 1; depth < 64; depth++, value = [value]) agrees(value);
  const cycle = {};
  agrees(Object.assign(cycle, { left: cycle, right: cycle }));
});

it('returns a copy, which later changes of the value do not reach', () => {
  const value = { rows: [{ id: 1 }] };
  const encoded = encodeLikelyPlain(value);
  value.rows[0].id = 2;
  expect(encoded).toEqual({ rows: [{ id: 1 }] });
});

it('writes a kept encoding into the JSON of an enclosing object', () => {
  const input = { a: [1] };
  keepEncoded(input);
  expect(jsonEndingWith({ input, kind: 'start' }, 'input')).toBe(
    '{"kind":"start","input":{"a":[1]}}',
  );
  expect(jsonEndingWith({ input: null }, 'input')).toBe('{"input":null}');
  expect(jsonEndingWith({ input: undefined }, 'input')).toBe('{}');
});
