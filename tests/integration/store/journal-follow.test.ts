import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { openSqliteJournal } from '../../../store/index.ts';

it('a follower passes events without its texts, and misses none that has one', async () => {
  const folder = fs.mkdtempSync(join(tmpdir(), 'skein-follow-'));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  const journal = valueIn(await openSqliteJournal({ file: join(folder, 'j.db'), ...realPorts }));
  onTestFinished(journal.close);
  const texts = ['wanted'];
  const wanted = [1, 255, 256, 1_023, 4_096, 5_000];
  const append = async (stream, from, length) => {
    const eventOf = (_, at) => ({
      type: wanted.includes(from + at) ? 'wanted' : 'other',
      body: null,
    });
    valueIn(await journal.append(stream, Array.from({ length }, eventOf)));
  };
  const followAll = async () => {
    const pages = [];
    for (let after = 0; after < 5_000; after = pages.at(-1).sequence)
      pages.push(valueIn(await journal.follow('run/', after, 100, [], texts)));
    expect(pages.flatMap(({ events }) => events.map(({ sequence }) => sequence))).toEqual(wanted);
    return pages.length;
  };
  await append('run/a', 1, 300);
  valueIn(await journal.follow('run/', 0, 1, [], texts));
  await append('run/a', 301, 4_400);
  await append('run/deleted', 4_701, 200);
  await append('run/a', 4_901, 100);
  valueIn(await journal.forget(['run/deleted']));
  const skipping = await followAll();
  expect(await followAll()).toBeGreaterThan(2 * skipping);
});
