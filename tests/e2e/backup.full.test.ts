/**
 * `skein backup` of a data directory in use. A waiting run resumes from the copy, and actors keep
 * their state, reminders and receipts, on other ports and without the original.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { processesWith } from '../support/processes.ts';
import {
  dataDir,
  finished as exitOf,
  skein,
  startSkein,
  startSkeinUp,
} from '../support/skein-command.ts';
import { NIGHTLY } from '../support/tiers.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const root = dataDir();
afterAll(() => root.remove());

const PLAN = `plan: waits
steps:
  - { id: go, skill: signal, input: { name: go, within: 30d } }
  - { id: greet, skill: hello, input: { name: you }, needs: [go] }
`;
const BASKET = join(import.meta.dirname, '../../examples/skills/basket');
const TEST_MS = 300_000;

async function backUpAndRestore(name: string, more: readonly string[]): Promise<void> {
  const [data, copy] = [join(root.path, name), join(root.path, `${name}-copy`)];
  const plan = join(root.path, 'plan.yaml');
  writeFileSync(plan, PLAN);
  const first = await startSkeinUp(data, more);
  const started = await skein(['run', plan, '--detach', '--json'], data);
  const [run] = /run-\w+/.exec(started.stdout) ?? [];
  if (run === undefined) throw new Error(started.stderr);
  await until('the run is waiting', async () => {
    const { stdout } = await skein(['runs', '--state', 'waiting'], data);
    return stdout.includes(run) && stdout.includes('waiting for signal go until');
  });

  const finished = await skein(['run', 'hello', '--input', '{"name":"early"}', '--json'], data);
  const [early = ''] = /run-\w+/.exec(finished.stdout) ?? [];
  expect((await skein(['skills', 'add', BASKET], data)).code).toBe(0);
  const add = async (dir: string, key: string, once: string) => {
    const message = ['basket', key, 'add', '{"item":"tea","count":2}', '--idempotency-key', once];
    return (await skein(['actors', 'ask', ...message, '--timeout', '60s'], dir)).stdout;
  };
  const show = async (dir: string) => {
    const { stdout } = await skein(['actors', 'show', 'basket', 'ada', '--json'], dir);
    const { state, reminders } = JSON.parse(stdout);
    return { state, reminders };
  };
  for (const key of ['ada', 'bob']) expect(await add(data, key, 'first')).toBe('2\n');
  const basket = await show(data);
  expect(basket).toMatchObject({ state: { items: { tea: 2 } }, reminders: [{ name: 'forget' }] });
  const busy = Array.from({ length: 3 }, () =>
    skein(['run', 'hello', '--input', '{"name":"a"}'], data),
  );
  const backup = join(root.path, `${name}-backup`);
  expect(await skein(['backup', backup], data)).toMatchObject({ code: 0 });
  const inside = await skein(['backup', join(data, 'copy')], data);
  expect(inside.stderr).toContain('the target is inside the data directory');
  const again = await skein(['backup', backup], data);
  expect(again.stderr).toContain('FILE_UNWRITABLE');
  await Promise.all(busy);
  first.up.kill('SIGINT');
  await first.ended;
  expect(processesWith(data)).toEqual([]);

  // A backup in a folder is itself a data directory, so both ways to restore are used.
  if (more.length === 0) renameSync(backup, copy);
  else expect(await skein(['restore', backup, '--into', copy], data)).toMatchObject({ code: 0 });
  const send = async () =>
    expect((await skein(['runs', 'signal', run, 'go', '1'], copy)).code).toBe(0);
  // A stopped single node stores the signal for its next start. A stopped group does not.
  const isSingleNode = more.length === 0;
  if (isSingleNode) await send();
  // Without their journals, the nodes of a group find the runs only in the copy of JetStream.
  for (const node of isSingleNode ? [] : readdirSync(join(copy, 'nodes'))) {
    const files = readdirSync(join(copy, 'nodes', node));
    expect(files.filter((file) => file.includes('partitions.db'))).toEqual([]);
    for (const file of globSync(join(copy, 'nodes', node, 'journal.db*'))) rmSync(file);
  }
  const second = await startSkeinUp(copy, []);
  if (!isSingleNode) await send();
  expect((await skein(['runs', 'follow', run], copy)).stdout).toContain('Hello, you!');
  expect((await skein(['runs', 'follow', early], copy)).stdout).toContain('Hello, early!');
  expect(await show(copy)).toEqual(basket);
  const listed = JSON.parse((await skein(['actors', 'ls', 'basket', '--json'], copy)).stdout);
  expect(listed.actors).toMatchObject([{ key: 'ada' }, { key: 'bob' }]);
  expect([await add(copy, 'bob', 'first'), await add(copy, 'bob', 'next')]).toEqual(['2\n', '4\n']);
  expect((await skein(['validate'], copy)).stdout).toContain('every partition of 1 actor type');
  second.up.kill('SIGINT');
  await second.ended;
  // A stopped data directory can be backed up too.
  const stopped = join(root.path, `${name}-stopped`);
  expect(await skein(['backup', stopped], copy)).toMatchObject({ code: 0 });
  expect(readdirSync(stopped)).toContain('node.key');
}

it('restores a node from a backup', () => backUpAndRestore('one', []), TEST_MS);
withNats.it(
  'restores a group from a backup',
  NIGHTLY,
  () => backUpAndRestore('group', ['--nodes', '2', '--threads', '1']),
  TEST_MS,
);

const WITH_OWN_MOUNTS = ['--map-root-user', '--mount'];

it.skipIf(spawnSync('unshare', [...WITH_OWN_MOUNTS, 'true']).status !== 0)(
  'backs up a node that cannot see the target, as under its systemd unit',
  async () => {
    const [data, target] = [join(root.path, 'confined'), join(root.path, 'private')];
    mkdirSync(target);
    const node = await startSkeinUp(data, ['--threads', '1']);
    const script = 'mount -t tmpfs none "$0" && "$@" backup "$0/b" && "$@" restore "$0/b" --check';
    const command = [process.execPath, join(import.meta.dirname, '../../bin/skein.js')];
    const args = [...WITH_OWN_MOUNTS, 'sh', '-c', `${script} && ls "$0/b"`, target, ...command];
    const ended = await exitOf(
      spawn('unshare', args, { env: { ...process.env, SKEIN_DATA_DIR: data } }),
    );
    node.up.kill('SIGINT');
    await node.ended;
    expect(ended).toMatchObject({ code: 0, stdout: expect.stringMatching(/intact.*journal\.db/s) });
    expect([readdirSync(target), globSync(join(data, 'backup-*'))]).toEqual([[], []]);
  },
  TEST_MS,
);

it(
  'leaves neither objects nor a copy of the keys behind when it is interrupted',
  async () => {
    const [data, temporary] = [join(root.path, 'interrupted'), join(root.path, 'temporary')];
    for (const folder of [data, temporary]) mkdirSync(folder);
    for (let at = 0; at < 100; at++) writeFileSync(join(data, `file-${at}`), 'secret');
    const objects = new Set<string>();
    let puts = 0;
    const s3 = createServer(({ method, url }, response) => {
      if (method === 'PUT' && ++puts === 2) child.kill('SIGTERM');
      if (method === 'PUT') objects.add(url);
      if (method === 'DELETE') objects.delete(url);
      response.writeHead(method === 'GET' ? 404 : 200).end('<Code>NoSuchKey</Code>');
    });
    await once(s3.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void s3.close());
    vi.stubEnv('TMPDIR', temporary);
    const address = `s3+http://key:secret@127.0.0.1:${s3.address().port}/bucket/prefix`;
    const child = startSkein(['backup', address], data);
    vi.unstubAllEnvs();
    expect((await exitOf(child)).stderr).toMatch(/BACKUP_FAILED.*interrupted/s);
    expect([[...objects], globSync(join(temporary, 'skein-backup-*'))]).toEqual([[], []]);
  },
  TEST_MS,
);
