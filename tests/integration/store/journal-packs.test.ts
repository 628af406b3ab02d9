/** Packed events are stored differently, and must read, verify, break and be deleted like any others. */
import { hash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { realTimers } from '../../../host/index.ts';
import { openSqliteJournal } from '../../../store/index.ts';
import { PACK_DICTIONARY } from '../../../store/journal/pack-dictionary.ts';
import { searchFolder } from '../../support/marker-search.ts';
import {
  everything,
  expectTruthOrTypedFailure,
  tamper,
  temporaryFolder,
  valueIn,
} from './journals.ts';

const folder = temporaryFolder();
const clock = { wallMs: () => 1_000, monotonicMs: () => 0 };
let files = 0;

const newFile = () => path.join(fs.mkdtempSync(path.join(folder, `${++files}-`)), 'journal.db');

async function open(file, isAllowed = () => true) {
  const packing = { prefixes: ['run/', 'audit'], isAllowed };
  return valueIn(await openSqliteJournal({ file, clock, timers: realTimers, packing }));
}

const notes = (count, body = 'a note') =>
  Array.from({ length: count }, (_, at) => ({ type: 'noted', body: { at, body } }));

function select(file, sql) {
  using database = new DatabaseSync(file, { readOnly: true });
  return Object.values(database.prepare(sql).get())[0];
}

/** Writes packs that end at the sequences 3, 6 and 9. */
async function threePacks() {
  const file = newFile();
  const journal = await open(file);
  for (const run of ['a', 'b', 'a']) valueIn(await journal.append(`run/${run}`, notes(3)));
  const truth = await everything(journal);
  await journal.close();
  return { file, truth };
}

it('keeps the dictionary of data format 6', () => {
  expect(hash('sha256', PACK_DICTIONARY)).toBe(
    'cc39a575d34896cb89fb77784671c7cb8e8478441d9c5d0c347938dfd3261c3f',
  );
});

it('gives the same events and hashes as a journal without packs, after any appends, deletions and trims', async () => {
  const stream = fc.constantFrom('run/a', 'run/b', 'audit', 'other');
  const body = fc.oneof(
    fc.string({ unit: 'grapheme' }),
    fc.constantFrom('\t\n', ',"format":6,"sequence":2', 'x'.repeat(20_000)),
  );
  const append = fc.tuple(stream, fc.integer({ min: 1, max: 4 }), body);
  const step = fc.oneof(
    {
      weight: 4,
      arbitrary: fc.record({ appends: fc.array(append, { minLength: 1, maxLength: 3 }) }),
    },
    fc.record({ forget: stream }),
    fc.record({ trim: fc.nat(6) }),
  );
  const contentAfter = async (steps, isPacked) => {
    const file = newFile();
    const journal = await open(file, () => isPacked);
    for (const { appends = [], forget, trim } of steps) {
      await Promise.all(appends.map(([to, count, text]) => journal.append(to, notes(count, text))));
      if (forget) valueIn(await journal.forget([forget]));
      if (trim) valueIn(await journal.trim('audit', trim));
    }
    await journal.close();
    const reopened = await open(file, () => isPacked);
    const length = valueIn(await reopened.verify());
    const tails = Array.from({ length }, async (_, at) => valueIn(await reopened.follow('', at)));
    const content = { events: await everything(reopened), tails: await Promise.all(tails) };
    await reopened.close();
    return content;
  };
  const property = fc.asyncProperty(
    fc.array(step, { minLength: 3, maxLength: 8 }),
    async (steps) => {
      expect(await contentAfter(steps, true)).toEqual(await contentAfter(steps, false));
    },
  );
  await fc.assert(property, { numRuns: 15 });
});

it('leaves the file to the previous release until packs are allowed', async () => {
  const file = newFile();
  let isAllowed = false;
  const before = await open(file, () => isAllowed);
  valueIn(await before.append('run/a', notes(2)));
  await before.close();
  expect(select(file, 'PRAGMA user_version')).toBe(3);

  const journal = await open(file, () => isAllowed);
  valueIn(await journal.append('run/a', notes(2)));
  isAllowed = true;
  valueIn(await journal.append('run/a', notes(2)));
  await journal.close();
  expect(select(file, 'PRAGMA user_version')).toBe(4);
  expect(select(file, 'SELECT group_concat(sequence) FROM events')).toBe('1,2,3,4,6');
  const reopened = await open(file);
  expect(await everything(reopened)).toHaveLength(6);
  await reopened.close();
});

it('leaves nothing of a deleted stream in the file', async () => {
  const file = newFile();
  // Compressed bytes can hold a part of a word, so the streams share none.
  const found = (word) => searchFolder(path.dirname(file), [word]).map((hit) => hit.split(' ')[0]);
  let journal = await open(file);
  valueIn(await journal.append('run/a', notes(3, `MARKER-erased ${'MARKER '.repeat(40)}`)));
  valueIn(await journal.append('run/b', notes(3, 'KEPT-note')));
  await journal.close();
  expect(found('MARKER')).toContain('MARKER-erased');
  journal = await open(file);
  valueIn(await journal.forget(['run/a']));
  await journal.close();
  expect(found('MARKER')).toEqual([]);
  expect(found('KEPT')).toContain('KEPT-note');
});

describe('a damaged pack', () => {
  it.each([
    ['cut short', 'UPDATE packs SET events = substr(events, 1, 30) WHERE sequence = 6'],
    ['missing', 'DELETE FROM packs WHERE sequence = 6'],
    ['without its row', 'DELETE FROM events WHERE sequence = 6'],
    ['with another hash', "UPDATE events SET hash = 'f' || hash WHERE sequence = 6"],
    [
      'replaced by another',
      'UPDATE packs SET events = (SELECT events FROM packs WHERE sequence = 9) WHERE sequence = 6',
    ],
  ])('%s is reported at its first event, and the earlier packs are recovered', async (_, sql) => {
    const { file, truth } = await threePacks();
    tamper(file, sql);
    const refused = await openSqliteJournal({ file, clock, timers: realTimers });
    expect(refused.error).toMatchObject({ code: 'JOURNAL_CORRUPT', details: { sequence: 4 } });
    expect(await expectTruthOrTypedFailure(file, truth)).toBe('recovered');
  });

  it('among older events fails only the reads of its own, and a follower can skip them', async () => {
    const file = newFile();
    const options = { file, clock, timers: realTimers, recentEvents: 1 };
    const packing = { prefixes: ['run/'], isAllowed: () => true };
    const written = valueIn(await openSqliteJournal({ ...options, packing }));
    for (const run of 'abacd') valueIn(await written.append(`run/${run}`, notes(2)));
    await written.close();
    tamper(file, "UPDATE packs SET events = x'00' WHERE sequence = 4");

    const journal = valueIn(await openSqliteJournal(options));
    expect(valueIn(await journal.read('run/a'))).toHaveLength(4);
    expect((await journal.read('run/b')).error).toMatchObject({ details: { sequence: 3 } });
    const seen = [];
    for (let after = 0; after < 10;) {
      const page = await journal.follow('', after);
      seen.push(...(page.ok ? page.value.events.map(({ sequence }) => sequence) : ['damaged']));
      after = page.ok ? page.value.sequence : page.error.details.sequence;
    }
    expect(seen).toEqual([1, 2, 'damaged', 'damaged', 5, 6, 7, 8, 9, 10]);
    await journal.close();
  });
});
