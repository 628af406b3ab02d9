import { expect, it } from 'vitest';
import { parseTimestamp } from '../../../contracts/index.ts';

it.each([
  ['2027-01-31T12:00:00Z', Date.UTC(2027, 0, 31, 12)],
  ['2027-01-31t12:00:00z', Date.UTC(2027, 0, 31, 12)],
  ['2027-01-31 13:30:00+01:30', Date.UTC(2027, 0, 31, 12)],
  ['2027-01-31T12:00-08:00', Date.UTC(2027, 0, 31, 20)],
  ['2028-02-29T00:00:00.5Z', Date.UTC(2028, 1, 29, 0, 0, 0, 500)],
  ['2027-01-31T12:00:00.123456789Z', Date.UTC(2027, 0, 31, 12, 0, 0, 123)],
])('parses %s', (text, expected) => {
  expect(parseTimestamp(text)).toBe(expected);
});

it.each([
  '',
  'tomorrow 9',
  'Jan 5',
  'in 3',
  '05.01.2027',
  '1/5/2027',
  '2027',
  '2027-01',
  '1798761600',
  '2027-02-29T00:00:00Z',
  '2027-04-31',
  '2027-13-01',
  '2027-01-00',
  '2027-01-31T24:00:00Z',
  '2016-12-31T23:59:60Z',
  '2027-01-31T12:00:00+24:00',
  '2027-01-31T12:00:00 PST',
  '2027-01-31T12:00:00Z\n',
])('refuses %j in every form', (text) => {
  expect(parseTimestamp(text, { date: true, local: true })).toBeUndefined();
});

it('accepts a time without a zone only on request', () => {
  expect(parseTimestamp('2027-01-31')).toBeUndefined();
  expect(parseTimestamp('2027-01-31T12:00:00')).toBeUndefined();
  expect(parseTimestamp('2027-01-31', { date: true })).toBe(Date.UTC(2027, 0, 31));
  expect(parseTimestamp('2027-01-31T12:00', { local: true })).toBe(
    new Date(2027, 0, 31, 12).getTime(),
  );
});
