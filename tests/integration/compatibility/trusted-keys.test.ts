/** Nodes that name each other's keys are members of one cluster and share its secret, over a real NATS. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ensureClusterJson, readClusterJson } from '../../../cluster/join/cluster-file.ts';
import { BUCKETS, valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/index.ts';
import { NODE_FEATURES } from '../../../features/index.ts';
import { realPorts } from '../../../host/index.ts';
import { joinOrCreateCluster, memberEntryOf } from '../../../runtime/cluster/join-cluster.ts';
import { joinGuardReader } from '../../../runtime/index.ts';
import { openJetStreamState, SealedValues } from '../../../store/index.ts';
import { MemberKeys, newSeed } from '../../../transport/index.ts';
import { dialTest } from '../../support/jetstream.ts';
import { startTestNats, type TestNats } from '../../support/nats.ts';
import { recordingLog } from '../../support/systems.ts';
import { withNats } from '../../support/with-nats.ts';

const root = mkdtempSync(join(tmpdir(), 'skein-trusted-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

withNats.describe('trustedKeys', () => {
  let nats: TestNats;
  beforeAll(async () => {
    nats = await startTestNats();
  });
  afterAll(() => nats.close());
  const { log } = recordingLog();

  function member(cluster: string) {
    const dataDir = mkdtempSync(join(root, 'node-'));
    const keySeed = newSeed(realPorts.random);
    const line = memberEntryOf(keySeed);
    const secret = () => valueIn(readClusterJson(dataDir))?.secret ?? '';
    return {
      key: line.key,
      dataDir,
      secret,
      admits: ({ key }: { key: string }) => new MemberKeys(join(dataDir, 'members')).has(key),
      enter: async (...trusted: { key: string }[]) => {
        const trustedKeys = trusted.map(({ key }) => key);
        const options = { dataDir, keySeed, cluster, natsUrl: nats.url, nodes: [line], log };
        const way = await joinOrCreateCluster({
          readGuard: joinGuardReader(NODE_FEATURES),
          ...options,
          trustedKeys,
        });
        if (way.ok) await way.value.close();
        return way;
      },
      /** Earlier releases let a second cluster form in the same buckets. */
      enterUnchecked: () => valueIn(ensureClusterJson(dataDir, cluster, realPorts.random)),
      store: async (key: string) => {
        const connection = await dialTest(nats.url);
        const { timers, random } = realPorts;
        const bytes = Buffer.from(secret(), 'base64url');
        const values = new SealedValues({ secret: bytes, random, onForeign: () => undefined });
        const bucket = { nats: connection, timers, log, cluster, name: BUCKETS.values, values };
        const state = valueIn(await openJetStreamState(bucket));
        valueIn(await state.put(key, 'stored'));
        await state.close();
        await connection.close();
      },
    };
  }

  it('gives one secret to nodes that start together, and refuses a node that only trusts them', async () => {
    const [a, b, stranger] = [member('together'), member('together'), member('together')];
    for (const entered of await Promise.all([a.enter(b), b.enter(a)])) valueIn(entered);
    expect(await stranger.enter(a, b)).toMatchObject({ error: { code: 'NOT_A_MEMBER' } });
    expect(b.secret()).toBe(a.secret());
    expect(stranger.secret()).not.toBe(a.secret());
    expect([a.admits(b), b.admits(a), a.admits(stranger)]).toEqual([true, true, false]);
  });

  it('admits neither transitively trusted nodes nor a key that was removed from the list', async () => {
    const [a, b, c] = [member('chain'), member('chain'), member('chain')];
    valueIn(await b.enter(a, c));
    valueIn(await a.enter(b));
    expect([a.admits(b), a.admits(c)]).toEqual([true, false]);
    valueIn(await a.enter(c));
    expect([a.admits(b), a.admits(c)]).toEqual([false, true]);
  });

  it('keeps the secret that has stored data, even if another is older', async () => {
    const [empty, used] = [member('used'), member('used')];
    valueIn(await empty.enter(used));
    used.enterUnchecked();
    await used.store('key');
    const secret = used.secret();
    valueIn(await used.enter(empty));
    valueIn(await empty.enter(used));
    expect([empty.secret(), used.secret()]).toEqual([secret, secret]);
  });

  it('refuses to join two clusters that both have stored data', async () => {
    const [a, b] = [member('both'), member('both')];
    valueIn(await a.enter(b));
    b.enterUnchecked();
    await Promise.all([a.store('of-a'), b.store('of-b')]);
    const secret = b.secret();
    expect(await b.enter(a)).toMatchObject({ error: { details: { argument: 'trustedKeys' } } });
    expect(b.secret()).toBe(secret);
  });

  it('rejects a malformed key, and a list that omits a member', async () => {
    const [a, b] = [member('wrong'), member('wrong')];
    expect(await a.enter({ key: 'ssh-rsa' })).toMatchObject({
      error: { code: 'ARGUMENT_INVALID', details: { found: 'ssh-rsa' } },
    });
    const list = join(a.dataDir, 'member-keys');
    writeFileSync(list, `node ${b.key} edge\n`);
    expect(await a.enter()).toMatchObject({ error: { message: expect.stringContaining(b.key) } });
    expect(readFileSync(list, 'utf8')).toContain(b.key);
  });
});

it('trustedKeys is refused together with an invitation', async () => {
  const cluster = { trustedKeys: [], join: 'skein-invitation-' };
  expect(await startNode({ dataDir: 'memory', cluster })).toMatchObject({
    error: { code: 'ARGUMENT_INVALID', details: { argument: 'trustedKeys' } },
  });
});
