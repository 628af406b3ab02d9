/** Encrypted backups of running nodes, which are stored without a local copy. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { ControlClient } from '../../api/control/client.ts';
import { valueIn } from '../../contracts/index.ts';
import { startNode } from '../../entry/index.ts';
import { readLastBackup } from '../../store/index.ts';
import { skeinInProcess } from '../support/in-process-command.ts';
import { startTestNats } from '../support/nats.ts';
import { startS3Mock } from '../support/s3-mock.ts';
import { metricAt } from '../support/scrape.ts';
import { hasSeaweed, seaweedIn } from '../support/seaweed.ts';
import { dataDir, skein, startSkeinUp } from '../support/skein-command.ts';
import { withNats } from '../support/with-nats.ts';

const root = dataDir();
afterAll(root.remove);
const at = (...names: string[]): string => join(root.path, ...names);
function keyFlag(name: string, bytes = 32): string[] {
  fs.writeFileSync(at(name), `${randomBytes(bytes).toString('base64')}\n`);
  return ['--encryption-key-file', at(name)];
}
const KEY = keyFlag('key');
const OK = { code: 0 };
const TEST_MS = 180_000;
const PLAN = { plan: 'p', steps: [{ id: 'h', skill: 'hello', input: { name: 'x' } }] };

async function backUpAndRestore(name: string, flags: readonly string[]): Promise<void> {
  const [data, restored] = [at(name), at(`${name}-restored`)];
  const first = await startSkeinUp(data, ['--threads', '1', ...flags]);
  const early = await skein(['run', 'hello', '--input', '{"name":"Lovelace"}', '--json'], data);
  const [run = ''] = /run-\w+/.exec(early.stdout) ?? [];
  fs.writeFileSync(at('p.json'), JSON.stringify(PLAN));
  let during: unknown;
  const s3 = await startS3Mock(async ({ method }) => {
    if (method !== 'PUT' || during) return;
    // This is more than SQLite leaves in its log without a checkpoint.
    fs.writeFileSync(
      at('input.json'),
      JSON.stringify({ pad: randomBytes(6_000_000).toString('base64') }),
    );
    during = await skein(['run', at('p.json'), '--input', `@${at('input.json')}`], data);
  });
  vi.stubEnv('TMPDIR', at('missing'));
  const backup = skein(['backup', s3.address, ...KEY, '--alert-after', '1ms'], data);
  vi.unstubAllEnvs();
  expect([await backup, during]).toMatchObject([OK, OK]);
  expect([...s3.objects].join()).not.toMatch(/Lovelace|SQLite format|journal\.db|SKEIN_/);
  await expect
    .poll(async () => (await skein(['alerts'], data)).stdout, { timeout: 60_000 })
    .toContain('the last backup is');
  first.up.kill('SIGINT');
  await first.ended;

  expect(await skein(['restore', s3.address, '--into', restored, ...KEY], data)).toMatchObject(OK);
  expect(readLastBackup(restored)).toEqual(readLastBackup(data) ?? 'a recorded backup');
  const second = await startSkeinUp(restored, ['--threads', '1']);
  expect((await skein(['runs', 'follow', run], restored)).stdout).toContain('Hello, Lovelace!');
  expect(await skein(['validate'], restored)).toMatchObject(OK);
  second.up.kill('SIGINT');
  await second.ended;
}

it('restores a busy node from S3', () => backUpAndRestore('one', []), TEST_MS);
withNats.it('restores a busy group from S3', { timeout: TEST_MS }, () =>
  backUpAndRestore('group', ['--nodes', '2']),
);

it('has the last writes of a node that crashed during another backup', {
  timeout: TEST_MS,
}, async () => {
  const data = at('crashed');
  const { up, ended } = await startSkeinUp(data, ['--threads', '1']);
  const freeze = (id: string) => new ControlClient(data).post('/v1/backups/freeze', { id });
  valueIn(await freeze('first'));
  expect(valueIn(await freeze('second'))).toEqual({ inodes: null });
  await skein(['run', 'hello', '--input', '{"name":"Ada"}'], data);
  up.kill('SIGKILL');
  await ended;
  vi.stubEnv('TMPDIR', at('missing'));
  const backup = skein(['backup', at('of-crashed'), ...KEY], data);
  vi.unstubAllEnvs();
  expect(await backup).toMatchObject(OK);
  // SQLite would have added this file in order to make a copy.
  expect(fs.existsSync(join(data, 'journal.db-shm'))).toBe(false);
  expect(
    await skein(['restore', at('of-crashed'), '--into', at('back'), ...KEY], data),
  ).toMatchObject(OK);
  expect((await skein(['runs'], at('back'))).stdout).toContain('hello');
});

it(
  'copies a database that keeps changing within its own directory',
  async () => {
    const data = at('changing');
    fs.mkdirSync(data);
    using database = new DatabaseSync(join(data, 'kv.db'));
    database.exec('CREATE TABLE rows (text)');
    const seen = new Set<string>();
    const s3 = await startS3Mock(async () => {
      database.exec('INSERT INTO rows VALUES (zeroblob(9000))');
      for (const name of fs.readdirSync(data)) seen.add(name);
    });
    expect(await skeinInProcess(['backup', s3.address, ...KEY], data)).toMatchObject(OK);
    expect([...seen]).toContainEqual(expect.stringMatching(/^backup-.*partial$/));
    expect(fs.readdirSync(data)).toEqual(['kv.db', 'last-backup.json']);
  },
  TEST_MS,
);

it.skipIf(!hasSeaweed)(
  'restores a running node from a real S3 server',
  async () => {
    const [data, restored] = [at('real'), at('real-restored')];
    fs.mkdirSync(at('s3'));
    const s3 = await seaweedIn(at('s3'));
    onTestFinished(s3.stop);
    await s3.start();
    const { up, ended } = await startSkeinUp(data, ['--threads', '1']);
    await skein(['run', 'hello', '--input', '{"name":"Ada"}'], data);
    const threeParts = randomBytes(20_000_000);
    fs.writeFileSync(join(data, 'large'), threeParts);
    const address = `${s3.address}/sealed`;
    const backup = await skein(['backup', address, ...KEY], data);
    up.kill('SIGINT');
    await ended;
    expect(backup).toMatchObject(OK);
    expect((await skein(['restore', address, '--check'], data)).stderr).toContain(
      'it is encrypted',
    );
    expect(await skein(['restore', address, '--into', restored, ...KEY], data)).toMatchObject(OK);
    expect(fs.readFileSync(join(restored, 'large')).equals(threeParts)).toBe(true);
    expect((await skein(['runs'], restored)).stdout).toContain('hello');
  },
  2 * TEST_MS,
);

it('refuses a wrong key and any damage before it restores anything', {
  timeout: TEST_MS,
}, async () => {
  fs.mkdirSync(at('files'));
  for (const name of ['a', 'b']) fs.writeFileSync(at('files', name), name);
  const command = (...args: string[]) => skeinInProcess(args, at('files'));
  expect(await command('backup', at('sealed'), ...KEY)).toMatchObject(OK);
  expect(await command('backup', at('plain'))).toMatchObject(OK);
  const [object, manifest] = [at('damaged/objects/0'), at('damaged/backup.json')];
  const intact = () => undefined;
  for (const [damage, key, reason] of [
    [intact, [], /BACKUP_UNUSABLE.*it is encrypted/],
    [intact, keyFlag('other'), /BACKUP_UNUSABLE.*another key/],
    [intact, keyFlag('short', 3), /ARGUMENT_INVALID.*at least 32/],
    [() => fs.truncateSync(object, 20), KEY, /objects.0 does not match/],
    [() => fs.cpSync(at('damaged/objects/1'), object), KEY, /objects.0 does not match/],
    [() => fs.truncateSync(manifest, 200), KEY, /backup.json is damaged/],
    [() => fs.cpSync(at('plain'), at('damaged'), { recursive: true }), KEY, /is not encrypted/],
  ] as const) {
    fs.cpSync(at('sealed'), at('damaged'), { recursive: true });
    damage();
    expect((await command('restore', at('damaged'), '--into', at('none'), ...key)).stderr).toMatch(
      reason,
    );
    expect(fs.existsSync(at('none'))).toBe(false);
  }
});

withNats.it(
  'a node reports the time of a backup that was taken elsewhere',
  async () => {
    const nats = await startTestNats();
    onTestFinished(nats.close);
    const options = { dataDir: at('member'), threads: 1, warmHosts: 0, metrics: { port: 0 } };
    const node = valueIn(await startNode({ ...options, cluster: { natsUrl: nats.url } }));
    onTestFinished(() => node.close());
    const { metricsUrl } = node;
    const metric = (name: string, labels = {}) => metricAt(metricsUrl, name, labels);
    expect(await metric('skein_last_backup_timestamp_seconds')).toBe(0);
    const { stdout } = await skein(
      ['backup', at('streams'), '--nats', nats.url, '--json', ...KEY],
      at('none'),
    );
    await expect
      .poll(() => metric('skein_last_backup_timestamp_seconds'), { timeout: 30_000 })
      .toBe(Math.floor(JSON.parse(stdout).atMs / 1_000));
    expect(await metric('skein_stream_limit_bytes', { stream: 'nodes' })).toBe(2 ** 30);
    expect(await node.alerts.list()).toEqual([]);
  },
  TEST_MS,
);
