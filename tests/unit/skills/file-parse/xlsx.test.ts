import { unzipSync, zipSync } from 'fflate';
import { expect, it } from 'vitest';
import { xlsxOf } from '../../../support/documents.ts';
import { parse } from './parse.ts';

const text = (value: string): string => `<c t="inlineStr"><is><t>${value}</t></is></c>`;
const number = (value: number | string): string => `<c><v>${value}</v></c>`;
const row = (...cells: string[]): string => `<row>${cells.join('')}</row>`;
const HEAD = row(text('v'));

it('reads a sheet as rows and as CSV text', async () => {
  const strings = ['<r><t>Tea, </t></r><r><t>milk &amp; 茶</t></r><rPh><t>チャ</t></rPh>'];
  const rows = [
    row(text('Orders')),
    row(text('item'), text('n'), text('paid')),
    row('<c t="s"><v>0</v></c>', '<c><f>1+1</f><v>2</v></c>', '<c t="b"><v>1</v></c>'),
    row(text('007'), '<c r="C4" t="b"><v>0</v></c>'),
  ];
  expect(await parse('a.xlsx', xlsxOf({ May: rows.join('') }, { strings }))).toMatchObject({
    kind: 'xlsx',
    sheet: 'May',
    text: 'Orders\nitem,n,paid\n"Tea, milk & 茶",2,true\n007,,false\n',
    rows: [
      { item: 'Tea, milk & 茶', n: 2, paid: true },
      { item: '007', n: null, paid: false },
    ],
  });
});

it.each([
  [14, 45_352, '2024-03-01'],
  [22, 45_352.5, '2024-03-01T12:00:00'],
  [20, 0.25, '06:00:00'],
  ['[h]:mm', 1.5, '36:00:00'],
  ['dd\\.mm\\.yyyy', 1, '1900-01-01'],
  ['00000', 1234, '01234'],
  ['00000;@', 1234, '01234'],
  ['00000\\-0000', 12_340_001, '01234-0001'],
  ['&quot;INV-&quot;000', 1234, 'INV-1234'],
  ['#,##0.00 USD', 1234.5, 1234.5],
  ['0 CHF', 45, 45],
  ['00;-00', 5, 5],
  ['0\\ 000', 1234, 1234],
  ['[mm]', -0.0625, -0.0625],
  ['yyyy-mm-dd 00:00:00', 45_000, '2023-03-15'],
  ['[=0]&quot;&quot;;yyyy-mm-dd', 45_000, '2023-03-15'],
  ['mm:ss.0', 0.001, '00:01:26.400'],
  [14, -363, '1899-01-01'],
  ['[Red]0.00 &quot;days&quot;', 1.25, 1.25],
  [0, '1234567890123456789', '1234567890123456789'],
])('the format %s turns %s into %j', async (format, value, v) => {
  const book = xlsxOf({ a: HEAD + row(number(value)) }, { formats: [format] });
  expect((await parse('a.xlsx', book)).rows).toEqual([{ v }]);
});

it('counts dates from 1904 if the workbook does', async () => {
  const book = xlsxOf({ a: HEAD + row(number(1)) }, { formats: [14], is1904: true });
  expect((await parse('a.xlsx', book)).rows).toEqual([{ v: '1904-01-02' }]);
});

it('reads the first visible sheet with content, or the named one', async () => {
  const sheets = { old: HEAD + row(number(1)), empty: '', current: HEAD + row(number(2)) };
  const book = xlsxOf(sheets, { hidden: 'old' });
  const lacks = expect.stringContaining('only "current" was read');
  expect(await parse('a.xlsx', book)).toMatchObject({ rows: [{ v: 2 }], lacks });
  expect((await parse('a.xlsx', book, { sheet: 'old' })).rows).toEqual([{ v: 1 }]);
  await expect(parse('a.xlsx', book, { sheet: 'new' })).rejects.toThrow(
    '["old","empty","current"]',
  );
});

it('names a formula without a result, and a column with an error', async () => {
  const cells = [number(1), '<c r="A3"><f>A2</f></c>', '<c t="e"><v>#N/A</v></c>'];
  const book = xlsxOf({ a: HEAD + cells.map((cell) => row(cell)).join('') });
  const { rows, lacks } = await parse('a.xlsx', book);
  expect(rows).toEqual([{ v: '1' }, { v: '#N/A' }]);
  expect(lacks).toMatch(/"#N\/A" is not a plain number.*no stored result, first in A3/s);
});

it('names a result of 0 only if the workbook has not been computed', async () => {
  const lacksOf = async (result: number, fullCalcOnLoad: boolean) => {
    const a = HEAD + row(number(0)) + row(`<c r="A3"><f>A2+5</f><v>${result}</v></c>`);
    return (await parse('a.xlsx', xlsxOf({ a }, { fullCalcOnLoad }))).lacks;
  };
  expect(await lacksOf(0, true)).toContain('0 may be a placeholder, first in A3');
  expect(await lacksOf(0, false)).toBeUndefined();
  expect(await lacksOf(5, true)).toBeUndefined();
});

it('repeats text that is merged across rows, and names a merged number', async () => {
  const a = [
    row(text('region'), text('city'), text('n')),
    row(text('North'), text('York'), number(1)),
    row('<c/>', text('Leeds'), '<c/>'),
    row('<c/>', text('Bath'), number(2)),
  ].join('');
  const { rows, lacks } = await parse('a.xlsx', xlsxOf({ a }, { merged: ['C2:C3', 'A2:A3'] }));
  expect(rows).toEqual([
    { region: 'North', city: 'York', n: 1 },
    { region: 'North', city: 'Leeds', n: null },
    { region: '', city: 'Bath', n: 2 },
  ]);
  expect(lacks).toContain('only in the first of them, first in C2:C3');
});

it.each([
  ['<row hidden="1"><c r="A2"><v>5</v></c></row>', 5, 'hidden rows and columns are included'],
  [`<col min="1" max="1" hidden="true"/>${row(number(5))}`, 5, 'hidden rows and columns'],
  [row('<c r="A2" t="e"><v>#REF!</v></c>'), '#REF!', 'an error instead of a value, first in A2'],
  [row(text('5')), '5', 'the workbook stores "5" as text'],
])('keeps and names %s', async (rows, v, note) => {
  expect(await parse('a.xlsx', xlsxOf({ a: HEAD + rows }))).toMatchObject({
    rows: [{ v }],
    lacks: expect.stringContaining(note),
  });
});

it('reads a workbook without the optional parts', async () => {
  const parts = unzipSync(xlsxOf({ a: HEAD + row(number(1)) }));
  const { 'xl/sharedStrings.xml': _strings, 'xl/styles.xml': _styles, ...required } = parts;
  expect((await parse('a.xlsx', zipSync(required))).rows).toEqual([{ v: 1 }]);
});

it('marks the raised and struck-out parts of a text', async () => {
  const run = (style, words) => `<r><rPr>${style}</rPr><t>${words}</t></r>`;
  const cell = (...runs) => row(`<c t="inlineStr"><is>${runs.join('')}</is></c>`);
  const rows = [
    cell(run('', '10'), run('<vertAlign val="superscript"/>', '3')),
    cell(run('<strike/>', '20 '), run('<strike val="0"/><vertAlign val="baseline"/>', '15')),
  ];
  expect((await parse('a.xlsx', xlsxOf({ May: HEAD + rows.join('') }))).rows).toEqual([
    { v: '10<sup>3</sup>' },
    { v: '~~20~~ 15' },
  ]);
});

it('skips a total that lies within merged text', async () => {
  const a = [
    row(text('region'), text('item'), text('n')),
    row(text('North'), text('tea'), number(1)),
    row('<c/>', text('pot'), number(3)),
    row('<c/>', text('Total'), number(4)),
  ].join('');
  const { rows } = await parse('a.xlsx', xlsxOf({ a }, { merged: ['A2:A4'] }));
  expect(rows.map(({ region, n }) => `${region} ${n}`)).toEqual(['North 1', 'North 3']);
});
