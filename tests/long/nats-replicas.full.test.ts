/** The number of copies of a cluster's streams on three nats-servers, and failover between them. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, expect } from 'vitest';
import type { Timers } from '../../contracts/index.ts';
import { realTimers } from '../../host/index.ts';
import { openJetStreamState, ReplicaMonitor, type Replication } from '../../store/index.ts';
import { managerOf } from '../../store/jetstream/replication-report.ts';
import { untilSubscribed } from '../../store/jetstream/streams.ts';
import { dialNats } from '../../transport/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { dialTest, openTestState } from '../support/jetstream.ts';
import { startNatsCluster } from '../support/nats-cluster.ts';
import { dataDir, skein, startSkeinUp } from '../support/skein-command.ts';
import { recordingLog } from '../support/systems.ts';
import { NIGHTLY } from '../support/tiers.ts';
import { until } from '../support/until.ts';
import { isNatsUnsafe, withNats } from '../support/with-nats.ts';

const open: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of open.splice(0).reverse()) await close();
});

const { log } = recordingLog();
const WAIT_MS = 60_000;
/** Shortens the monitor's interval. */
const timers: Timers = {
  ...realTimers,
  after: (ms, run) => realTimers.after(Math.min(ms, 500), run),
};

withNats.it(
  'a bucket created while a server is down gains its copies, and only a setting removes them',
  { timeout: 180_000 },
  async () => {
    const servers = await startNatsCluster();
    open.push(servers.close);
    // The restarts make the servers forget the third, and leave them in an election.
    await servers.kill(2);
    await servers.restart(0);
    const rejoined = servers.rejoin(1);
    const url = servers.urls.join(',');
    const nats = await dialTest(url);
    open.push(nats.close);
    const [, state] = await Promise.all([rejoined, openTestState(nats, 'RUNS')]);
    await untilSubscribed(await managerOf(nats), '$KV.SKEIN_test_RUNS.key');
    valueIn(await state.put('key', 'kept'));
    const dial = () => dialNats({ url, name: 'monitor', log });
    const own = recordingLog();
    const monitor = new ReplicaMonitor({ dial, cluster: 'test', timers, log: own.log });
    open.push(() => monitor.close());
    const report = () => expect.poll(() => monitor.report(), { timeout: WAIT_MS });
    await report().toMatchObject({ configured: 1, current: 1 });
    await expect
      .poll(() => JSON.stringify(own.lines), { timeout: WAIT_MS })
      .toContain('has not placed three replicas');

    await servers.restart(2);
    await report().toMatchObject({ configured: 3, current: 3, warnings: [] });
    await monitor.close();

    const reopen = (replicas?: number) =>
      openJetStreamState({ nats, cluster: 'test', name: 'RUNS', timers, log, replicas });
    const observer = new ReplicaMonitor({ dial, cluster: 'test', replicas: 3, timers, log });
    open.push(() => observer.close());
    const observed = () => expect.poll(() => observer.report(), { timeout: WAIT_MS });
    expect(await reopen(5)).toMatchObject({
      error: { code: 'NATS_FAILED', message: expect.stringContaining('cannot hold 5 copies') },
    });
    valueIn(await reopen());
    await observed().toMatchObject({ configured: 3 });
    valueIn(await reopen(1));
    await observed().toMatchObject({ configured: 1, current: 1 });
    expect(valueIn(await state.get('key'))?.value).toBe('kept');
  },
);

withNats.it(
  'a group applies its setting, survives the loss of each server, and reports the copies',
  { ...NIGHTLY, timeout: 300_000 },
  async () => {
    const servers = await startNatsCluster();
    open.push(servers.close);
    const data = dataDir();
    open.push(data.remove);
    const file = join(data.path, 'cluster.yaml');
    const lines = [`nats: ${servers.urls.join(',')}`, 'replicas: 1'];
    await writeFile(file, [...lines, 'groups: [{ name: g, count: 2, threads: 1 }]'].join('\n'));
    const run = (...args: string[]) => skein(args, data.path);
    const untilCopies = (what: string, holds: (found: Replication) => boolean) => {
      const check = async (): Promise<boolean> => {
        const { replication } = JSON.parse((await run('status', '--json')).stdout);
        return replication !== null && holds(replication);
      };
      return until(what, check, WAIT_MS);
    };
    const doctor = async (): Promise<unknown> =>
      JSON.parse((await run('doctor', '--json')).stdout).checks.find(
        ({ layer }: { layer: string }) => layer === 'replicas',
      );

    // An unsafe server loses the earlier messages of a stream that has gained copies, when it crashes.
    const isUnsafe = isNatsUnsafe();
    if (!isUnsafe) {
      const first = await startSkeinUp(data.path, ['-f', file]);
      await untilCopies('every stream has one copy', ({ streams }) =>
        streams.every(({ configured }) => configured === 1),
      );
      expect(await doctor()).toMatchObject({
        verdict: 'warn',
        found: expect.stringMatching(/^1 of 1 in sync/),
      });
      first.up.kill('SIGTERM');
      await first.ended;
    }

    const second = await startSkeinUp(data.path, ['-f', file, '--replicas', '3']);
    open.push(() => second.up.kill('SIGTERM') && second.ended);
    await untilCopies('all copies are in sync', ({ current }) => current === 3);
    expect(await doctor()).toMatchObject({ verdict: isUnsafe ? 'fail' : 'ok' });
    for (const command of ['status', 'logs']) {
      const text = (await run(command)).stdout.replace(/\s+/g, ' ');
      expect(/are unsafe on nats-server.*Install nats-server 2\.10\.27/.test(text), text).toBe(
        isUnsafe,
      );
    }

    // Each connection picks a server at random, so only killing all three in turn moves them all.
    for (const at of [0, 1, 2]) {
      await servers.kill(at);
      await untilCopies(`every stream reports that s${at} is offline`, ({ streams }) =>
        streams.every(({ current, offline }) => current === 2 && offline.includes(`s${at}`)),
      );
      // A split vote repeats an election, which then lasts long enough for nodes to report an outage.
      expect((await run('status', '--wait', '60s')).code).toBe(0);
      const greeted = await run('run', 'hello', '--input', '{"name":"Ada"}');
      expect(greeted.code, greeted.stderr).toBe(0);
      if (at === 0) {
        const { stdout } = await run('status');
        expect(stdout).toContain('replicas: 2 of 3 in sync');
        expect(stdout).toContain('the replica on s0 is offline');
        expect(stdout).toContain('power loss');
        const found = expect.stringContaining('the replica on s0 is offline');
        expect(await doctor()).toMatchObject({ verdict: isUnsafe ? 'fail' : 'warn', found });
      }
      await servers.restart(at);
      // About one start in 20 on a busy machine leaves nats-server 2.10.27 unable to catch up.
      await servers.repair();
      await untilCopies(`s${at} has caught up`, ({ current }) => current === 3);
    }
  },
);
