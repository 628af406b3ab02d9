import { expect, test } from 'vitest';
import { plainCopy } from '../../../contracts/index.ts';

test('a copy keeps inherited names as its own fields', () => {
  const text = '{"__proto__":{"polluted":true},"toString":1,"list":[{"constructor":null}]}';
  const copied = plainCopy(JSON.parse(text));
  const value = copied.ok && copied.value;
  expect(JSON.stringify(value)).toBe(text);
  expect(Object.getPrototypeOf(value)).toBe(Object.prototype);
});

test('an undefined field is omitted, and an undefined item becomes null', () => {
  const copied = plainCopy({ gone: undefined, list: [undefined] });
  expect(copied).toStrictEqual({ ok: true, value: { list: [null] } });
});

test.each([
  [Number.NaN, '/', 'NaN'],
  [{ before: { fine: [1] }, list: [0, { call: () => 1 }] }, '/list/1/call', 'a function'],
  [[[], new Date(0)], '/1', 'a class instance'],
])('a refusal names the path of the part: %#', (value, pointer, found) => {
  expect(plainCopy(value)).toMatchObject({ ok: false, mismatch: { pointer, found } });
});

test.each([new Date(0), new Map(), 1n])('a refusal of %o points to encodeValue', (value) => {
  expect(plainCopy({ 'a/b': value })).toMatchObject({
    mismatch: { pointer: '/a~1b', expected: expect.stringContaining('encodeValue') },
  });
});
