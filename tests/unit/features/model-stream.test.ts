/**
 * A streamed model response yields the same text however it is chunked, and a secret split across
 * chunks is still redacted.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { EventReader } from '../../../features/ai/models/event-reader.ts';
import { WordStream } from '../../../features/ai/models/word-stream.ts';

const SECRET = 'sk-1234567890abcdef';

function streamThrough(
  pieces: readonly string[],
  cuts: readonly number[],
  { secrets = [SECRET], separator = '\n\n' } = {},
): string[] {
  const told: string[] = [];
  const words = new WordStream(secrets, (text, at) => {
    expect(at).toBe(told.join('').length);
    told.push(text);
  });
  const reader = new EventReader((event) => words.take(Object(event).text ?? ''));
  const events = pieces.map((text) => `data: ${JSON.stringify({ text })}`);
  const bytes = Buffer.from([': hello', 'data:', ...events, 'data: [DONE]'].join(separator));
  const places = cuts.map((cut) => cut % bytes.length).toSorted((a, b) => a - b);
  for (const [at, from] of [0, ...places].entries()) reader.take(bytes.subarray(from, places[at]));
  reader.end();
  words.end();
  return told;
}

it('yields the same text for any chunking and any line ends', async () => {
  const piece = fc.oneof(
    fc.string({ unit: 'grapheme' }),
    fc.constantFrom('sk-123456', '7890abcdef', ' ', '\u2028', '\u2029', '\n'),
  );
  const separators = fc.constantFrom('\n\n', '\r\n\r\n', '\r\r', '\n');
  await fc.assert(
    fc.property(fc.array(piece), fc.array(fc.nat()), separators, (pieces, cuts, separator) => {
      const told = streamThrough(pieces, cuts, { separator });
      expect(told.join('')).toBe(pieces.join('').replaceAll(SECRET, '[secret]'));
    }),
    { seed: 1 },
  );
});

it('holds back only what could be a part of a secret or of a character', () => {
  expect(streamThrough(['Hel', 'lo ', 'Ada, how'], [])).toEqual(['Hello ', 'Ada, ', 'how']);
  expect(streamThrough(['\ud83d', '\ude00'], [])).toEqual(['😀']);
  expect(streamThrough(['{"a":1,', '"b":2}'], [])).toEqual(['{"a":1,', '"b":2}']);
  expect(streamThrough(['Hel', 'lo'], [], { secrets: [] })).toEqual(['Hel', 'lo']);
  const spaced = streamThrough(['so, open ', 'sesame ', 'now.'], [], { secrets: ['open sesame'] });
  expect(spaced).toEqual(['so,', ' [secret] now.']);
});

it('redacts an encoded secret however it is split', () => {
  const secret = 'p@ss "word"/1+2';
  const hex = Buffer.from(secret).toString('hex');
  const html = secret.replaceAll('"', '&quot;').replace('@', '&#64;');
  for (const form of [encodeURIComponent(secret), JSON.stringify(secret).slice(1, -1), hex, html])
    expect(streamThrough([...`(${form})`], [], { secrets: [secret] }).join('')).toBe('([secret])');
});
