import { createMultibyteEncoder } from '@exodus/bytes/multi-byte.js';
import { createSinglebyteEncoder } from '@exodus/bytes/single-byte.js';
import { expect, it } from 'vitest';
import { zipOf } from '../../../support/documents.ts';
import { parse } from './parse.ts';

const encode = (text: string, encoding: string): Uint8Array =>
  (/^(windows|koi8)/.test(encoding) ? createSinglebyteEncoder : createMultibyteEncoder)(encoding)(
    text,
  );
const TEXT = 'name,n\nZoë,1\n';

it.each([
  ['UTF-8 with a mark', Buffer.from(`\ufeff${TEXT}`)],
  ['UTF-16LE with a mark', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
  ['UTF-16BE with a mark', Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16()],
  ['UTF-16LE', Buffer.from(TEXT, 'utf16le')],
  ['UTF-16BE', Buffer.from(TEXT, 'utf16le').swap16()],
])('%s is decoded without a note', async (_, bytes) => {
  const { text, lacks } = await parse('a.csv', bytes);
  expect({ text, lacks }).toEqual({ text: TEXT });
});

it.each([
  ['windows-1252', 'Zoë paid 5 € at the café'],
  ['windows-1251', 'name,n\nИван,1\n'],
  ['koi8-r', 'Это обычный текст на русском языке, и он не очень длинный, но его достаточно.'],
  ['shift_jis', 'これは日本語の文章です。お茶の注文を確認してください。'],
  ['shift_jis', 'name,n\n東京,1\n'],
  ['shift_jis', '名前,数\n田中,1\n'],
  ['shift_jis', '氏名,住所,金額\n山田太郎,東京都,100\nﾔﾏﾀﾞ,大阪府,200\n'],
  ['windows-1252', '“I’m sure it’s Ann’s'],
  ['euc-kr', '이것은 한국어 문장입니다. 주문 내용을 확인해 주시기 바랍니다.'],
])('%s is guessed, and the result says so', async (encoding, text) => {
  const lacks = expect.stringContaining(`${encoding} was guessed`);
  expect(await parse('a.txt', encode(text, encoding))).toMatchObject({ text, lacks });
});

it.each([
  ['<meta charset="koi8-r">', {}],
  ['<meta http-equiv=Content-Type content="text/html; charset=KOI8-R">', {}],
  ['<!-- <meta charset=latin1> --><meta charset=koi8-r>', {}],
  ['<?xml version="1.0" encoding="koi8-r"?>', {}],
  ['<meta charset=latin1>', { contentType: 'text/html; charset=koi8-r' }],
  ['<meta charset=latin1>', { encoding: 'koi8-r' }],
])('a page with %s and %j is decoded as declared', async (head, options) => {
  const { text, lacks } = await parse('a.html', encode(`${head}<p>Привет`, 'koi8-r'), options);
  expect({ text, lacks }).toEqual({ text: 'Привет' });
});

it('valid UTF-8 overrides an outdated declaration', async () => {
  expect((await parse('a.html', '<meta charset=latin1>Zoë')).text).toBe('Zoë');
});

it('a damaged byte in UTF-8 is reported and spoils nothing else', async () => {
  const bytes = Buffer.concat([Buffer.from('Привет'), Buffer.of(0xff)]);
  const lacks = expect.stringContaining('not valid utf-8');
  expect(await parse('a.txt', bytes)).toMatchObject({ text: 'Привет\ufffd', lacks });
});

it.each([
  ['a.csv', Buffer.from('fffe000061000000', 'hex'), 'is UTF-32'],
  ['a.xls', Buffer.from('d0cf11e0a1b11ae10000', 'hex'), 'Save it as xlsx'],
  ['a.ods', zipOf({ mimetype: 'x' }), 'Save it as xlsx or CSV'],
  ['a.xlsx', Buffer.from('text'), 'its content is not in that format'],
])('%s in a format that is not read is refused with the cause', async (name, bytes, cause) => {
  await expect(parse(name, bytes)).rejects.toThrow(cause);
});

it('an unknown encoding is refused', async () => {
  await expect(parse('a.txt', 'x', { encoding: 'ansi' })).rejects.toThrow('"ansi" is unknown');
});
