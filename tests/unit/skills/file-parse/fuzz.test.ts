/** Seeded fuzzing of the parsers that file_parse does not take from a library. */
import { parse as referenceParse } from 'csv-parse/sync';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { numberOf } from '../../../../skills/built-in/file_parse/columns.ts';
import { csvRecords } from '../../../../skills/built-in/file_parse/csv.ts';
import { converterOf } from '../../../../skills/built-in/file_parse/number-formats.ts';
import { xlsxOf } from '../../../support/documents.ts';
import { fuzzRounds } from '../../../support/rounds.ts';
import { FULL } from '../../../support/tiers.ts';
import { parse } from './parse.ts';

const joined = (parts: readonly string[], maxLength = 40) =>
  fc.array(fc.constantFrom(...parts), { maxLength, size: 'max' }).map((all) => all.join(''));
const CSV_PARTS = [...'ab01.,,;\t"""\\ \r\n\né', '\r\n', 'Total', '1.250', '--', '=', '\ufeff'];
const noise = joined(CSV_PARTS);

it('well-formed CSV gives the cells that csv-parse gives', async () => {
  const cell = fc.oneof(
    joined([...'ab1.;é'], 4),
    joined(CSV_PARTS, 6).map((text) => `"${text.replaceAll('"', '""')}"`),
  );
  const line = fc.array(cell, { minLength: 2, maxLength: 4 }).map((cells) => cells.join(','));
  const property = fc.property(
    fc.array(line),
    fc.constantFrom('\n', '\r\n', '\r'),
    (lines, end) => {
      const text = lines.join(end);
      const cells = [...csvRecords([text], ',')].map((record) => record.cells);
      expect(cells).toEqual(referenceParse(text, { relax_column_count: true }));
    },
  );
  await fc.assert(property, { numRuns: fuzzRounds(200) });
});

it('any text gives the same records wherever a chunk ends, and they add up to the text', async () => {
  const property = fc.property(noise, (text) => {
    const records = [...csvRecords([text], ',')];
    expect(records.map(({ raw }) => raw).join('')).toBe(text);
    expect([...csvRecords([...text], ',')]).toEqual(records);
  });
  await fc.assert(property, { numRuns: fuzzRounds(1_000) });
});

it('any text gives columns of one type, and the same rows in pieces', async () => {
  const property = fc.property(noise, async (text) => {
    const { rows = [] } = await parse('a.csv', text);
    const values = rows.flatMap((row) => Object.entries(row)).filter(([, value]) => value !== null);
    const types = new Map(values.map(([name, value]) => [name, typeof value]));
    expect(values.filter(([name, value]) => types.get(name) !== typeof value)).toEqual([]);
    const first = await parse('a.csv', text, { limit: 1 });
    const rest = first.next && (await parse('a.csv', text, first.next));
    expect([...(first.rows ?? []), ...(rest?.rows ?? [])]).toEqual(rows);
    expect(first.text + (rest?.text ?? '')).toBe(text.replace(/^\ufeff/, ''));
  });
  await fc.assert(property, { numRuns: fuzzRounds(200) });
});

it('an amount survives the notation of its locale', async () => {
  const locales = { 'en-US': '.', 'en-IN': '.', 'de-CH': '.', 'de-DE': ',', 'sv-SE': ',' } as const;
  for (const [locale, mark] of Object.entries(locales)) {
    const { format } = new Intl.NumberFormat(locale, { minimumFractionDigits: 2 });
    const amounts = fc.integer().map((cents) => cents / 100);
    await fc.assert(fc.property(amounts, (amount) => numberOf(format(amount), mark) === amount));
  }
});

it('any bytes give well-formed text or an error that names the file', async () => {
  const property = fc.property(fc.uint8Array({ maxLength: 60, size: 'max' }), async (bytes) => {
    await parse('a.csv', bytes).then(
      ({ text }) => expect(text.isWellFormed()).toBe(true),
      ({ message }) => expect(message).toMatch(/^a\.csv (has|is) /),
    );
  });
  await fc.assert(property, { numRuns: fuzzRounds(100) });
});

it('a damaged sheet gives JSON values or an error that names the damage', async () => {
  const attributes = [
    '',
    ' t="s"',
    ' t="b"',
    ' t="e"',
    ' s="1"',
    ' s="9"',
    ' r="C1"',
    ' r="?"',
    ' r=""',
  ];
  const values = [
    '',
    '0',
    '-1',
    '1e999',
    '3e6',
    'x',
    '&#xD800;',
    '&#99999999;',
    '_xD800_',
    '<',
    '</row>',
  ];
  const cells = attributes.flatMap((each) =>
    values.map((value) => `<c${each}><v>${value}</v></c>`),
  );
  const rows = fc.array(joined(cells, 2), { maxLength: 3 });
  const property = fc.property(rows, async (all) => {
    const book = xlsxOf(
      { a: `<row>${all.join('</row><row>')}</row>` },
      { strings: ['<t>a</t>'], formats: [0, 22] },
    );
    await parse('a.xlsx', book).then(
      (result) => expect(JSON.parse(JSON.stringify(result))).toEqual(result),
      ({ message }) => expect(message).toMatch(/is damaged|is missing|cell reference/),
    );
  });
  await fc.assert(property, { numRuns: fuzzRounds(100) });
});

it('any number format gives the number, an ISO 8601 text or the digits of the number', async () => {
  const formats = joined([...'00#?.,-; %ymdhs\\_*@', '"x"', '[h]', '[Red]', 'General'], 8);
  const values = fc.oneof(fc.integer(), fc.double({ min: -1e6, max: 4e6, noNaN: true }));
  const property = fc.property(formats, values, fc.boolean(), (format, value, is1904) => {
    const cell = converterOf(format, is1904)(value);
    if (typeof cell !== 'string') expect(cell).toBe(value);
    else if (
      !/^([+-]?\d{4,6}-\d\d-\d\d(T|$)|-?\d+:\d\d:\d\d)/.test(cell) &&
      !format.includes('\\0')
    )
      expect(Number(cell.replace(/\D/g, ''))).toBe(Math.abs(value));
  });
  await fc.assert(property, { numRuns: fuzzRounds(500) });
});

it('no arrangement of visible elements loses a word', FULL, async () => {
  const names =
    'p b a pre code ul ol li table tr td th caption thead h1 details button form svg x-y img br hr body';
  const tags = names.split(' ').flatMap((name) => [`<${name}>`, `</${name}>`]);
  const parts = fc.array(fc.constantFrom(...tags), { maxLength: 12, size: 'max' });
  const property = fc.property(parts, async (all) => {
    const { text } = await parse('a.html', all.map((tag, at) => `${tag}w${at}w`).join(''));
    expect(text.match(/w\d+w/g) ?? []).toHaveLength(all.length);
  });
  await fc.assert(property, { numRuns: fuzzRounds(150) });
});
