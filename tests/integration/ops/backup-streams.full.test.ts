/** `skein backup` and `skein restore` on streams that the test writes itself, on real nats-servers. */
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { gossipSubject } from '../../../cluster/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { realTimers, S3Client } from '../../../host/index.ts';
import { openJetStreamState, readLoss } from '../../../store/index.ts';
import { dialNats } from '../../../transport/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { openTestLog } from '../../support/jetstream.ts';
import { startTestNats } from '../../support/nats.ts';
import { startNatsCluster } from '../../support/nats-cluster.ts';
import { hasSeaweed, seaweedIn } from '../../support/seaweed.ts';
import { dataDir } from '../../support/skein-command.ts';
import { recordingLog } from '../../support/systems.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { isNatsUnsafe, withNats } from '../../support/with-nats.ts';

const root = dataDir();
afterAll(() => root.remove());
const at = (...names: string[]): string => join(root.path, ...names);
const skein = (...args: string[]) => skeinInProcess(args, at('no-directory'));
const { log } = recordingLog();
const SUCCEEDED = { code: 0 };

async function connect(url: string) {
  const nats = valueIn(await dialNats({ url, name: 'test', log }));
  return {
    nats,
    jsm: await jetstreamManager(nats.connection),
    bucket: async (name: string, cluster = 'shop') =>
      valueIn(await openJetStreamState({ nats, cluster, name, timers: realTimers, log })),
    logs: (name: string) => openTestLog(nats, name, 'shop'),
  };
}

async function emptyNats() {
  const server = await startTestNats();
  const client = await connect(server.url);
  return {
    ...client,
    url: server.url,
    [Symbol.asyncDispose]: () => client.nats.close().then(server.close),
  };
}

withNats.it(
  'a backup fits together although writers compact and overwrite meanwhile',
  async () => {
    await using source = await emptyNats();
    const [logs, data, values] = await Promise.all([
      source.logs('LOG'),
      source.logs('DATA'),
      source.bucket('VALUES'),
    ]);
    // Copying these takes long enough for the writers to replace everything else several times.
    for (let at = 0; at < 20; at++)
      valueIn(await data.append(`idle.${at}`, Buffer.alloc(500_000), 0));
    const acknowledged = [0, 0, 0, 0];
    let isWriting = true;
    /** Each step stores an object and a key, refers to them in the log, and deletes those of the step before. */
    const write = async (writer: number): Promise<void> => {
      for (let [step, last, object] = [1, 0, 0]; isWriting; step++) {
        const next = valueIn(await data.append(`${writer}.${step}`, Buffer.from(`${step}`), 0));
        valueIn(await values.put(`busy.${writer}`, step));
        valueIn(await values.put(`passing.${writer}.${step}`, step));
        last = valueIn(await logs.append(`${writer}`, Buffer.from(`${step}`), last));
        acknowledged[writer] = step;
        valueIn(await logs.trim(`${writer}`, last));
        if (object > 0) valueIn(await data.remove('', object));
        valueIn(await values.delete(`passing.${writer}.${step - 1}`));
        object = next;
      }
    };
    const writing = Promise.all(acknowledged.map((_, writer) => write(writer)));
    await until('the writers are busy', () => acknowledged.every((step) => step > 10));
    const before = [...acknowledged];
    const backedUp = await skein('backup', at('busy'), '--nats', source.url, '--cluster', 'shop');
    isWriting = false;
    await writing;
    expect(backedUp).toMatchObject(SUCCEEDED);
    expect(acknowledged.every((step, writer) => step > (before[writer] as number))).toBe(true);

    await using target = await emptyNats();
    expect(await skein('restore', at('busy'), '--nats', target.url)).toMatchObject(SUCCEEDED);
    const restored = {
      logs: await target.logs('LOG'),
      data: await target.logs('DATA'),
      values: await target.bucket('VALUES'),
    };
    for (const [writer, floor] of before.entries()) {
      const step = Number(Buffer.from(valueIn(await restored.logs.last(`${writer}`))?.bytes ?? []));
      expect(step).toBeGreaterThanOrEqual(floor);
      expect(valueIn(await restored.data.last(`${writer}.${step}`))).toBeDefined();
      expect(valueIn(await restored.values.get(`busy.${writer}`))?.value).toBeGreaterThanOrEqual(
        step,
      );
      // No deleted key comes back, and none that existed is missing. This bucket's listing
      // includes delete markers, so its readers get each key.
      const listed = valueIn(await restored.values.keys(`passing.${writer}.`));
      const passing = await Promise.all(listed.map((key) => restored.values.get(key)));
      expect([1, 2]).toContain(passing.filter((entry) => valueIn(entry) !== undefined).length);
    }
  },
  120_000,
);

withNats.describe('a backup of quiet streams', () => {
  const backup = at('quiet');
  let source: Awaited<ReturnType<typeof emptyNats>>;
  let expected: unknown;
  const contentsOf = async (client: Awaited<ReturnType<typeof connect>>) => {
    // The configuration is read first, because opening a store would repair it.
    const streams = ['SKEIN_shop_LOG', 'KV_SKEIN_shop_ADDED-LATER'];
    const infos = await Promise.all(streams.map((name) => client.jsm.streams.info(name)));
    const [logs, added] = [await client.logs('LOG'), await client.bucket('ADDED-LATER')];
    return {
      streams: infos.map(({ config, state }) => [
        { ...config, num_replicas: 0 },
        state.last_seq,
        state.messages,
      ]),
      records: [valueIn(await logs.last('idle')), valueIn(await logs.next('busy', 0))],
      entries: [valueIn(await added.get('kept')), valueIn(await added.get('deleted'))],
    };
  };
  const flags = (): string[] => ['--nats', source.url, '--cluster', 'shop'];

  beforeAll(async () => {
    source = await emptyNats();
    const [logs, added] = [await source.logs('LOG'), await source.bucket('ADDED-LATER')];
    // Counting up to this sequence would take a day.
    await source.jsm.streams.purge('SKEIN_shop_LOG', { seq: 5_000_000_000 });
    valueIn(await logs.append('idle', Buffer.from('first'), 0));
    for (let at = 0; at < 45_000; at++) source.nats.connection.publish('skein.shop.logs.LOG.busy');
    const last = await source.jsm
      .jetstream()
      .publish('skein.shop.logs.LOG.busy', 'last', { timeout: 60_000 });
    valueIn(await logs.trim('busy', last.seq));
    for (const value of [1, 2, 3]) valueIn(await added.put('kept', value));
    valueIn(await added.put('deleted', 1));
    valueIn(await added.delete('deleted'));
    valueIn(await (await source.bucket('VALUES', 'shop_eu')).put('foreign', 1));
    expected = await contentsOf(source);
    expect(await skein('backup', backup, ...flags())).toMatchObject(SUCCEEDED);
  }, 120_000);
  afterAll(() => source[Symbol.asyncDispose]());

  it.skipIf(isNatsUnsafe())(
    'has every stream of its cluster and of no other, and restores them with their sequences on three servers',
    async () => {
      const servers = await startNatsCluster();
      onTestFinished(servers.close);
      await servers.ready();
      const url = servers.urls.join(',');
      const restored = await skein('restore', backup, '--nats', url, '--json');
      expect(JSON.parse(restored.stdout).streams).toEqual([
        { name: 'SKEIN_shop_LOG', messages: 2 },
        { name: 'KV_SKEIN_shop_ADDED-LATER', messages: 2 },
      ]);
      const client = await connect(url);
      onTestFinished(client.nats.close);
      for (const server of [0, 1, 2]) await servers.kill(server);
      for (const server of [0, 1]) await servers.restart(server);
      await servers.rejoin(2);
      await servers.ready();
      for (const { name } of JSON.parse(restored.stdout).streams) await servers.leaderOf(name);
      await servers.leaderOf('KV_SKEIN_shop_MEMBERS');
      expect((await client.jsm.streams.info('SKEIN_shop_LOG')).config.num_replicas).toBe(3);
      expect(await contentsOf(client)).toEqual(expected);
      expect(await readLoss(client.nats, 'shop')).toBeUndefined();
    },
    180_000,
  );

  it('replaces existing streams only when told to, and never with a damaged backup', async () => {
    await using target = await emptyNats();
    const existing = await target.bucket('VALUES');
    const neighbour = await target.bucket('VALUES', 'shop_eu');
    for (const bucket of [existing, neighbour]) valueIn(await bucket.put('key', 'live'));
    const restore = (from: string, ...more: string[]) =>
      skein('restore', from, '--nats', target.url, ...more);
    expect((await restore(backup)).stderr).toMatch(/RESTORE_FAILED.*KV_SKEIN_shop_VALUES/);

    const damaged = at('damaged');
    cpSync(backup, damaged, { recursive: true });
    const [part, manifest] = [
      join(damaged, 'streams/SKEIN_shop_LOG/0'),
      join(damaged, 'backup.json'),
    ];
    const text = readFileSync(manifest, 'utf8');
    const escaping = '"files":[{"path":"../outside","mode":384,"bytes":0,"sha256":""}]';
    for (const [damage, reason] of [
      [() => writeFileSync(part, 'other'), 'does not match its checksum'],
      [() => rmSync(part), 'SKEIN_shop_LOG/0 is missing'],
      [() => writeFileSync(manifest, text.replace('"files":[]', escaping)), 'is damaged'],
      [() => writeFileSync(manifest, text.replace('"format":1', '"format":3')), 'a newer release'],
      [() => rmSync(manifest), 'incomplete or not a backup'],
    ] as const) {
      damage();
      const refused = await restore(damaged, '--replace');
      expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining(reason) });
    }
    const tooMany = await restore(backup, '--replace', '--replicas', '3');
    expect(tooMany.stderr).toContain('cannot hold 3 copies');
    const node = target.nats.connection.subscribe(gossipSubject('shop', 'all'));
    await target.nats.connection.flush();
    const live = await restore(backup, '--replace').finally(() => node.drain());
    expect(live.stderr).toContain('its nodes are running');
    expect(valueIn(await existing.get('key'))?.value).toBe('live');

    // A restore that fails its verification leaves the streams marked as unusable.
    cpSync(backup, damaged, { recursive: true });
    writeFileSync(manifest, text.replace('"messages":2', '"messages":3'));
    expect((await restore(damaged, '--replace')).stderr).toContain('has 2 messages instead of 3');
    expect(await readLoss(target.nats, 'shop')).toContain('has not finished');
    const accepted = await skein('accept-loss', '--nats', target.url, '--cluster', 'shop', '--yes');
    expect(accepted).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/cannot be accepted/),
    });

    expect(await restore(backup, '--replace')).toMatchObject(SUCCEEDED);
    expect(await contentsOf(target)).toEqual(expected);
    expect(valueIn(await neighbour.get('key'))?.value).toBe('live');
  }, 120_000);

  it('refuses wrong arguments, and leaves no backup behind', async () => {
    const refusals = [
      [['backup', backup, ...flags()], 'already exists'],
      [['backup', at('none'), '--nats', source.url], 'no stream of the cluster default'],
      [['backup', at('none')], 'which does not exist'],
      [['backup', 's3://bucket/prefix'], 's3.REGION.amazonaws.com/bucket/prefix'],
      [['backup', root.path, ...flags()], 'is not a complete backup'],
      [['backup', at('none'), '--with-blobs', ...flags()], '--store'],
      [['restore', backup], '--nats'],
      [['restore', backup, '--nats', source.url, '--into', at('none')], 'has no files'],
    ] as const;
    for (const [args, words] of refusals) expect((await skein(...args)).stderr).toContain(words);
    expect(existsSync(at('none'))).toBe(false);
    expect((await skein('restore', backup, '--check')).stdout).toContain('The backup is intact');
  });

  it.skipIf(!hasSeaweed)(
    'goes to S3 and comes back, together with a data directory',
    NIGHTLY,
    async () => {
      for (const name of ['s3', 'data', 'data/workspaces']) mkdirSync(at(name));
      const files = {
        'workspaces/a b?#%.txt': Buffer.alloc(9_000_000, 'large'),
        empty: Buffer.of(),
      };
      for (const [name, bytes] of Object.entries(files)) writeFileSync(at('data', name), bytes);
      const s3 = await seaweedIn(at('s3'));
      onTestFinished(s3.stop);
      await s3.start();
      const address = `${s3.address}/backups/2027-01-31T12:00`;
      const backUp = (to: string) => skeinInProcess(['backup', to, ...flags()], at('data'));
      const denied = await backUp(address.replace('hunter2', 'hunter3'));
      expect(denied.stderr).toMatch(/BACKUP_FAILED.*HTTP 403/);
      const written = await Promise.all([1, 2, 3].map(() => backUp(address)));
      expect(written.map(({ code }) => code === 0).toSorted()).toEqual([false, false, true]);
      expect(JSON.stringify([denied, written])).not.toContain('hunter');
      expect((await backUp(address)).stderr).toContain('already exists');

      await using target = await emptyNats();
      vi.stubEnv('AWS_ACCESS_KEY_ID', 'ada');
      vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'hunter2');
      const withoutKey = address.replace('ada:hunter2@', '');
      const restored = await skein(
        'restore',
        withoutKey,
        '--nats',
        target.url,
        '--into',
        at('back'),
      );
      expect(restored).toMatchObject(SUCCEEDED);
      expect(await contentsOf(target)).toEqual(expected);
      for (const [name, bytes] of Object.entries(files))
        expect(readFileSync(at('back', name)).equals(bytes)).toBe(true);

      const [client, signal] = [new S3Client(s3.address), AbortSignal.timeout(60_000)];
      const logs = (await client.list('backups', signal)).filter((name) => name.includes('_LOG/'));
      expect(logs).toHaveLength(1);
      await client.remove(logs[0], signal);
      expect((await skein('restore', address, '--check')).stderr).toContain('is missing');
    },
    240_000,
  );
});
