/** A real node raises an alert when its sandbox hosts or its worker threads keep crashing. */
import { afterAll, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { NO_FAULTS } from '../../../host/index.ts';
import { HOST_FAULTS_MIN, THREAD_FAULTS_MIN } from '../../../ops/alerts/crash-alerts.ts';
import { hostsOf } from '../../support/live-faults.ts';
import { metricAt } from '../../support/scrape.ts';
import { dataDir } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';

const root = dataDir();
const node = valueIn(
  await startNode({
    dataDir: root.path,
    threads: 1,
    metrics: { port: 0 },
    log: { level: 'silent' },
  }),
);
afterAll(async () => {
  await node.close();
  root.remove();
});
const alerts = async () => (await node.alerts.list()).map(({ name }) => name);
const greet = () =>
  node.execute({ target: { kind: 'skill', skill: 'hello' }, input: { name: 'Ada' } });

/** The node does not count a host that it has killed itself, so the signal comes from outside. */
const killHosts = () => {
  for (const pid of hostsOf(process.pid)) process.kill(Number(pid), 'SIGKILL');
};
const killThread = async () =>
  valueIn(
    await node.faults.inject({
      by: 'test',
      faults: NO_FAULTS,
      blows: [{ kind: 'kill-thread', thread: 't1' }],
    }),
  );

it.each([
  ['sandbox hosts keep crashing', killHosts, 'skein_sandbox_crashes_total', HOST_FAULTS_MIN],
  ['worker threads keep crashing', killThread, 'skein_thread_crashes_total', THREAD_FAULTS_MIN],
])('alerts that %s, and still serves', { timeout: 120_000 }, async (alert, kill, metric, times) => {
  expect(await alerts()).not.toContainEqual(expect.stringContaining(alert));
  for (let crashes = 1; crashes <= times; crashes++) {
    await until('the node serves', async () => (await greet()).ok);
    await kill();
    await until(
      'the crash is counted',
      async () => (await metricAt(node.metricsUrl, metric)) >= crashes,
    );
  }
  await expect.poll(alerts, { timeout: 60_000 }).toContain(`${node.id}: ${alert}`);
  await until('the node serves again', async () => (await greet()).ok);
});
