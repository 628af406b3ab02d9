/** What is deleted from a node's databases leaves their files, and what stays is intact. */
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import {
  Compactor,
  Contents,
  memoryJournal,
  openSqliteJournal,
  openSqliteKeyValue,
  rewriteDatabases,
} from '../../../store/index.ts';

const SECRET = 'ada@example.com';
const pick = (seed, below) => hash('sha256', `${seed}`, 'buffer').readUInt16BE() % below;

function directory() {
  const folder = fs.mkdtempSync(join(tmpdir(), 'skein-deleted-'));
  const compactor = new Compactor(folder, () => setImmediate());
  onTestFinished(() => {
    compactor.close();
    fs.rmSync(folder, { recursive: true });
  });
  const file = join(folder, 'journal.db');
  const open = async (recentEvents?) =>
    valueIn(await openSqliteJournal({ file, ...realPorts, recentEvents }));
  const bytes = () =>
    Buffer.concat(fs.readdirSync(folder).map((name) => fs.readFileSync(join(folder, name))));
  return { folder, file, compactor, open, bytes };
}

it.each(['INCREMENTAL', 'NONE'])(
  'erases runs between audit records, and shrinks a file with auto_vacuum %s',
  async (mode) => {
    const { file, compactor, open, bytes } = directory();
    await (await open()).close();
    {
      using database = new DatabaseSync(file);
      database.exec(`PRAGMA auto_vacuum = ${mode}; VACUUM`);
    }
    let journal = await open();
    const append = (at) => {
      const padding = 'x'.repeat(pick(at, 900));
      if (at % 5 === 0) return journal.append('audit', [{ type: 't', body: padding }]);
      const run = Math.floor(at / 10) + pick(-at, 20);
      return journal.append(`run/${run}`, [{ type: 't', body: SECRET + padding + SECRET }]);
    };
    (await Promise.all(Array.from({ length: 4_000 }, (_, at) => append(at)))).map(valueIn);
    const [before, audit] = [bytes().length, await journal.read('audit')];
    valueIn(await journal.forget(Array.from({ length: 420 }, (_, run) => `run/${run}`)));
    await compactor.compact();
    expect(bytes().includes(SECRET)).toBe(false);
    expect(bytes().length).toBeLessThan(before / 2);
    await journal.close();
    journal = await open();
    expect(await journal.read('audit')).toEqual(audit);
    expect(valueIn(await journal.verify())).toBe(4_000);
    await journal.close();
  },
);

it('rewrites the file of an earlier release once, but does not repeat an attempt that was killed', async () => {
  const { folder, file, bytes } = directory();
  {
    using database = new DatabaseSync(file);
    database.exec(`PRAGMA synchronous = OFF; PRAGMA secure_delete = OFF; CREATE TABLE t (v);
      INSERT INTO t VALUES ('kept'), ('${SECRET.repeat(9_000)}'); DELETE FROM t WHERE v <> 'kept'`);
  }
  const said: string[] = [];
  const log = { warn: (_text, { reason }) => void said.push(reason) };
  const rewrite = () => rewriteDatabases(folder, log, async (text) => void said.push(text));
  fs.writeFileSync(`${file}-rewrite.partial`, '');
  await rewrite();
  expect(said.splice(0).join()).toContain('interrupted');
  expect(bytes().includes(SECRET)).toBe(true);
  fs.rmSync(`${file}-rewrite.partial`);
  await rewrite();
  await rewrite();
  expect(said).toHaveLength(1);
  expect([bytes().includes(SECRET), bytes().includes('kept')]).toEqual([false, true]);
  expect(bytes().length).toBeLessThan(20_000);
});

it('erases an expired key that nobody reads again', async () => {
  const { folder, compactor, bytes } = directory();
  const time = simulatedTime();
  const options = { file: join(folder, 'kv.db'), clock: time.clock, timers: realPorts.timers };
  const values = valueIn(await openSqliteKeyValue(options));
  await values.put('space', 'session', SECRET, { expiresInMs: 1_000 });
  await values.put('space', 'later', 1, { expiresInMs: 9_000 });
  await time.advance(2_000);
  valueIn(await values.deleteExpired());
  await compactor.compact();
  expect(bytes().includes(SECRET)).toBe(false);
  expect(valueIn(await values.list('space'))).toEqual([{ key: 'later', value: 1 }]);
  await values.close();
});

it.each([3, 5_000])(
  'a trimmed stream keeps its sequences across restarts, with %i events indexed in memory',
  async (recent) => {
    const { open } = directory();
    let journal = await open(recent);
    let [first, last] = [101, 100];
    for (let round = 0; round < 30; round++) {
      const upTo = first + pick(round, 8) - 2;
      first = Math.max(first, Math.min(upTo + 1, last));
      const events = Array.from({ length: 1 + pick(-round, 5) }, () => ({
        type: 't',
        body: ++last,
      }));
      const writes = [
        journal.trim('audit', upTo),
        journal.append('audit', events, { startAfter: 100 }),
        journal.append('run/r', events),
      ];
      (await Promise.all(writes)).map(valueIn);
      if (round % 7 === 6) {
        await journal.close();
        journal = await open(recent);
      }
      const found = valueIn(await journal.read('audit')).map(({ streamSequence, body }) => [
        streamSequence,
        body,
      ]);
      expect(found).toEqual(
        Array.from({ length: last - first + 1 }, (_, at) => [first + at, first + at]),
      );
      valueIn(await journal.verify());
    }
    await journal.close();
  },
);

it('a verification that a trim overtakes finds no damage', async () => {
  const journal = await directory().open();
  const events = Array(40).fill({ type: 't', body: 'x'.repeat(50_000) });
  valueIn(await journal.append('audit', events));
  const [, verified] = await Promise.all([journal.trim('audit', 35), journal.verify()]);
  expect(valueIn(verified)).toBe(40);
  await journal.close();
});

it('a new value goes with its run, unless another run has just stored it too', async () => {
  const time = simulatedTime();
  const contents = new Contents(memoryJournal(time), time.clock);
  const store = (letter, run) => contents.store(letter.repeat(5_000), run).stored.hash;
  store('b', 'other');
  const hashes = [store('a', 'deleted'), store('b', 'deleted')];
  contents.release(['deleted']);
  expect(valueIn(await contents.forget(hashes))).toEqual([hashes[0]]);
});
