/** Two clusters are federated through the CLI, and a forwarded run survives a restart of both. */
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { napping, startPeerGroups } from '../support/peer-groups.ts';
import { freePort } from '../support/ports.ts';
import { dataDir, skein, startSkeinUp } from '../support/skein-command.ts';
import { NIGHTLY } from '../support/tiers.ts';
import { withNats } from '../support/with-nats.ts';

const folder = dataDir();
afterAll(() => folder.remove());

it('keeps the key and the comments in peers.yaml, and writes no invalid entry', async () => {
  const data = join(folder.path, 'alone');
  const file = join(data, 'peers.yaml');
  const { stdout: key } = await skein(['peers', 'init', 'alone'], data);
  appendFileSync(file, '# ask Ada\n');
  expect((await skein(['peers', 'init', 'alone', '--offer', 'hello'], data)).stdout).toBe(key);
  const before = readFileSync(file, 'utf8');
  expect(before).toMatch(/- hello[\s\S]*# ask Ada/);
  const own = await skein(['peers', 'add', 'mill', key.trim()], data);
  expect([own.code, own.stderr]).toEqual([2, expect.stringContaining('this cluster itself')]);
  expect(readFileSync(file, 'utf8')).toBe(before);
});

it('adds a running peer from its URL, and lets no card replace its key', NIGHTLY, async () => {
  const [home, mill] = ['by-card', 'with-card'].map((name) => join(folder.path, name));
  const url = `http://127.0.0.1:${await freePort()}`;
  const homeKey = (await skein(['peers', 'init', 'home'], home)).stdout.trim();
  const key = (await skein(['peers', 'init', 'mill', '--offer', 'hello'], mill)).stdout.trim();
  const add = (name: string) => skein(['peers', 'add', name, '--url', url], home);
  expect(await add('mill')).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/connection\s+refused/),
  });
  const { up, ended } = await startSkeinUp(mill, [
    '--threads',
    '1',
    '--http-port',
    new URL(url).port,
  ]);
  onTestFinished(async () => void (up.kill('SIGINT') && (await ended)));
  const added = await add('mill');
  expect(added.stdout).toMatch(new RegExp(`key +${key}\n +offers +hello`));
  expect(added.stderr).toContain('without TLS');
  expect(added.stderr).toContain(homeKey);
  expect((await add('again')).stderr).toMatch(/already\s+the\s+peer\s+mill/);
  await skein(['peers', 'add', 'home', homeKey], mill);
  const run = await skein(['run', 'mill:hello', '--input', '{"name":"Ada"}'], home);
  expect(run.stdout).toContain('Hello, Ada!');

  const otherKey = (await skein(['peers', 'init', 'x'], join(folder.path, 'x'))).stdout.trim();
  await skein(['peers', 'add', 'mill', otherKey], home);
  expect(await add('mill')).toMatchObject({ code: 2, stderr: expect.stringContaining(otherKey) });
  expect(readFileSync(join(home, 'peers.yaml'), 'utf8')).not.toContain(key);
});

withNats.it(
  'delivers each event to a client once while both groups are killed in turn',
  { ...NIGHTLY, timeout: 300_000 },
  async () => {
    const { home, mill, run } = await startPeerGroups(folder.path);
    const [seen] = JSON.parse(await home.said('peers', '--json')).peers;
    expect(seen).toMatchObject({ name: 'mill', offers: ['hello', 'json_transform', 'sleep'] });
    const forwarded = Promise.withResolvers<void>();
    const followed = run('one', napping(1, { napMs: 4_000, peer: 'mill' }), ({ type }) => {
      if (type === 'peer.event') forwarded.resolve();
    });
    await forwarded.promise;
    await mill.restart();
    await home.restart();
    const ended = { greeting: 'Hello, Hello, caller 1!!' };
    expect(await followed).toMatchObject({ ended, isInOrder: true });
    expect(JSON.parse(await mill.said('runs', '--json'))).toHaveLength(1);
    await Promise.all([home.close(), mill.close()]);
  },
);
