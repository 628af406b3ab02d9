/**
 * Replicated streams on three real nats-servers that crash and are partitioned. The versions differ in
 * how they replay a purge and how they answer without a quorum, so the nightly tier runs several.
 */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../contracts/index.ts';
import { LogObjects } from '../../store/index.ts';
import { managerOf } from '../../store/jetstream/replication-report.ts';
import { untilSubscribed } from '../../store/jetstream/streams.ts';
import { skeinInProcess } from '../support/in-process-command.ts';
import { dialTest, openTestLog } from '../support/jetstream.ts';
import { type NatsCluster, startNatsCluster } from '../support/nats-cluster.ts';
import { dataDir } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { isNatsUnsafe, withNats } from '../support/with-nats.ts';

const WAIT = { timeout: 60_000 };
const data = dataDir();
const connections = [];
let servers: NatsCluster;

async function dial(url: string) {
  connections.push(await dialTest(url));
  return connections.at(-1);
}

/** The leader of a new stream may not be subscribed yet, in which case nothing is written. */
async function appendOnce(log, name: string, byte: number, after: number): Promise<number> {
  const attempt = async () => {
    const appended = await log.append(name, Buffer.of(byte), after);
    return appended.error?.details.mayHaveHappened !== false && appended;
  };
  return valueIn(await until('the stream accepts a write', attempt));
}

/** Leaves 5 records of one log and 20 of another, and gaps between them. */
async function writeAndTrim(log): Promise<void> {
  const last = { trimmed: 0, kept: 0 };
  for (let at = 0; at < 20; at++) {
    for (const name of ['trimmed', 'kept'])
      last[name] = await appendOnce(log, name, at, last[name]);
    // A server replays only what later writes have marked as committed.
    if (at === 15) valueIn(await log.trim('trimmed', last.trimmed));
  }
}

/** A follower that restarts replays its log. A later write shows when it has done so. */
async function expectReplicasSurviveCrashes(log, stream: string): Promise<void> {
  await expect.poll(() => servers.messagesIn(stream), WAIT).toEqual([25, 25, 25]);
  const leader = await servers.leaderOf(stream);
  for (const at of [0, 1, 2]) if (at !== leader) await servers.restart(at);
  const objects = new LogObjects(log);
  await until(
    'a write succeeds',
    async () => (await objects.put('later', Buffer.of(1))).ok,
    60_000,
  );
  await expect.poll(() => servers.messagesIn(stream), WAIT).toEqual([26, 26, 26]);
}

withNats.describe('three nats-servers', { timeout: 180_000 }, () => {
  beforeAll(async () => {
    servers = await startNatsCluster(3, { isPartitionable: true });
    await servers.ready();
  }, 120_000);
  afterAll(async () => {
    for (const nats of connections) await nats.close();
    await servers?.close();
    data.remove();
  });

  it('keep their replicas when they crash after a trim', async () => {
    const log = await openTestLog(await dial(servers.urls.join()), 'LOG');
    await writeAndTrim(log);
    await expectReplicasSurviveCrashes(log, 'SKEIN_test_LOG');
  });

  it('keep their replicas when they crash after a restore, or refuse it if too old', async () => {
    const source = await startNatsCluster(1);
    const skein = (...args) => skeinInProcess(args, join(data.path, 'none'));
    const [backup, url] = [join(data.path, 'backup'), servers.urls.join()];
    try {
      await writeAndTrim(await openTestLog(await dial(source.urls[0]), 'LOG', 'restored'));
      const copied = await skein(
        'backup',
        backup,
        '--nats',
        source.urls[0],
        '--cluster',
        'restored',
      );
      expect(copied).toMatchObject({ code: 0 });
    } finally {
      await source.close();
    }
    await servers.ready();
    const restored = await skein('restore', backup, '--nats', url);
    if (isNatsUnsafe())
      return expect(restored.stderr).toContain('cannot restore replicated streams');
    expect(restored.code, restored.stderr).toBe(0);
    const log = await openTestLog(await dial(url), 'LOG', 'restored');
    await expectReplicasSurviveCrashes(log, 'SKEIN_restored_LOG');
  });

  it('are probed until a new stream is subscribed, and do not store the probe', async () => {
    await servers.ready();
    const jsm = await managerOf(await dial(servers.urls.join()));
    const probed = untilSubscribed(jsm, 'late.first');
    await jsm.streams.add({ name: 'LATE', subjects: ['late.>'], num_replicas: 3 });
    await probed;
    expect(await jsm.jetstream().publish('late.first', 'x')).toMatchObject({ seq: 1 });
  });

  it('do not confirm an object that only a partitioned leader has', async () => {
    await servers.ready();
    await openTestLog(await dial(servers.urls.join()), 'DATA');
    const leader = await servers.leaderOf('SKEIN_test_DATA');
    const objects = new LogObjects(await openTestLog(await dial(servers.urls[leader]), 'DATA'));
    const bytes = randomBytes(100_000);
    const heal = servers.isolate(leader);
    const tries = [await objects.put('value', bytes), await objects.put('value', bytes)];
    heal();
    for (const put of tries) expect(put).toMatchObject({ error: { code: 'STATE_UNAVAILABLE' } });
    await until('the retry succeeds', async () => (await objects.put('value', bytes)).ok, 60_000);
    await expect
      .poll(async () => (await objects.get('value')).value?.equals(bytes), WAIT)
      .toBe(true);
  });

  it.skipIf(isNatsUnsafe())('discard what a partitioned leader could not commit', async () => {
    const stream = 'SKEIN_split_LOG';
    // An election needs both followers, and a server that was restarted may not get its Raft messages through.
    const servers = await startNatsCluster(3, { isPartitionable: true });
    onTestFinished(servers.close);
    await servers.ready();
    const logs = [];
    for (const url of servers.urls) logs.push(await openTestLog(await dial(url), 'LOG', 'split'));
    const first = await appendOnce(logs[0], 'log', 1, 0);
    await expect.poll(() => servers.messagesIn(stream), WAIT).toEqual([1, 1, 1]);
    const leader = await servers.leaderOf(stream);
    const other = logs[(leader + 1) % 3];
    const heal = servers.isolate(leader);
    expect(await logs[leader].append('log', Buffer.of(2), first)).toMatchObject({ ok: false });
    const hasCommitted = async () => {
      await other.append('log', Buffer.of(3), first);
      return (await other.last('log')).value?.bytes[0] === 3;
    };
    await until('the majority commits a write', hasCommitted, 60_000).finally(heal);
    await appendOnce(other, 'later', 4, 0);
    await expect.poll(() => servers.messagesIn(stream), WAIT).toEqual([3, 3, 3]);
    await servers.moveLeader(stream, leader);
    const read = () => logs[leader].last('log').then(({ value }) => value?.bytes[0]);
    expect(await until('the former leader answers', read)).toBe(3);
  });
});
