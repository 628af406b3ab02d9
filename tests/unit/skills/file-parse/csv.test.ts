import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { parse } from './parse.ts';

const csv = (text: string, options = {}) => parse('a.csv', text, options);
const TEA = { item: 'tea', n: 1 };
const POT = { item: 'pot', n: 2 };

describe('the layout of a CSV file', () => {
  it.each([
    ['semicolons', 'item;n\ntea;1\npot;2\n'],
    ['tabs', 'item\tn\ntea\t1\npot\t2\n'],
    ['pipes', 'item|n\ntea|1\npot|2\n'],
    ['a sep= line', 'sep=;\r\nitem;n\r\ntea;1\r\npot;2\r\n'],
    ['mixed line ends', 'item,n\r\ntea,1\rpot,2'],
    ['CR CR LF', 'item,n\r\r\ntea,1\r\r\npot,2\r\r\n'],
    ['empty rows', '\nitem,n\n\ntea,1\n,\n  \npot,2\n,\n\n'],
    ['spaces around cells', ' item , n\ntea\u00a0, 1 \n "pot" , "2"\n'],
    ['trailing delimiters', 'item,n,\ntea,1,\npot,2,\n'],
    ['an empty first column', ',item,n\n,tea,1\n,pot,2\n'],
    ['a DOS end-of-file mark', 'item,n\r\ntea,1\r\npot,2\r\n\x1a'],
    ['the type line of PowerShell', '#TYPE Selected.Item\r\n"item","n"\r\n"tea","1"\r\n"pot","2"'],
    ['two byte order marks', '\ufeff\ufeff"item",n\ntea,1\npot,2\n'],
    ['a zero-width space in the header', 'item\u200b,n\ntea,1\npot,2\n'],
    ['a Markdown fence', '```csv\nitem,n\ntea,1\npot,2\n```\n'],
    ['borders', '+-----+---+\n| item | n |\n+-----+---+\n| tea | 1 |\n| pot | 2 |\n+-----+---+\n'],
  ])('a file with %s gives the rows of a clean one, without a note', async (_, text) => {
    const { rows, lacks } = await csv(text);
    expect({ rows, lacks }).toEqual({ rows: [TEA, POT] });
  });

  it.each([
    ['a title', 'Orders\nitem,n\ntea,1\npot,2\n', 'line 1 "Orders"'],
    ['a padded title', 'Orders,\nitem,n\ntea,1\npot,2\n', 'line 1 "Orders,"'],
    ['a title with a comma', 'Orders, May\n\nitem;n\ntea;1\npot;2\n', 'line 1'],
    ['labelled values', 'Account:,12\nFrom:,May\n\nitem,n\ntea,1\npot,2\n', 'line 2'],
    ['a repeated header', 'item,n\ntea,1\nitem,n\npot,2\n', 'line 3'],
    ['a total', 'item,n\ntea,1\npot,2\nTotal,3\n', 'line 4 "Total,3"'],
    ['a rule under the header', 'item,n\n----,-\ntea,1\npot,2\n', 'line 2'],
    ['a Markdown rule', '| item | n |\n|:---|---:|\n| tea | 1 |\n| pot | 2 |\n', 'line 2'],
    ['a remark', 'item,n\ntea,1\npot,2\n\nPrices include tax\n', 'line 5'],
  ])('%s is skipped and named, and stays in the text', async (_, text, note) => {
    const lacks = expect.stringContaining(note);
    expect(await csv(text)).toMatchObject({ rows: [TEA, POT], text, lacks });
  });

  it.each([
    [['Doe, John', 'Roe, Jane']],
    [['Doe, John', 'Cher', 'Roe, Jane, Jr.']],
    [['Main St, 12', 'High St, 7']],
    [['tea; milk', 'pot; cup']],
  ])('%j below a single name are one column', async (names) => {
    const { rows, lacks } = await csv(`name\n${names.join('\n')}\n`);
    expect(rows).toEqual(names.map((name) => ({ name })));
    expect(lacks).toContain('one column');
  });

  it('finds a table with spaces after its commas below a title', async () => {
    expect((await csv('Orders\nitem, n\ntea, 1\npot, 2\n')).rows).toEqual([TEA, POT]);
  });

  it.each([
    ['a;5\nb;7\nTotal;13', 2],
    ['a;1,25\nb;2,5\nTotal;3,8', 2],
    ['a;1234\nb;2345\nTotal;3600', 2],
    ['a;$5\nb;$7\nTotal;$12', 2],
    ['a;5;10\nb;7;20\nTotal;12;15', 2],
    ['a;5\nSubtotal;5\nb;7\nTotal;12', 3],
    ['a;5\nb;7\nGrand total;9', 2],
    ['a;5\nb;7\n\nTotal;9', 2],
    ['a;5\nb;7\nTotal;9\nTotal;21', 3],
  ])('the last row of %j is skipped as a total', async (body, count) => {
    const { rows, lacks } = await csv(`k;v;w\n${body}`);
    expect(rows).toHaveLength(count);
    expect(lacks).toContain('skipped the footer');
  });

  it.each([
    'a;5\nb;7\nTotal;9',
    'a;$5\nb;$7\nTotal;$9',
    'a;0.5\nb;0.7\nSum;0.9',
    'a;5;0\nb;7;0\nTotal;9;0',
  ])('the last row of %j is kept and named, because it is not the sum', async (body) => {
    const { rows, lacks } = await csv(`k;v;w\n${body}`);
    expect(rows).toHaveLength(3);
    expect(lacks).toContain('kept line 4');
  });

  it.each([',7', 'Total (3 items),7', 'Gesamtergebnis,7', 'Total,7\nAverage,2.3'])(
    'skips %j, which is the sum of three rows',
    async (footer) => {
      const { rows, lacks } = await csv(`k,v\na,1\nb,2\nc,4\n${footer}`);
      expect(rows).toHaveLength(3);
      expect(lacks).toContain('skipped the footer, line 5');
    },
  );

  it('keeps a row whose name and one figure resemble a total', async () => {
    const { rows } = await csv('name,age,children\nAnn,34,1\nBob,41,0\nCy,29,1\nSuma Rao,38,2');
    expect(rows).toHaveLength(4);
  });

  it.each([',,sales\nnorth,a,10', 'name,,\nAnn,1,2', 'name,,score\nAnn,Lee,n/a'])(
    'keeps the header with gaps of %j',
    async (start) => expect((await csv(`${start}\nb,c,5\nd,e,6\n`)).rows).toHaveLength(3),
  );

  it('skips a total that repeats the currency', async () => {
    expect((await csv('k,v,w\na,2,EUR\nb,4,EUR\nTotal,6,EUR')).rows).toHaveLength(2);
  });

  it.each([
    ['Total,6\na,2\nb,4', 3, 2],
    ['a,2\nSubtotal,2\nb,4', 3, 3],
    ['a,2\nb,4\nTotal Energies,9', 3, 4],
    ['a,1\nb,2\nTotal Recall,3', 3, 4],
    ['a,1\nb,1\n,2', 3, 4],
    ['a,2\nb,4\nAverage,3', 3, 4],
    ['a,2\nb,4\nc,1\nBalance,7', 4, 5],
    ['a,2\nb,4\n\nBalance,6', 3, 5],
  ])('a possible total in %j is kept and named', async (body, count, line) => {
    const { rows, lacks } = await csv(`k,v\n${body}`);
    expect(rows).toHaveLength(count);
    expect(lacks).toContain(`kept line ${line} `);
  });

  it.each(['a,1\nb,2\nc,3', 'a,1\nb,2\n,4', 'a,1\n,2\n,3', 'a,1\nb,2\n#000,'])(
    'the last row of %j is an ordinary row',
    async (body) => {
      const { rows, lacks } = await csv(`k,v\n${body}`);
      expect([rows?.length, lacks]).toEqual([3, undefined]);
    },
  );

  it.each([
    ['Report,,\nk,2024-01,2024-02\na,1,2\n', { k: 'a', '2024-01': 1, '2024-02': 2 }],
    ['Item,,Stock\nk,v,w\na,1,2\n', { k: 'a', v: 1, w: 2 }],
  ])('finds the header in the second line of %j', async (text, row) => {
    expect((await csv(text)).rows).toEqual([row]);
  });

  it('keeps a header whose first column has no name', async () => {
    const { rows } = await csv(',v,w\na,n/a,n/a\nb,1,2\nc,3,4\n');
    expect(rows?.[0]).toEqual({ 'column 1': 'a', v: 'n/a', w: 'n/a' });
  });

  it('completes and names a row that is cut short', async () => {
    const { rows, lacks } = await csv('k,v,w\na,1,x\nb');
    expect(rows?.[1]).toEqual({ k: 'b', v: null, w: '' });
    expect(lacks).toContain('line 3 has fewer cells');
  });

  it('names two stray quotes that enclose rows, but not a cell of several lines', async () => {
    expect((await csv('k,v\n"a,1\nb,2\nc 24",3\n')).lacks).toContain('line 2 has a stray quote');
    expect((await csv('k,v\n"Main St, 1\nYork",3\n')).lacks).toBeUndefined();
  });

  it.each(['"a,b"\n"1,2"\n', 'a,b;;\n1,2;;\n', 'a^b\n1^2\n', 'a b c\n1 2 3\n', 'a   b\n10  2\n'])(
    'says that %j was not split',
    async (text) => expect((await csv(text)).lacks).toContain('one column'),
  );

  it('follows the options instead of detecting', async () => {
    expect((await csv('a:b\n1:2', { delimiter: ':' })).rows).toEqual([{ a: 1, b: 2 }]);
    expect((await csv('1,2', { headerRow: 0 })).rows).toEqual([{ 'column 1': 1, 'column 2': 2 }]);
    expect((await csv('x,y\nitem,n\ntea,1', { headerRow: 2 })).rows).toEqual([TEA]);
    expect((await csv('item,n\ntea,1\nTotal,1', { keepFooter: true })).rows).toHaveLength(2);
    expect((await csv('a,b\n1,2', { textColumns: ['a'] })).rows).toEqual([{ a: '1', b: 2 }]);
    await expect(csv('a,b\n1,2', { textColumns: ['c'] })).rejects.toThrow('the columns are a, b');
  });

  it.each([
    ['24" screen', '24" screen'],
    ['"24" screen"', '24" screen'],
    ['"24\\" screen"', '24" screen'],
    ['"Best" tea', '"Best" tea'],
    ['"open', '"open'],
    ['"a ""b"",\nc"', 'a "b",\nc'],
  ])('the quotes in %j cost no row', async (cell, item) => {
    const { rows } = await csv(`item,n\n${cell},1\n"pot",2\n`);
    expect(rows).toEqual([{ item, n: 1 }, POT]);
  });

  it('keeps every cell under a name of its own', async () => {
    const { rows, lacks } = await csv('a,a,__proto__\n1,2,3,4\n');
    expect(rows).toEqual([{ a: 1, 'a 2': 2, proto: 3, 'column 4': 4 }]);
    expect(lacks).toContain('line 2 has more cells than the header');
  });
});

describe('the type of a column', () => {
  async function column(delimiter: string, cells: readonly string[], options = {}) {
    const lines = cells.map((cell) => `x${delimiter}"${cell}"\n`);
    const { rows = [], lacks } = await csv(`k${delimiter}v\n${lines.join('')}`, options);
    return { values: rows.map(({ v }) => v), lacks };
  }

  it.each([
    [',', ['412.50', '-18.75', '3', ''], [412.5, -18.75, 3, null]],
    [',', ['1,234.50', '1.250'], [1234.5, 1.25]],
    [',', ['0.30000000000000004', '-0.0000', '1.2525'], [0.1 + 0.2, 0, 1.2525]],
    [',', ['1.2034', '1.2011'], [1.2034, 1.2011]],
    [',', ['2.1E+13'], [2.1e13]],
    [';', ['0,30000000000000004'], [0.1 + 0.2]],
    [';', ['2,50', '10'], [2.5, 10]],
    [';', ['1.250', '2,5'], [1250, 2.5]],
    [';', ['1\u00a0234,5', '−3'], [1234.5, -3]],
    [';', ['1.5', '2.25'], [1.5, 2.25]],
  ])('with "%s", %j are numbers', async (delimiter, cells, values) => {
    expect(await column(delimiter, cells)).toEqual({ values });
  });

  it.each([
    [['01234', '12345']],
    [['1234567890123456789', '1']],
    [['0.10000000000000001']],
    [['192.168.100.200']],
    [['+4915112345678']],
    [['1e3', 'Infinity', '0x10']],
  ])('%j are all text', async (cells) => {
    expect((await column(',', cells)).values).toEqual(cells);
  });

  it.each([
    [';', ['950', '1.250'], '1.250 may have a decimal mark or a thousands separator'],
    [';', ['1.5', '1.250'], '1.250 may have'],
    [',', ['1,250'], '1,250 may have'],
    [';', ['1.5', '2,5'], 'it mixes'],
    [',', ['1.250', '950'], '1.250 may have'],
    [',', ['1.9', '1.10'], '1.10 may be a version'],
    [',', ['1', '2', 'n/a'], '"n/a" is not a plain number'],
    [',', ['-', 'N/A', '4'], '"-" is not a plain number'],
    [',', ['EUR 3.00'], '"EUR 3.00" is not a plain number'],
    [',', ['4.00638E+12'], '4.00638E+12 may be an ID'],
    [',', ['2024.10', '2024.11'], 'may be months'],
    [';', ['9.2020', '10.2020'], 'may be months'],
    [',', ['$5', '$6'], '"$5" is not a plain number'],
  ])('with "%s", %j stay text, with the reason', async (delimiter, values, reason) => {
    expect(await column(delimiter, values)).toEqual({
      values,
      lacks: expect.stringContaining(reason),
    });
  });

  it('reads ="007" as the text that Excel shows', async () => {
    expect((await csv('a,b\n="007","=""12"""\n')).rows).toEqual([{ a: '007', b: '12' }]);
  });

  it('names decimal commas between commas, which may be lists', async () => {
    const lacks = expect.stringContaining('is read with decimal commas');
    expect(await column(',', ['1,2', '3'])).toEqual({ values: [1.2, 3], lacks });
  });

  it('does not take 1,250 between semicolons for 1250 because of another column', async () => {
    expect((await csv('a;b\n1.5;1,250\n')).rows).toEqual([{ a: 1.5, b: '1,250' }]);
  });

  it('the option "decimal" settles an ambiguous column', async () => {
    expect(await column(';', ['950', '1.250'], { decimal: ',' })).toEqual({ values: [950, 1250] });
    expect(await column(',', ['3.5', '2.50'], { decimal: '.' })).toEqual({ values: [3.5, 2.5] });
  });
});

describe('a large table', () => {
  it('comes in pieces that add up to the file and agree on the types', async () => {
    const text = 'Codes\ncode,n\n1,1\n2,2\n\n3,3\n4,4\n05,5\n';
    const pieces = await Promise.all([0, 2, 4].map((offset) => csv(text, { offset, limit: 2 })));
    expect(pieces.map(({ next }) => next)).toEqual([{ offset: 2 }, { offset: 4 }, undefined]);
    expect(pieces[0]).toMatchObject({ totalRows: 5, rows: [{ code: '1' }, { code: '2' }] });
    expect(pieces.flatMap(({ rows }) => rows)).toEqual((await csv(text)).rows);
    expect(pieces.map((piece) => piece.text).join('')).toBe(text);
  });

  it('gives all rows of a megabyte at once', async () => {
    const { rows, next } = await csv(`item,n\n${'green tea from Uji,1\n'.repeat(50_000)}`);
    expect([rows?.length, next]).toEqual([50_000, undefined]);
  });

  it('may be compressed, and is refused by its declared size', async () => {
    const packed = gzipSync('item,n\ntea,1\n');
    expect((await parse('a.csv.gz', packed)).rows).toEqual([TEA]);
    packed.writeUInt32LE(3, packed.length - 4);
    await expect(parse('a.csv.gz', packed)).rejects.toThrow('larger than it declares');
    packed.writeUInt32LE(70_000_000, packed.length - 4);
    await expect(parse('a.csv.gz', packed)).rejects.toThrow(/70000000 bytes.*limit is 67108864/);
  });
});

it('keeps the values of a version column as text, but not those of a price column', async () => {
  const { rows, lacks } = await parse('a.csv', 'Version,price\n3.10,3.10\n3.11,3.11\n');
  expect(rows[0]).toEqual({ Version: '3.10', price: 3.1 });
  expect(lacks).toContain('3.10 may be a version');
});

it('says that it reads a single column with decimal commas', async () => {
  expect(await parse('a.csv', 'point\n10,20\n7,9\n')).toMatchObject({
    rows: [{ point: 10.2 }, { point: 7.9 }],
    lacks: expect.stringContaining('is read with decimal commas'),
  });
});
