import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { encodeFrameParts } from '../../../sandbox/protocol/frame-codec.ts';
import { parseHostFrame } from '../../../sandbox/protocol/frames.ts';
import {
  framePartsOf,
  parseSplitJson,
  splitBytesOf,
  splitJson,
  textBytesOf,
} from '../../../sandbox/protocol/long-texts.ts';

it('a frame keeps every string through UTF-8, and long ones are not escaped', async () => {
  const unit = fc.constantFrom('"', '\\', '\0', '\n', 'a', 'é', '😀', '\ud83d', '{"$text":1024}');
  const text = fc
    .tuple(fc.string({ unit }), fc.constantFrom(1, 1_100))
    .map(([a, n]) => a.repeat(n));
  await fc.assert(
    fc.property(fc.array(fc.record({ inputs: fc.array(text, { maxLength: 3 }) })), (value) => {
      const body = Buffer.from(encodeFrameParts(framePartsOf(splitJson(value)))).subarray(4);
      expect(splitBytesOf(splitJson(value))).toBe(body.length);
      expect(parseSplitJson(body.toString())).toEqual(value);
    }),
  );
  expect([textBytesOf('"'.repeat(10)), textBytesOf('"'.repeat(2_000))]).toEqual([22, 2_000]);
});

const doneFrame = (value, texts) =>
  parseHostFrame(
    Buffer.from(
      `{"kind":"done","run":1,"cpuMs":0,"heapBytes":0,"limitTouched":false,"isBroken":false,"ending":{"kind":"value","value":${value}}}\0${texts}`,
    ),
    { depth: 2, nodes: 10 },
  );

it('the bounds of a frame do not count the brackets in its texts', () => {
  const text = '['.repeat(2_000);
  expect(doneFrame('[{"$text":2000}]', text).frame.ending.value).toEqual([text]);
});

it.each([
  ['too long a length', '{"$text":2001}', 'a'.repeat(2_000)],
  ['a text that nothing refers to', 'null', 'a'.repeat(2_000)],
  [
    'a negative length, which would repeat a text',
    '[{"$text":2000},{"$text":-2000},{"$text":2000}]',
    'a'.repeat(2_000),
  ],
  ['a length that divides a character', '[{"$text":1025},{"$text":1025}]', '😀'.repeat(1_025)],
  ['the key __proto__', '{"__proto__":{"$text":2000}}', 'a'.repeat(2_000)],
])('a host that sends %s breaks the protocol', (_, value, texts) => {
  expect(doneFrame(value, texts)).toHaveProperty('invalid');
});
