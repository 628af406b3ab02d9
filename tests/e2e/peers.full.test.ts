/** Two clusters are federated through the CLI, and a forwarded run survives a restart of both. */
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { napping, startPeerGroups } from '../support/peer-groups.ts';
import { dataDir, skein } from '../support/skein-command.ts';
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
