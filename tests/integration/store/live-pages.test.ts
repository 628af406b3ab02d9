import { readFileSync } from 'node:fs';
import { open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, expect, it } from 'vitest';
import { copyDatabase, livePagesOf, readLoggedPages } from '../../../store/index.ts';
import { dataDir } from '../../support/skein-command.ts';

const root = dataDir();
afterAll(root.remove);

it.each(['NONE', 'INCREMENTAL'])(
  'a copy has every row and no deleted one, with auto_vacuum %s',
  async (mode) => {
    const [file, to] = [join(root.path, mode), join(root.path, `${mode}-copy`)];
    using source = new DatabaseSync(file);
    source.exec(`PRAGMA page_size = 512; PRAGMA auto_vacuum = ${mode}; PRAGMA synchronous = OFF; PRAGMA secure_delete = OFF;
    CREATE TABLE rows (text TEXT); CREATE INDEX texts ON rows (text); BEGIN`);
    const insert = source.prepare('INSERT INTO rows VALUES (?)');
    for (let at = 0; at < 600; at++)
      insert.run(`${(at * 37) % 101} ${at % 3 ? 'deleted' : 'kept'} `.repeat(1 + (at % 90)));
    source.exec("COMMIT; DELETE FROM rows WHERE text LIKE '%deleted%'");
    await copyDatabase(file, to);
    expect([file, to].map((each) => readFileSync(each).includes('deleted'))).toEqual([true, false]);
    using copy = new DatabaseSync(to);
    expect(copy.prepare('PRAGMA integrity_check').all()).toEqual([{ integrity_check: 'ok' }]);
    expect(copy.prepare('SELECT * FROM rows').all()).toEqual(
      source.prepare('SELECT * FROM rows').all(),
    );
  },
);

it.each([
  [false, 'last'],
  [true, 'logged'],
])('a log is applied up to its last whole commit; torn: %s', async (isTorn, last) => {
  const [file, to] = [join(root.path, last), join(root.path, `${last}-copy`)];
  using source = new DatabaseSync(file);
  source.exec(`PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL; CREATE TABLE rows (text, padding);
    INSERT INTO rows VALUES ('deleted', zeroblob(200000)), ('stored', 0); PRAGMA wal_checkpoint(RESTART);
    INSERT INTO rows VALUES ('logged', zeroblob(20000)); UPDATE rows SET padding = 1 WHERE text = 'stored';
    PRAGMA secure_delete = OFF; DELETE FROM rows WHERE text = 'deleted';
    INSERT INTO rows VALUES ('last', '${'x'.repeat(9_000)}torn')`);
  const log = readFileSync(`${file}-wal`);
  if (isTorn)
    await writeFile(`${file}-wal`, log.fill(0, log.indexOf('torn'), log.indexOf('torn') + 1));
  await using opened = await open(file);
  await writeFile(to, livePagesOf(opened, await readLoggedPages(file)));
  expect(readFileSync(to).includes('deleted')).toBe(false);
  using copy = new DatabaseSync(to);
  expect(copy.prepare('PRAGMA integrity_check').all()).toEqual([{ integrity_check: 'ok' }]);
  expect(
    copy
      .prepare('SELECT text FROM rows')
      .all()
      .map(({ text }) => text),
  ).toEqual([...new Set(['stored', 'logged', last])]);
});
