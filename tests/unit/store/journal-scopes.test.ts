/** The options with which followers and the background check skip work. */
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
