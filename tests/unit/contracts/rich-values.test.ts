import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { canonicalJson, decodeValue, encodeThrown, encodeValue } from '../../../contracts/index.ts';
import { stringifyValue } from '../../../contracts/values/rich-values.ts';

const roundTrip = (value) => decodeValue(JSON.parse(canonicalJson(encodeValue(value))));

it('every supported value survives its JSON form', async () => {
  const key = fc.oneof(fc.string(), fc.constantFrom('$skein', 'value', '__proto__'));
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 2, depthSize: 'small' },
      fc.constant(null),
      fc.oneof(fc.double(), fc.bigInt(), fc.date(), fc.uint8Array(), fc.string({ unit: 'binary' })),
      fc.constantFrom('Date', 'Map', 'undefined', 'Object'),
      fc.array(fc.option(tie('value'), { nil: undefined })),
      fc.array(fc.tuple(key, tie('value'))).map(Object.fromEntries),
      fc.array(fc.tuple(tie('value'), tie('value'))).map((pairs) => new Map(pairs)),
      fc.array(tie('value')).map((items) => new Set(items)),
    ),
  }));
  await fc.assert(
    fc.property(value, (given) => {
      expect(roundTrip(given)).toEqual(given);
      expect(stringifyValue(given)).toBe(JSON.stringify(encodeValue(given)));
    }),
  );
});

it.each([
  ['negative zero', [-0]],
  ['a hole', new Array(1)],
  ['an undefined item', [undefined]],
  ['a tag', { $skein: 'Date', value: null }],
  ['the key __proto__', JSON.parse('{"a":{"__proto__":1}}')],
  ['inherited names', { constructor: 1, toString: 2 }],
  ['a hidden toJSON', Object.defineProperty({ a: 1 }, 'toJSON', { value: () => 'other' })],
  ['an array with toJSON', Object.assign([1], { toJSON: () => 'other' })],
])('the fast path keeps %s', (_, given) => {
  expect(stringifyValue(given)).toBe(JSON.stringify(encodeValue(given)));
  expect(Object.entries(decodeValue(JSON.parse(stringifyValue(given))))).toEqual(
    Object.entries(Array.isArray(given) ? [...given] : given),
  );
});

it('bytes are standard base64', async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      expect(encodeValue(bytes).value).toBe(Buffer.from(bytes).toString('base64'));
    }),
  );
});

it('an error keeps its class, causes and properties, but not its stack', () => {
  const cause = Object.assign(new RangeError('inner'), { at: new Date(0) });
  const error = new AggregateError([cause], 'outer', { cause });
  const copy = roundTrip(error);
  expect(copy).toBeInstanceOf(AggregateError);
  expect(copy.cause).toBeInstanceOf(RangeError);
  expect(copy.errors[0]).toMatchObject({ message: 'inner', at: new Date(0) });
  expect(JSON.stringify(encodeValue(error))).not.toContain('.test.ts');
});

it.each([
  [{ a: [0, () => 1] }, '/a/1', 'a function'],
  [{ 'a/b': new URL('http://localhost/') }, '/a~1b', 'an instance of URL'],
  [new Map([['k', /x/]]), '/0/1', 'an instance of RegExp'],
  [['\ud800'], '/0', 'a string with a lone surrogate'],
  [{ floats: new Float32Array(1) }, '/floats', 'an instance of Float32Array'],
])('%o is refused at %s', (value, pointer, found) => {
  for (const encode of [encodeValue, stringifyValue])
    expect(() => encode(value)).toThrow(expect.objectContaining({ pointer, found }));
});

it('a cycle is refused, except that a thrown error only loses that reference', () => {
  const error = Object.assign(new Error('failed'), { status: 503, request: {} });
  error.request.error = error;
  expect(() => encodeValue(error)).toThrow('a cycle at /request/error');
  expect({ ...decodeValue(encodeThrown(error)) }).toEqual({ status: 503, request: {} });
});

it('JSON that only resembles an encoded value stays as it is', () => {
  for (const json of [{ $skein: 'BigInt', value: 'x' }, { $skein: 'Other' }, { $skein: 1 }])
    expect(decodeValue(json)).toEqual(json);
});

it.each([
  ...['tomorrow 9', '05.01.2027', '2027-02-30T00:00:00Z', '2027-01-05T10:00'].map((value) => ({
    $skein: 'Date',
    value,
  })),
  { $skein: 'BigInt', value: '1', unit: 'cents' },
  { $skein: 'Map', value: [[1, 2, 3]] },
  { $skein: 'Uint8Array', value: 'A' },
  { $skein: 'Error', value: [1] },
])('%j is not decoded to another value', (json) => {
  expect(decodeValue(json)).toEqual(json);
});

it.each([
  ['2027-01-05', '2027-01-05T00:00:00.000Z'],
  ['2027-01-05T10:00:00.123456+01:00', '2027-01-05T09:00:00.123Z'],
  ['+033715-09-25T10:55:00.810Z', '+033715-09-25T10:55:00.810Z'],
])('the date %s is decoded', (value, time) => {
  expect(decodeValue({ $skein: 'Date', value })).toEqual(new Date(time));
});

it('a thrown error loses only the properties that cannot be read or named', () => {
  const error = Object.assign(new Error('failed'), { status: 503, 'half \ud83d': 1 });
  Object.defineProperty(error, 'body', { enumerable: true, get: () => expect.unreachable() });
  expect(encodeThrown(error).value).toEqual({ name: 'Error', message: 'failed', status: 503 });
});
