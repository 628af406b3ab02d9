import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, expect, it } from 'vitest';
import { copyDatabase } from '../../../store/index.ts';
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
