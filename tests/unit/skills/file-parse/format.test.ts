import { expect, it } from 'vitest';
import { parse } from './parse.ts';

const TABS = 'item\tn\r\ntea\t1\r\n';
const rows = [{ item: 'tea', n: 1 }];

it.each(['a.tab', 'a.xls'])('%s with tab-separated text gives rows', async (name) => {
  expect(await parse(name, TABS)).toMatchObject({ kind: 'csv', rows });
});

it('the "Unicode Text" of Excel gives rows with the option that its note names', async () => {
  const file = Buffer.from(`\ufeff${TABS}`, 'utf16le');
  const lacks = expect.stringContaining('pass "delimiter": "\\t"');
  expect(await parse('a.txt', file)).toMatchObject({ kind: 'txt', text: TABS, lacks });
  expect(await parse('a.txt', file, { delimiter: '\t' })).toMatchObject({ kind: 'csv', rows });
  expect((await parse('a.txt', '\tOne.\n\tTwo.\n')).lacks).toBeUndefined();
});

it.each(['a.xls', 'a.csv', 'a.doc'])('%s that holds a web page is read as HTML', async (name) => {
  const page = '<!DOCTYPE html>\n<p>Log in, then retry';
  expect(await parse(name, page)).toEqual({ name, kind: 'html', text: 'Log in, then retry' });
});

it.each([
  ['a.rtf', '{\\rtf1\\ansi Hello}', 'RTF'],
  ['a.eml', 'From: a\nMIME-Version: 1.0\n\nZo=C3=AB', 'mail'],
])('says that %s is not decoded', async (name, text, format) => {
  expect(await parse(name, text)).toMatchObject({ text, lacks: expect.stringContaining(format) });
});

it.each([
  ['{\\rtf1\\ansi a,b}', 'is rich text (RTF)'],
  ['a,b\n1,2\n\0\0\0\0', 'zero byte at offset 8'],
])('names why %j is not a CSV file', async (text, reason) => {
  await expect(parse('a.csv', text)).rejects.toThrow(reason);
});
