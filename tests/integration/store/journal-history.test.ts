/**
 * Tests a journal with a persisted index: what opening verifies, what is detected later, and how an
 * earlier schema is upgraded.
 */
import { statSync, truncateSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import type { RecordedEvent } from '../../../contracts/index.ts';
import { realClock, realTimers } from '../../../host/index.ts';
import { inspectJournal, openSqliteJournal } from '../../../store/index.ts';
import {
  codeIn,
  copyJournal,
  everything,
  fill,
  tamper,
  temporaryFolder,
  valueIn,
} from './journals.ts';

const EVENTS = 60;
const RECENT = 20;
const folder = temporaryFolder();
const original = path.join(folder, 'original.db');
let truth: readonly RecordedEvent[];
let copies = 0;

const copy = () => copyJournal(original, path.join(folder, `copy-${++copies}.db`));
const open = (file: string, onDamage: 'fail' | 'keep-prefix' = 'fail') =>
  openSqliteJournal({
    file,
    onDamage,
    clock: realClock,
    timers: realTimers,
    recentEvents: RECENT,
  });

beforeAll(async () => {
  const journal = valueIn(await open(original));
  await fill(journal, EVENTS);
  truth = await everything(journal);
  await journal.close();
});

describe('damage among older events', () => {
  const change = "UPDATE events SET event = replace(event, 'event', 'Event') WHERE sequence = 8";

  test('is detected by a read or a full check, but not on open', async () => {
    const file = copy();
    tamper(file, change);
    const journal = valueIn(await open(file));
    expect(await journal.read(truth[7]?.stream as string)).toMatchObject({
      error: { code: 'JOURNAL_CORRUPT', details: { sequence: 8 } },
    });
    expect(valueIn(await journal.follow('', 0))).toMatchObject({ sequence: 7 });
    expect(await journal.follow('', 7)).toMatchObject({ error: { details: { sequence: 8 } } });
    expect(valueIn(await journal.follow('', 8)).events).toEqual(truth.slice(8));
    expect(await journal.verify()).toMatchObject({ error: { details: { sequence: 8 } } });
    expect(codeIn(await journal.append('new', [{ type: 't', body: 1 }]))).toBe('ok');
    await journal.close();
    expect(await inspectJournal(file, realTimers)).toMatchObject({
      error: { code: 'JOURNAL_CORRUPT', details: { sequence: 8 } },
    });
  });

  test('is detected during recovery from later damage, which then keeps only the events before it', async () => {
    const file = copy();
    tamper(file, `${change}; DELETE FROM events WHERE sequence = 59`);
    const journal = valueIn(await open(file, 'keep-prefix'));
    expect(journal.recovered).toMatchObject({ sequence: 8 });
    expect(await everything(journal)).toEqual(truth.slice(0, 7));
    await journal.close();
  });
});

test('a truncated file keeps the events before the cut', async () => {
  const file = copy();
  truncateSync(file, statSync(file).size - 5_000);
  const refused = await open(file);
  const journal = valueIn(await open(file, 'keep-prefix'));
  const { sequence = 0 } = journal.recovered ?? {};
  expect(sequence).toBeGreaterThan(EVENTS / 2);
  expect(refused).toMatchObject({ error: { code: 'JOURNAL_CORRUPT', details: { sequence } } });
  expect(await everything(journal)).toEqual(truth.slice(0, sequence - 1));
  await journal.close();
});

test.each([
  ['is missing', 'DELETE FROM kept'],
  ['is wrong', "UPDATE kept SET count = 7, hash = 'x'"],
  [
    'has an earlier schema',
    'DROP TABLE places; DROP TABLE kept; DROP TABLE format_3; PRAGMA user_version = 1',
  ],
])('the persisted index is rebuilt when it %s', async (_what, sql) => {
  const file = copy();
  tamper(file, sql);
  for (let time = 0; time < 2; time++) {
    const journal = valueIn(await open(file));
    expect(journal.recovered).toBeUndefined();
    expect((await everything(journal)).slice(0, EVENTS)).toEqual(truth);
    valueIn(await journal.append('a', [{ type: 'next', body: null }]));
    expect(valueIn(await journal.verify())).toBe(EVENTS + 1 + time);
    await journal.close();
  }
});

test('new events reuse the space of deleted streams', async () => {
  const file = copy();
  const journal = valueIn(await open(file));
  const body = 'x'.repeat(100_000);
  const sizes: number[] = [];
  for (let round = 0; round < 20; round++) {
    const names = Array.from({ length: 10 }, (_, at) => `run/${round}-${at}`);
    for (const name of names) valueIn(await journal.append(name, [{ type: 't', body }]));
    sizes.push(valueIn(await journal.forget(names)).bytes);
  }
  expect(sizes.at(-1)).toBeLessThan(2 * (sizes[0] as number));
  expect((await everything(journal)).slice(0, EVENTS)).toEqual(truth);
  await journal.close();
  const again = valueIn(await open(file));
  expect(await everything(again)).toEqual(truth);
  await again.close();
});
