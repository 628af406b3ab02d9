/** How readers, followers and the background check skip work. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { openSqliteJournal } from '../../../store/index.ts';

function opener() {
  const folder = fs.mkdtempSync(join(tmpdir(), 'skein-journal-'));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  return async () => valueIn(await openSqliteJournal({ ...realPorts, file: join(folder, 'j.db') }));
}

it('a follower gets only the events that contain one of its texts, and passes the others', async () => {
  const journal = await opener()();
  const types = ['run.started', 'step.started', 'run.completed', 'step.skipped'];
  await journal.append(
    'run/a',
    types.map((type) => ({ type, body: null })),
  );
  const page = valueIn(await journal.follow('run/', 0, 10, [], ['"type":"run.']));
  expect(page.events.map(({ type }) => type)).toEqual(['run.started', 'run.completed']);
  expect(page.sequence).toBe(4);
  await journal.close();
});

it('the check of older events stops where the journal ended when it was opened', async () => {
  const open = opener();
  for (const older of [0, 1, 2]) {
    const journal = await open();
    await journal.append('run/a', [{ type: 'run.resumed', body: null }]);
    expect(valueIn(await journal.verify(0, 'older'))).toBe(older);
    expect(valueIn(await journal.verify())).toBe(older + 1);
    await journal.close();
  }
});

it('a long stream is parsed once for reads in quick succession, and not served after its deletion', async () => {
  const journal = await opener()();
  const append = async (body, count) =>
    valueIn(await journal.append('run/a', Array(count).fill({ type: 'step.started', body })));
  const read = async (afterStreamSequence) =>
    valueIn(await journal.read('run/a', { afterStreamSequence }));
  await append('old', 1_000);
  await append('old', 1);
  expect(await read(0)).toBe(await read(0));
  expect(await read(1_000)).toHaveLength(1);
  await append('old', 1);
  expect(await read(1_000)).toHaveLength(2);
  valueIn(await journal.forget(['run/a']));
  expect(await read(0)).toEqual([]);
  await append('new', 1_000);
  expect(new Set((await read(0)).map(({ body }) => body))).toEqual(new Set(['new']));
  await journal.close();
  expect(await journal.read('run/a')).toMatchObject({ error: { code: 'JOURNAL_UNAVAILABLE' } });
});
