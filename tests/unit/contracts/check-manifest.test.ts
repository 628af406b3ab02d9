import { expect, test } from 'vitest';
import { checkManifest, readDocument } from '../../../contracts/schemas.ts';

const MANIFEST = { name: 'a', version: '1.0.0', description: 'A.', input: true, output: true };

test('a plain JSON manifest is accepted unchanged', () => {
  const manifest = { ...MANIFEST, input: { enum: [1, 'a', null, { b: [true] }] } };
  expect(checkManifest(manifest)).toEqual({ ok: true, value: manifest });
});

test.each([
  ['an infinite number', { input: { minimum: Number.POSITIVE_INFINITY } }, '/input/minimum'],
  ['NaN', { examples: [{ input: Number.NaN }] }, '/examples/0/input'],
  ['a lone surrogate', { description: '\ud800' }, '/description'],
  ['a lone surrogate in a key', { input: { '\udc00': 1 } }, '/input'],
  ['a key that sets a prototype', { input: JSON.parse('{"__proto__":{}}') }, '/input'],
  ['a date', { examples: [{ input: new Date(0) }] }, '/examples/0/input'],
  ['nothing', { examples: [{ input: [undefined] }] }, '/examples/0/input/0'],
  ['an unknown field', { more: 1 }, '/more'],
])('%s is rejected with its location', (_name, part, pointer) => {
  expect(checkManifest({ ...MANIFEST, ...part })).toMatchObject({
    ok: false,
    mismatch: { pointer, found: expect.any(String), expected: expect.any(String) },
  });
});

test.each([
  ['a misspelt field', { resuorces: {} }, 'unknown field resuorces', 'resources'],
  [
    'an unknown nested field',
    { resources: { zzz: 1 } },
    'unknown field zzz',
    /^one of cpuMs, wallMs, /,
  ],
  ['a version with only two parts', { version: '1.0' }, '"1.0"', 'text such as 1.0.0'],
  ['a value outside an enum', { capabilities: { fs: true } }, 'true', 'one of "read", "write"'],
  [
    'a capability without its fields',
    { capabilities: { http: true } },
    'true',
    'an object with hosts',
  ],
  ['a name with a space', { name: 'my skill' }, '"my skill"', /^text such as word_count \(\^/],
])('the error for %s says what was expected', (_name, part, found, expected) => {
  expect(checkManifest({ ...MANIFEST, ...part })).toMatchObject({
    mismatch: { found, expected: expect.stringMatching(expected) },
  });
});

test('excessive nesting is rejected', () => {
  const text = `${JSON.stringify(MANIFEST).slice(0, -1)},"examples":[{"input":${'['.repeat(300)}${']'.repeat(300)}}]}`;
  expect(readDocument(text, checkManifest)).toMatchObject({
    ok: false,
    error: { expected: 'at most 128 levels' },
  });
});

test('a YAML value that JSON cannot represent is rejected with its line', () => {
  const text = 'name: a\nversion: 1.0.0\ndescription: A.\ninput: true\noutput:\n  maximum: .inf\n';
  expect(readDocument(text, checkManifest)).toMatchObject({
    ok: false,
    error: { pointer: '/output/maximum', line: 6 },
  });
});

test.each([
  [{ type: 'objekt' }, '/input/type', '"objekt"'],
  [{ properties: { name: { type: 'strng' } } }, '/input/properties/name/type', '"strng"'],
  [
    { anyOf: [true, { items: { type: ['string', 'nil'] } }] },
    '/input/anyOf/1/items/type',
    '["string","nil"]',
  ],
])('an unknown JSON Schema type is rejected: %j', (input, pointer, found) => {
  const manifest = { name: 'x', version: '1.0.0', description: 'x', input, output: true };
  expect(checkManifest(manifest)).toMatchObject({ ok: false, mismatch: { pointer, found } });
});

test('a property may be named "type" and hold any value', () => {
  const input = { properties: { type: { const: 'strng' } }, examples: [{ type: 'x' }] };
  const manifest = { name: 'x', version: '1.0.0', description: 'x', input, output: true };
  expect(checkManifest(manifest)).toMatchObject({ ok: true });
});

test.each([
  [
    { properties: { a: { required: true } } },
    '/input/properties/a/required',
    /^a list of property names/,
  ],
  [{ propertys: {} }, '/input/propertys', 'properties'],
  [{ minimum: '5' }, '/input/minimum', 'a number'],
  [{ pattern: '([' }, '/input/pattern', 'a regular expression'],
  [{ $ref: '#/$defs/x' }, '/input/$ref', 'a reference to a location in this schema'],
])('a keyword that would validate nothing is rejected: %j', (input, pointer, expected) => {
  expect(checkManifest({ ...MANIFEST, input })).toMatchObject({
    mismatch: { pointer, expected: expect.stringMatching(expected) },
  });
});

test('custom keywords and valid references are accepted', () => {
  const input = { $ref: '#/$defs/x', $defs: { x: { example: 1 } }, 'x-order': 3, examples: [1] };
  expect(checkManifest({ ...MANIFEST, input })).toMatchObject({ ok: true });
});

test('a message that no payload can match is rejected with a hint', () => {
  const actor = { messages: { list: { input: false } } };
  expect(checkManifest({ ...MANIFEST, actor })).toMatchObject({
    mismatch: {
      pointer: '/actor/messages/list/input',
      expected: expect.stringContaining('"null"'),
    },
  });
});
