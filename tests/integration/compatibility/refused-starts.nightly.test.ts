/** A start that is refused leaves the data to the previous release. */
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished } from 'vitest';
import { DATA_FORMAT, valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { markedFormat, writeMarker } from '../../../runtime/data-directory/index.ts';
import { openSqliteJournal } from '../../../store/index.ts';
import { digestsOf, KEEP_DAYS, unpack } from '../../support/data-fixtures.ts';
import { skein, startSkeinUp } from '../../support/skein-command.ts';
import { withNats } from '../../support/with-nats.ts';
import { workflowFiles, workflowNode } from '../../support/workflows.ts';

async function formatsIn(dataDir: string, stream: string) {
  const journal = valueIn(
    await openSqliteJournal({ ...realPorts, file: join(dataDir, 'journal.db') }),
  );
  const events = valueIn(await journal.read(stream).finally(journal.close));
  return [...new Set(events.map(({ format }) => format))];
}

function vacuumModeOf(file: string) {
  using database = new DatabaseSync(file);
  return database.prepare('PRAGMA auto_vacuum').get()?.auto_vacuum;
}

it.for([3, 4])('format %i stays until a start succeeds', { timeout: 120_000 }, async (format) => {
  const { folder: dataDir, write, remove } = workflowFiles();
  onTestFinished(remove);
  writeMarker(dataDir, { format });
  write('policy.cedar', 'permit (principal, action, resource);');
  const taken = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void taken.close());
  await once(taken, 'listening');
  const { port } = taken.address();

  for (const [code, options] of [
    ['PORT_UNAVAILABLE', { control: true, http: { port } }],
    ['PORT_UNAVAILABLE', { metrics: { host: '127.0.0.1', port } }],
    [expect.stringMatching(/^SKILL_/), { skillFolders: [write('broken.ts', 'export default (')] }],
  ]) {
    await expect(workflowNode({ dataDir, ...options })).rejects.toMatchObject({ code });
    expect(markedFormat(dataDir)).toBe(format);
  }
  expect(await formatsIn(dataDir, 'audit')).toEqual([format]);
  for (const name of ['journal.db', 'kv.db']) expect(vacuumModeOf(join(dataDir, name))).toBe(0);

  const node = await workflowNode({ dataDir });
  const { runId } = await node.execute({
    target: { kind: 'skill', skill: 'hello' },
    input: { name: 'Ada' },
  });
  await node.close();
  expect(markedFormat(dataDir)).toBe(DATA_FORMAT);
  expect(vacuumModeOf(join(dataDir, 'journal.db'))).toBe(2);
  expect(await formatsIn(dataDir, `run/${runId}`)).toEqual([DATA_FORMAT]);
});

const SLOW = { timeout: 180_000 };
const FLAGS = ['--threads=1', `--keep-runs=${KEEP_DAYS}d`, `--keep-failed-runs=${KEEP_DAYS}d`];

withNats.describe.each(['node', 'group'] as const)('a %s', (kind) => {
  it.for([1, 2])('of format %i is converted back, and migrates later', SLOW, async (format) => {
    const { dataDir, folder } = unpack(format, kind);
    const stored = () =>
      Object.entries(digestsOf(dataDir)).filter(([name]) =>
        /\.db$|skills\/|nats\/|format|last-start|partial/.test(name),
      );
    const before = stored();
    const broken = join(folder, 'broken.ts');
    fs.writeFileSync(broken, 'export default (');
    expect((await skein(['up', ...FLAGS, '--skills', broken], dataDir)).stderr).toContain('SKILL_');
    expect(stored()).toEqual(before);

    const { up, ended } = await startSkeinUp(dataDir, FLAGS);
    up.kill('SIGINT');
    await ended;
    expect(markedFormat(dataDir)).toBe(DATA_FORMAT);
    expect(fs.readdirSync(dataDir).join()).not.toContain('partial');
  });

  it('keeps its format if the control socket cannot be opened', SLOW, async () => {
    const { dataDir } = unpack(4, kind);
    fs.mkdirSync(join(dataDir, 'control.sock'));
    expect((await skein(['up', ...FLAGS], dataDir)).stderr).toContain('FILE_UNWRITABLE');
    expect(markedFormat(dataDir)).toBe(4);
  });
});

it.for([
  [3, 'state.db'],
  [4, 'actors.db'],
] as const)('format %i stays if %s is damaged', SLOW, async ([format, name]) => {
  const { dataDir } = unpack(format, 'node');
  fs.writeFileSync(join(dataDir, name), Buffer.alloc(8_192, 'damage'));
  await expect(workflowNode({ dataDir })).rejects.toMatchObject({ code: 'JOURNAL_CORRUPT' });
  expect(markedFormat(dataDir)).toBe(format);
});
