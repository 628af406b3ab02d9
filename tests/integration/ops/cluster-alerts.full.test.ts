/** Two real nodes answer for each other: with alerts, objectives and the health of tenants. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { startNode } from '../../../entry/start.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { startTestNats, type TestNats } from '../../support/nats.ts';
import { metricAt } from '../../support/scrape.ts';
import { dataDir } from '../../support/skein-command.ts';
import { workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const FILES = {
  'cart.ts': `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({ kind: 'cart', state: () => ({}), methods: { read: () => 1, add() { throw new Error('no'); } } });`,
  'pay.ts': workflowSource(
    'pay',
    "await ctx.call('charge', 1, { retry: { attempts: 6, minMs: 1 } });",
  ),
  'bulk.ts': workflowSource('bulk', "await ctx.sleep('1h');", { concurrency: { limit: 1 } }),
};

withNats.describe('a cluster of two nodes', () => {
  const root = dataDir();
  const nodes = [];
  const keys = {};
  let nats: TestNats;
  let app: Awaited<ReturnType<typeof connect>>;
  const local = (...args) => skeinInProcess(args, join(root.path, 'a'));
  const clientOf = (role, at = 0) => new SkeinClient({ url: nodes[at].httpUrl, key: keys[role] });
  const total = async (name, labels) =>
    (await Promise.all(nodes.map(({ metricsUrl }) => metricAt(metricsUrl, name, labels)))).reduce(
      (sum, each = 0) => sum + each,
      0,
    );

  beforeAll(async () => {
    nats = await startTestNats();
    const joinSecretFile = join(root.path, 'secret');
    writeFileSync(joinSecretFile, 'the-join-secret-of-the-cluster-alerts-test', { mode: 0o600 });
    for (const name of ['a', 'b']) {
      const endpoints = { http: { port: 0 }, metrics: { port: 0 } };
      const cluster = { natsUrl: nats.url, joinSecretFile };
      const options = { threads: 1, log: { level: 'silent' }, alertBacklogMs: 1, cluster };
      nodes.push(
        valueIn(await startNode({ dataDir: join(root.path, name), ...endpoints, ...options })),
      );
    }
    await until('the nodes see each other', () =>
      nodes.every((node) => node.members.names().length === 2),
    );
    for (const role of ['reader', 'operator', 'admin']) {
      const serves = role === 'admin' ? ['--tools', '*', '--tool-tenants', '*'] : [];
      keys[role] = (await local('keys', 'create', role, '--role', role, ...serves)).stdout.trim();
    }
    const charge = { isPublic: true, run: () => Promise.reject(new Error('down')) };
    app = await connect({
      url: nodes[0].httpUrl,
      key: keys.admin,
      tools: { charge },
      onError() {},
    });
    const acme = app.tenant('acme');
    await acme.configure({ offers: { tools: ['charge'] } });
    await acme.deploy({ files: FILES });
    for (let key = 0; key < 8; key++) {
      await acme.actor('cart', `k${key}`).call.read();
      await expect(acme.actor('cart', `k${key}`).call.add()).rejects.toThrow('no');
    }
    await expect((await acme.start('pay')).result()).rejects.toThrow('down');
    for (let runs = 0; runs < 11; runs++) await acme.start('bulk');
    await until('ten runs are queued', async () => (await total('skein_queued_runs')) === 10);
  }, 180_000);
  afterAll(async () => {
    await app?.close();
    await Promise.all(nodes.map((node) => node.close()));
    await nats?.close();
    root.remove();
  });

  it('lists each alert once on every node, with its culprit', async () => {
    for (const at of [0, 1])
      await expect
        .poll(
          async () =>
            (await clientOf('admin', at).alerts())
              .map(({ culprit }) => culprit)
              .toSorted((a, b) => Object.keys(a).length - Object.keys(b).length),
          { timeout: 30_000 },
        )
        .toEqual([
          { tenant: 'acme', tool: 'charge' },
          { tenant: 'acme', workflow: 'bulk', state: 'waiting' },
          {
            tenant: 'acme',
            kind: 'cart',
            method: 'add',
            key: expect.any(String),
            version: expect.stringContaining('@'),
          },
        ]);
  });

  it('counts the work by tenant, method, workflow and tool', async () => {
    const tenant = 'acme';
    expect(
      await total('skein_actor_turns_total', {
        tenant,
        kind: 'cart',
        method: 'add',
        outcome: 'failed',
      }),
    ).toBe(8);
    expect(await total('skein_actor_turns_total')).toBe(16);
    expect(
      await total('skein_tool_attempts_total', { tenant, tool: 'charge', outcome: 'failed' }),
    ).toBe(6);
    expect(
      await total('skein_workflow_runs_total', { tenant, workflow: 'pay', outcome: 'failed' }),
    ).toBe(1);
    expect(
      await total('skein_backlog_runs', { tenant, workflow: 'bulk', reason: 'flow_control' }),
    ).toBe(10);
    expect(await total('skein_thread_starts_total', { outcome: 'ok' })).toBeGreaterThanOrEqual(2);
  });

  it('shows other tenants only to an admin', async () => {
    const { tenants } = await clientOf('admin').tenantHealth({ allTenants: true });
    expect(tenants).toMatchObject([
      { tenant: 'acme', turns: { succeeded: 8, failed: 8 }, queuedRuns: 10 },
    ]);
    await expect(clientOf('operator').tenantHealth({ allTenants: true })).rejects.toThrow(
      'ROLE_MISSING',
    );
    await expect(clientOf('reader').alerts()).rejects.toThrow('ROLE_MISSING');
    expect((await clientOf('reader').tenantHealth()).total).toMatchObject({
      turns: { failed: 0 },
      queuedRuns: 0,
    });
    const keyFile = join(root.path, 'operator.key');
    writeFileSync(keyFile, keys.operator);
    const remote = await skeinInProcess(
      ['alerts', '--json', '--url', nodes[0].httpUrl, '--key-file', keyFile],
      join(root.path, 'laptop'),
    );
    for (const seen of [remote.stdout, JSON.stringify(await clientOf('operator').alerts())]) {
      expect(seen).toContain('3 alerts are about the work of other tenants');
      expect(seen).not.toMatch(/acme|cart|charge|bulk/);
    }
  });

  it('reports every objective for the whole cluster, with the time that it covers', async () => {
    const { objectives, counted } = JSON.parse((await local('slo', '--json')).stdout);
    const levels = Object.fromEntries(
      objectives.map(({ name, levels }) => [name, levels?.['last day']]),
    );
    expect(Object.keys(levels).filter((name) => !levels[name])).toEqual([]);
    expect(levels.turns).toMatchObject({ runs: 16, notWell: 8, budgetLeft: expect.closeTo(-49) });
    expect(levels.starts).toMatchObject({ notWell: 0, budgetLeft: 1 });
    for (const name of ['starts', 'dispatch', 'delivery'])
      expect(levels[name].runs).toBeGreaterThan(0);
    expect([levels.turns.coveredMs, counted.missing]).toEqual([Math.round(counted.longestMs), []]);
    expect(levels.runs.coveredMs).toBeLessThan(levels.turns.coveredMs);
  });

  it('audits who has deployed, but not a repeat that changes nothing', async () => {
    await app.tenant('acme').deploy({ files: FILES });
    const lines = (await local('audit', '--json', '--limit', '1000')).stdout.trim().split('\n');
    const deployed = lines
      .map((line) => JSON.parse(line))
      .filter(({ type }) => type.startsWith('deployment.'));
    expect(deployed).toMatchObject([
      {
        type: 'deployment.deployed',
        body: { tenant: 'acme', by: expect.stringContaining('admin') },
      },
    ]);
  });
});
