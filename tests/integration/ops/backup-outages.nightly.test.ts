/** A backup and a restore of streams with gaps, while NATS restarts or elects a leader. */
import { jetstreamManager } from '@nats-io/jetstream';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { MIB, valueIn } from '../../../contracts/index.ts';
import { realClock } from '../../../host/index.ts';
import { applyStorageBudget, restoreStreams } from '../../../store/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { dialTest, openTestLog } from '../../support/jetstream.ts';
import { startNatsCluster } from '../../support/nats-cluster.ts';
import { startS3Mock } from '../../support/s3-mock.ts';
import { dataDir } from '../../support/skein-command.ts';
import { isNatsUnsafe, withNats } from '../../support/with-nats.ts';

const root = dataDir();
afterAll(root.remove);
const skein = (...args: string[]) => skeinInProcess(args, `${root.path}/none`);
const STREAM = 'SKEIN_shop_NODES';

async function serve(count: number, storage: string) {
  const servers = await startNatsCluster(count, { storage: () => storage });
  onTestFinished(servers.close);
  await servers.ready();
  const url = servers.urls.join();
  const nats = await dialTest(url);
  onTestFinished(nats.close);
  return { ...servers, url, nats, jsm: await jetstreamManager(nats.connection) };
}

withNats.describe('a backup', () => {
  it.each(isNatsUnsafe() ? [1] : [1, 3])(
    'outlasts the crash of one of %i servers, and is restored on a smaller one',
    { timeout: 180_000 },
    async (count) => {
      const source = await serve(count, '64GB');
      valueIn(await applyStorageBudget({ nats: source.nats, cluster: 'shop', chosen: {} }));
      const log = await openTestLog(source.nats, 'NODES', 'shop');
      for (let at = 0; at < 200; at++)
        valueIn(await log.append('a', Buffer.alloc(150_000, at + 1), at));
      await source.jsm.streams.purge(STREAM, { seq: 11 });
      await source.jsm.streams.purge('SKEIN_shop_LOG', { seq: 500 });
      const kept: number[] = [];
      for (let sequence = 11; sequence <= 200; sequence++)
        if (sequence % 10 < 3) await source.jsm.streams.deleteMessage(STREAM, sequence, false);
        else kept.push(sequence);

      const leader = count === 1 ? 0 : await source.leaderOf(STREAM);
      let outage: Promise<void> | undefined;
      const s3 = await startS3Mock(async ({ method }) => {
        if (method !== 'PUT' || outage) return;
        await source.kill(leader);
        outage = count === 1 ? source.restart(leader) : Promise.resolve();
      });
      expect(
        await skein('backup', s3.address, '--nats', source.url, '--cluster', 'shop'),
      ).toMatchObject({ code: 0 });
      await outage;

      const target = await serve(1, '2000000000');
      expect(await skein('restore', s3.address, '--nats', target.url)).toMatchObject({ code: 0 });
      const restored = await openTestLog(target.nats, 'NODES', 'shop');
      for (let sequence = 1; sequence <= 200; sequence++) {
        const record = valueIn(await restored.next('a', sequence - 1));
        if (kept.includes(sequence))
          expect([record?.sequence, record?.bytes?.[0]]).toEqual([sequence, sequence]);
        // A server that crashes can bring back messages that it has just deleted.
        else if (record?.sequence === sequence)
          expect(await source.jsm.streams.getMessage(STREAM, { seq: sequence })).not.toBeNull();
      }
      expect((await target.jsm.streams.info('SKEIN_shop_LOG')).state.last_seq).toBe(499);
      expect((await target.jsm.streams.info('SKEIN_shop_DATA')).config.max_bytes).toBeGreaterThan(
        400 * MIB,
      );
    },
  );
});

withNats.describe('a restore', () => {
  const faults = [
    [1, 'crash'],
    [1, 'stray message'],
    [3, 'crash'],
    [3, 'new leader'],
  ] as const;
  it.each(faults.filter(([count]) => count === 1 || !isNatsUnsafe()))(
    'into %i servers outlasts a %s',
    { timeout: 240_000 },
    async (count, fault) => {
      const target = await serve(count, '64GB');
      const disturb = async (): Promise<unknown> => {
        if (fault === 'stray message') return target.nats.connection.publish(STREAM, 'late');
        const leader = count === 1 ? 0 : await target.leaderOf(STREAM);
        if (fault === 'new leader')
          return target.nats.connection.request(`$JS.API.STREAM.LEADER.STEPDOWN.${STREAM}`, '', {
            timeout: 30_000,
          });
        await target.kill(leader);
        outage = target.restart(leader);
      };
      let outage: Promise<void> | undefined;
      let disturbed: Promise<unknown> | undefined;
      const streams = [STREAM, 'SKEIN_shop_DATA'].map((name) => ({
        config: {
          name,
          subjects: [name],
          max_bytes: 10 * MIB,
          max_age: 0,
          deny_delete: true,
          deny_purge: true,
        },
        lastSequence: 2_600,
        messages: 2_500,
        bytes: 100_000,
        obsolete: [],
        async *read() {
          for (let sequence = 101; sequence <= 2_600; sequence++) {
            if (sequence === 1_500) disturbed ??= disturb();
            await disturbed;
            yield { sequence, subject: name, headers: [], data: Buffer.from(`${sequence}`) };
          }
        },
      }));
      const ignore = () => undefined;
      await restoreStreams({
        nats: target.nats,
        cluster: 'shop',
        streams,
        replicas: count,
        replaces: false,
        clock: realClock,
        onProgress: ignore,
        onNotice: ignore,
      });
      await outage;
      for (const { config } of streams) {
        expect(await target.jsm.streams.info(config.name)).toMatchObject({
          config: { num_replicas: count, deny_delete: true },
          state: { messages: 2_500, last_seq: 2_600 },
        });
        for (const seq of [101, 1_499, 1_500, 2_000, 2_600])
          expect((await target.jsm.streams.getMessage(config.name, { seq }))?.string()).toBe(
            `${seq}`,
          );
      }
    },
  );
});
