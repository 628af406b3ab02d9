import { expect, it } from 'vitest';
import { RecentRows } from '../../../store/journal/recent-rows.ts';

function open() {
  const expiries = [];
  const store = { rowAt: () => 'stored', rowsAfter: () => ['stored'] };
  const timers = { after: (_, expire) => expiries.push(expire) && { cancel: () => undefined } };
  const rows = new RecentRows(store, timers);
  const add = (from, to, text = 'event') => {
    for (let at = from; at <= to; at++) rows.add(at, text, `hash ${at}`, `hash ${at - 1}`);
  };
  const after = (sequence) => [...rows.rowsAfter(sequence)].map((row) => row.sequence ?? row);
  return { rows, add, after, expiries };
}

it('serves the rows that it has, and leaves earlier ones to the storage', () => {
  const { rows, add, after } = open();
  add(5, 7);
  expect([after(3), after(4), after(6), after(7)]).toEqual([['stored'], [5, 6, 7], [7], []]);
  expect(rows.rowAt(5)).toMatchObject({ hash: 'hash 5', previousHash: 'hash 4' });
  expect([rows.rowAt(4), rows.rowAt(8)]).toEqual(['stored', 'stored']);
});

it('drops the older rows when it is full', () => {
  const { add, after } = open();
  add(1, 5, 'x'.repeat(2 * 1024 * 1024));
  expect([after(1), after(2)]).toEqual([['stored'], [3, 4, 5]]);
});

it('keeps each row for at least one period, and needs no timer once it is empty', () => {
  const { add, after, expiries } = open();
  add(1, 3);
  expiries[0]();
  expect([after(0), after(1)]).toEqual([['stored'], [2, 3]]);
  expiries[1]();
  expect(after(2)).toEqual(['stored']);
  expect(expiries).toHaveLength(2);
});
