/** What the loss monitor takes for a loss, and what it does not, on a real nats-server. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { type StateChange, valueIn } from '../../../contracts/index.ts';
import { realClock, realTimers } from '../../../host/index.ts';
import {
  acceptStreams,
  gatedState,
  LossMonitor,
  MarksFile,
  openJetStreamState,
  readLoss,
} from '../../../store/index.ts';
import { dialNats, isNatsOlder } from '../../../transport/index.ts';
import { type NatsCluster, startNatsCluster } from '../../support/nats-cluster.ts';
import { dataDir } from '../../support/skein-command.ts';
import { recordingLog } from '../../support/systems.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

withNats.describe('the loss monitor', () => {
  const root = dataDir();
  const { log } = recordingLog();
  let server: NatsCluster;
  let storage = '64GB';
  beforeAll(async () => {
    server = await startNatsCluster(1, { storage: () => storage });
  });
  afterAll(() => server.close().finally(root.remove));
  const dial = () => dialNats({ url: server.urls.join(), name: 'test', log });

  /** A cluster with one bucket, and a node's monitor that has seen `writes` writes to it. */
  async function clusterNamed(cluster: string, writes: number) {
    const nats = valueIn(await dial());
    onTestFinished(nats.close);
    const [stream, file] = [`KV_SKEIN_${cluster}_VALUES`, join(root.path, cluster)];
    const timers = realTimers;
    const fill = async (count: number) => {
      const state = valueIn(
        await openJetStreamState({ nats, cluster, name: 'VALUES', timers, log }),
      );
      for (let at = 0; at < count; at++) valueIn(await state.put(`key.${at}`, at));
      return state;
    };
    const state = await fill(writes);
    /** Starts a monitor, and waits for its verdict. */
    const monitor = async (hasDisk = true, id = cluster): Promise<LossMonitor> => {
      const marks = hasDisk ? new MarksFile(file, id, realClock) : undefined;
      const parts = { dial, cluster, replicas: undefined, clock: realClock, timers, log };
      const started = new LossMonitor({ ...parts, file: marks });
      onTestFinished(() => started.close());
      await until('it has a verdict', () => started.loss !== undefined || started.isIntact(stream));
      return started;
    };
    const recreate = async (count: number): Promise<void> => {
      await (await jetstreamManager(nats.connection)).streams.delete(stream);
      await fill(count);
    };
    await (await monitor()).close();
    return { nats, stream, file, state, monitor, recreate, fill };
  }

  it('notices a rollback that other writers have covered up, and tells the nodes that cannot', async () => {
    const { nats, monitor, recreate } = await clusterNamed('covered', 3);
    await recreate(5);
    expect((await monitor(false)).loss).toBeUndefined();
    expect((await monitor()).loss).toBe('KV_SKEIN_covered_VALUES was rolled back to before 3');
    await until('the loss is recorded', () => readLoss(nats, 'covered'));
    expect((await monitor(false)).loss).toContain('rolled back');
  });

  it('keeps a node with an empty disk from reading a recreated bucket, until the loss is accepted', async () => {
    const { nats, stream, state, monitor, recreate } = await clusterNamed('emptied', 3);
    await recreate(0);
    const fresh = await monitor(false);
    const gate = { monitor: fresh, stream, isConnected: nats.isConnected, timers: realTimers };
    const gated = gatedState(state, gate);
    const changes: StateChange[] = [];
    const ungated: StateChange[] = [];
    onTestFinished(valueIn(gated.watch('', (change) => changes.push(change))));
    onTestFinished(valueIn(state.watch('', (change) => ungated.push(change))));
    for (const refused of [await gated.get('key.0'), await gated.keys(''), await gated.put('a', 1)])
      expect(refused).toMatchObject({
        error: { code: 'STATE_UNAVAILABLE', message: expect.stringContaining('missing or empty') },
      });
    await until('the bucket has been read', () => ungated.length === 2);
    expect(changes).toEqual([]);

    await acceptStreams(nats, 'emptied', Date.now());
    await until('the watch has caught up', () => changes.at(-1)?.kind === 'caught-up');
    expect(valueIn(await gated.keys(''))).toEqual([]);
    // This node was down while the operator accepted the loss.
    expect((await monitor()).loss).toBeUndefined();
  });

  it('tolerates a rollback if its own machine lost power, and ignores the marks of another cluster', async () => {
    const { file, monitor, recreate } = await clusterNamed('power', 3);
    const marks = JSON.parse(readFileSync(file, 'utf8'));
    await recreate(2);
    const other = await monitor(true, 'another id');
    expect(other.loss).toBeUndefined();
    await other.close();
    writeFileSync(file, JSON.stringify({ ...marks, savedAtMs: 0, isStopped: false }));
    expect((await monitor()).loss).toBeUndefined();
  });

  it('waits for a stream that the server has not loaded, and does not recreate it smaller', async ({
    skip,
  }) => {
    const { nats, stream, state, monitor } = await clusterNamed('unloaded', 3);
    skip(!isNatsOlder(nats.connection.info.version, '2.11.0'), 'newer servers may load it anyway');
    const running = await monitor();
    storage = '900MB';
    await server.restart(0);
    await until('it is recorded', () => readLoss(nats, 'unloaded').catch(() => false));
    expect((await monitor(false)).loss).toBe(`NATS has not loaded some streams: ${stream}`);
    const bucket = { nats, cluster: 'unloaded', name: 'VALUES', timers: realTimers, log };
    expect(await openJetStreamState(bucket)).toMatchObject({
      error: { message: expect.stringContaining('max_file_store') },
    });
    storage = '64GB';
    await server.restart(0);
    await until('it is back', () => running.isIntact(stream) && nats.isConnected());
    expect(await readLoss(nats, 'unloaded')).toBeUndefined();
    expect(valueIn(await state.keys(''))).toHaveLength(3);
  }, 30_000);

  it('takes an absent stream that returns with less data for a loss, even without marks', async () => {
    const { nats, stream, monitor, fill } = await clusterNamed('shorter', 3);
    await (await jetstreamManager(nats.connection)).streams.delete(stream);
    await (await monitor()).close();
    await fill(2);
    const fresh = await monitor(false);
    await expect.poll(() => fresh.loss, { timeout: 10_000 }).toContain('rolled back from 3 to 2');
  });

  it('does not take a crash of the server for a loss, even if all keys were deleted', async () => {
    const { state, monitor } = await clusterNamed('crash', 3);
    for (const key of valueIn(await state.keys(''))) valueIn(await state.delete(key));
    await (await monitor()).close();
    await server.restart(0);
    expect((await monitor()).loss).toBeUndefined();
  });
});
