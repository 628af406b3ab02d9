/** Node processes with their own data directories, a real nats-server and a real Prometheus. */
import type { ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { skeinInProcess } from '../support/in-process-command.ts';
import { startTestNats, type TestNats } from '../support/nats.ts';
import { startPrometheus } from '../support/prometheus.ts';
import { metricAt, readyzAt } from '../support/scrape.ts';
import { dataDir, finished, startSkein } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

interface NodeProcess {
  readonly child: ChildProcess;
  readonly ended: Promise<unknown>;
  readonly id: string;
  readonly metricsUrl: string;
}

const WAIT_MS = 100_000;
const root = dataDir();
const secretFile = join(root.path, 'join-secret');
const nodes = new Map<string, NodeProcess>();
let nats: TestNats;

const node = (name: string): NodeProcess => nodes.get(name) as NodeProcess;
const skein = (name: string, ...args: string[]) => skeinInProcess(args, join(root.path, name));
const json = async (name: string, ...args: string[]) =>
  JSON.parse((await skein(name, ...args, '--json')).stdout);
const launch = (name: string): ChildProcess => {
  const cluster = ['--nats', nats.url, '--join-secret-file', secretFile];
  const others = ['--metrics-port', '0', '--threads', '1', '--node-name', name, '--json'];
  return startSkein(['node', ...cluster, ...others], join(root.path, name));
};

async function start(name: string): Promise<void> {
  const child = launch(name);
  const ended = finished(child);
  let output = '';
  child.stdout?.on('data', (chunk) => {
    output += chunk;
  });
  const line = await until(`${name} is ready`, () => /^\{"ready".*\n/m.exec(output)?.[0], WAIT_MS);
  const { node: id, metricsUrl } = JSON.parse(line).ready;
  nodes.set(name, { child, ended, id, metricsUrl });
}

async function stop(name: string, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
  node(name).child.kill(signal);
  await node(name).ended;
}

const metric = (name: string, series: string, labels?: Record<string, string>) =>
  metricAt(node(name).metricsUrl, series, labels);
const counts = (name: string, status: string, count: number) =>
  until(
    `${name} counts ${count} ${status} members`,
    async () => (await metric(name, 'skein_members', { status })) === count,
    WAIT_MS,
  );
const alertsOn = async (name: string): Promise<readonly string[]> =>
  (await json(name, 'alerts')).map((alert: { name: string }) => alert.name);

async function expectOnlyDead(observer: string, dead: string): Promise<void> {
  const { id } = node(dead);
  await counts(observer, 'dead', 1);
  expect(await readyzAt(node(observer).metricsUrl)).toBe(
    `200 ok\nwarning: 1 member is dead: ${dead}`,
  );
  expect(await metric(observer, 'skein_member_dead', { member_name: dead })).toBe(1);
  await until('the built-in alert is active', async () =>
    (await alertsOn(observer)).includes(`${id} is unreachable`),
  );
}

withNats.describe('a dead member', { timeout: 400_000 }, () => {
  beforeAll(async () => {
    nats = await startTestNats();
    writeFileSync(secretFile, (await json('a', 'join-secret', 'generate')).secret);
    await Promise.all(['a', 'b', 'c'].map(start));
    await counts('a', 'alive', 3);
    await start('d');
    for (const name of nodes.keys()) await counts(name, 'alive', 4);
  }, 400_000);
  afterAll(async () => {
    await Promise.all([...nodes.keys()].map((name) => stop(name, 'SIGKILL')));
    await nats.close();
    root.remove();
  });

  it('is reported by the others, unlike one that left', async () => {
    expect(await metric('d', 'skein_discovery_seconds')).toBeGreaterThan(0);
    await stop('d', 'SIGTERM');
    await counts('a', 'alive', 3);
    expect(await readyzAt(node('a').metricsUrl)).toBe('200 ok');
    await stop('c', 'SIGKILL');
    await expectOnlyDead('a', 'c');
    await expectOnlyDead('b', 'c');
  });

  it('stays visible, also to Prometheus, after every other node has restarted', async () => {
    await Promise.all([stop('a', 'SIGTERM'), stop('b', 'SIGKILL')]);
    await Promise.all(['a', 'b'].map(start));
    await counts('a', 'alive', 2);
    await expectOnlyDead('a', 'c');
    await expectOnlyDead('b', 'c');

    const urls = ['a', 'b'].map((name) => node(name).metricsUrl);
    const prometheus = await startPrometheus(urls, join(root.path, 'prometheus'));
    onTestFinished(prometheus.stop);
    const { groups } = parse((await skein('a', 'slo', 'rules')).stdout);
    const { expr } = groups[1].rules.find(
      ({ alert }: { alert: string }) => alert === 'SkeinMemberDead',
    );
    const found = await until(
      "the rule's condition holds",
      async () => (await prometheus.query(expr))[0],
      WAIT_MS,
    );
    expect(found.value).toBe(1);
  });

  it('is no longer reported when it returns, with the count of its failed starts', async () => {
    const effects = join(root.path, 'no-such-effects.yaml');
    const failed = startSkein(['node', '--effects', effects], join(root.path, 'c'));
    expect((await finished(failed)).code).not.toBe(0);
    const killed = launch('c');
    killed.stdout?.on('data', (chunk) => /"skills"/.test(`${chunk}`) && killed.kill('SIGKILL'));
    expect((await finished(killed)).stdout).not.toContain('"ready"');

    await start('c');
    expect(await metric('c', 'skein_failed_starts_total')).toBe(2);
    expect(await metric('b', 'skein_failed_starts_total')).toBe(0);
    await counts('a', 'dead', 0);
    expect(await metric('a', 'skein_member_dead', { member_name: 'c' })).toBe(0);
    await counts('b', 'dead', 0);
    expect(await readyzAt(node('a').metricsUrl)).toBe('200 ok');
  });

  it('is no longer reported when an operator removes it', async () => {
    const { id } = node('c');
    await stop('c', 'SIGKILL');
    await expectOnlyDead('a', 'c');
    await stop('b', 'SIGTERM');
    await start('b');
    await expectOnlyDead('b', 'c');
    expect(await skein('a', 'members', 'remove', id)).toMatchObject({ code: 0 });
    await counts('a', 'dead', 0);
    await counts('b', 'dead', 0);
    expect(await alertsOn('b')).not.toContain(`${id} is unreachable`);
  });

  it('is not reported by a node that has lost NATS, which is not ready instead', async () => {
    await stop('b', 'SIGKILL');
    await counts('a', 'dead', 1);
    await nats.close();
    await until(
      '/readyz reports only the outage',
      async () => (await readyzAt(node('a').metricsUrl)) === '503 NATS is unreachable',
    );
  });
});
