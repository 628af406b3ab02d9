/** Groups create a cluster, invite others, and rejoin it. The first group runs the nats-server. */

import { once } from 'node:events';
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { NODE_FEATURES } from '../../../features/index.ts';
import { realRandom } from '../../../host/index.ts';
import {
  type JoinedCluster,
  joinOrCreateCluster,
  memberEntryOf,
} from '../../../runtime/cluster/join-cluster.ts';
import { makeDataDir } from '../../../runtime/data-directory/create-directory.ts';
import { keySeedOf } from '../../../runtime/data-directory/node-key-file.ts';
import { joinGuardReader } from '../../../runtime/index.ts';
import { HaltFolder, signOrder } from '../../../sandbox/index.ts';
import { nodeKeyOf } from '../../../transport/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { recordingLog } from '../../support/systems.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-way-'));
const open = new Map<string, JoinedCluster>();
const close = async (name: string): Promise<void> => {
  await open.get(name)?.close();
  open.delete(name);
};
afterEach(async () => {
  for (const name of [...open.keys()].reverse()) await close(name);
  rmSync(folder, { recursive: true, force: true });
});

const at = (name: string, file = ''): string => join(folder, name, file);
async function start(name: string, options: { cluster?: string; join?: string } = {}) {
  const keySeed = valueIn(keySeedOf(at(name), realRandom));
  const nodes = [memberEntryOf(keySeed, name)];
  const { log } = recordingLog();
  const joined = await joinOrCreateCluster({
    readGuard: joinGuardReader(NODE_FEATURES),
    ...options,
    dataDir: at(name),
    keySeed,
    nodes,
    log,
  });
  if (joined.ok) open.set(name, joined.value);
  return joined;
}
const membersOf = (name: string): readonly string[] =>
  readFileSync(at(name, 'members'), 'utf8')
    .split('\n')
    .filter((line) => /^(node|group) /.test(line))
    .map((line) => line.split(' ')[1] ?? '');
const keyOf = (name: string): string => memberEntryOf(valueIn(keySeedOf(at(name), realRandom))).key;

withNats.it(
  'any member can invite a group, and members rejoin after a restart without options',
  async () => {
    const one = valueIn(await start('one', { cluster: 'shop' }));
    const invited = (by: string, name: string): string =>
      valueIn((open.get(by) as JoinedCluster).members.invite(name, one.access.url));
    const invitation = invited('one', 'two');
    const two = valueIn(await start('two', { join: invitation }));
    expect(two).toMatchObject({ cluster: 'shop', server: undefined, access: one.access });
    valueIn(await start('three', { join: invited('two', 'three') }));
    const all = ['one', 'three', 'two'];
    for (const name of all)
      await until(`${name} lists all members`, () =>
        all.every((each) => membersOf(name).includes(keyOf(each))),
      );
    const secretOf = (name: string): string =>
      (JSON.parse(readFileSync(at(name, 'cluster.json'), 'utf8')) as { secret: string }).secret;
    expect(new Set(all.map(secretOf)).size).toBe(1);
    // The invitation is sent out of band, and must not contain the cluster secret.
    expect(Buffer.from(invitation.slice(17), 'base64url').toString()).not.toContain(
      secretOf('one'),
    );

    expect(codeIn(await start('thief', { join: invitation }))).toBe('INVITATION_REFUSED');
    for (const file of ['cluster.json', 'members', 'member-keys'])
      expect(existsSync(at('thief', file)), file).toBe(false);

    for (const name of ['three', 'two', 'one']) await close(name);
    for (const name of ['one', 'two', 'three']) {
      const again = valueIn(await start(name));
      expect(again).toMatchObject({ cluster: 'shop', access: one.access });
    }
    await close('two');
    for (const file of ['cluster.json', 'member-keys']) {
      const before = readFileSync(at('two', file));
      rmSync(at('two', file));
      expect(codeIn(await start('two'))).toBe('FILE_UNREADABLE');
      writeFileSync(at('two', file), before);
    }
    writeFileSync(at('two', 'cluster.json'), '{}');
    expect(codeIn(await start('two'))).toBe('FILE_UNREADABLE');
  },
);

withNats.it(
  'an evicted member can rejoin with a new invitation, but not with its own halt orders',
  async () => {
    const one = valueIn(await start('one', { cluster: 'shop' }));
    const invited = (): string => valueIn(one.members.invite('two', one.access.url));
    const invitation = invited();
    valueIn(await start('two', { join: invitation }));
    await close('two');
    valueIn(await start('two', { join: invitation }));
    const list = at('one', 'member-keys');
    const withoutMember = readFileSync(list, 'utf8').replace(/^group .*\n/m, '');
    writeFileSync(list, withoutMember);
    await until('the member is evicted', () => !membersOf('one').includes(keyOf('two')));
    await close('two');
    const key = nodeKeyOf(valueIn(keySeedOf(at('two'), realRandom)));
    const fields = { id: 'h-0123456789abcdef', scope: { kind: 'all' }, reach: 'cluster' } as const;
    const order = signOrder({ ...fields, reason: 'mine', by: 'two', atMs: 1 }, key);
    valueIn(new HaltFolder(at('two')).keep({ id: fields.id, order, release: null }));
    expect(await start('two', { join: invited() })).toMatchObject({
      error: { code: 'INVITATION_REFUSED', message: expect.stringContaining(fields.id) },
    });
    rmSync(at('two', 'halts'), { recursive: true });
    valueIn(await start('two', { join: invited() }));
    await until('the member has rejoined', () => membersOf('one').includes(keyOf('two')));
  },
);

withNats.it(
  'a cluster restarts on the same NATS port, or fails if that port is taken',
  NIGHTLY,
  async () => {
    const one = valueIn(await start('one', { cluster: 'shop' }));
    const port = Number(new URL(one.access.url).port);
    const invitation = valueIn(one.members.invite('two', one.access.url));
    valueIn(await start('two', { join: invitation }));
    await close('two');
    await close('one');
    const other = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
    await once(other, 'listening');
    const starting = start('one');
    expect(codeIn(await starting)).toBe('NATS_FAILED');
    other.close();
    await once(other, 'close');
    expect(valueIn(await start('one')).access).toEqual(one.access);
  },
);

it('other users cannot write to a data directory', () => {
  const mode = (path: string): number => statSync(path).mode & 0o7777;
  for (const before of [0o777, 0o775]) {
    const path = mkdtempSync(join(tmpdir(), 'skein-mode-'));
    chmodSync(path, before);
    makeDataDir(path);
    expect(mode(path)).toBe(0o755);
    chmodSync(path, 0o1777);
    expect(() => makeDataDir(path)).toThrow('other users can write to this directory');
    expect(mode(path)).toBe(0o1777);
    rmSync(path, { recursive: true });
  }
});
