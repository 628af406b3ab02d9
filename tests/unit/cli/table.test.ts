import stringWidth from 'fast-string-width';
import { expect, it } from 'vitest';
import { table, truncate } from '../../../cli/shared/table.ts';

const red = (text: string): string => `\u001b[31m${text}\u001b[0m`;

it('aligns columns by display width, with colours and wide characters', () => {
  const rows = [['日本語', '1', 'a'], '  a note', [red('ab'), '200', 'b'], ['🙂', '30', '']];
  expect(table(rows, { right: [1] })).toEqual([
    '日本語    1  a',
    '  a note',
    `${red('ab')}      200  b`,
    '🙂       30',
  ]);
});

it('prints the header in capitals, and honours indent, gap and minimum widths', () => {
  const options = { header: ['id', 'state'], indent: 2, gap: 1, widths: [4] };
  expect(table([['a', 'ok']], options)).toEqual(['  ID   STATE', '  a    ok']);
});

it('fits the last column into 80 columns by wrapping or truncating', () => {
  const rows = [['name', 'word '.repeat(30).trim()]];
  const wrapped = table(rows, { fit: 'wrap' }).join('').split('\n');
  expect(wrapped.map((line) => line.indexOf('word'))).toEqual([6, 6]);
  expect(Math.max(...wrapped.map((line) => line.length))).toBeLessThanOrEqual(80);
  expect(table(rows, { fit: 'truncate' })[0]).toMatch(/^.{79}…$/);
});

it('truncates by display width, and keeps the code that ends a colour', () => {
  expect(truncate('abc', 3)).toBe('abc');
  expect(truncate(red('abcdef'), 4)).toBe(red('abc…'));
  for (const width of [4, 5])
    expect(stringWidth(truncate('日本語です', width))).toBeLessThanOrEqual(width);
});
