/** Deployments across nodes with separate data directories, restarts and backups. */
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { NatsNodes, startSuspended } from '../../support/nats-nodes.ts';
import { serveNode } from '../../support/run-gateway.ts';
import { skein } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import { workflowNode } from '../../support/workflows.ts';
import { built, folderWith, removeFolders, shop } from './shop.ts';

afterAll(removeFolders);

const releaseOn = async (node: SkeinNode) =>
  valueIn(await node.execute({ target: { kind: 'skill', skill: 'whichRelease' } }));
const addOn = async (node: SkeinNode, key = 'a') =>
  valueIn(await node.actors.ask({ skill: 'shopCart', key, type: 'add', timeoutMs: 30_000 }));

withNats.describe('three nodes', () => {
  test('use a version at once, follow a rollback, and keep it without the node that took it', async () => {
    const [v1, v2] = [await built(shop('v1')), await built(shop('v2'))];
    await using cluster = await NatsNodes.open();
    const [a, b, c] = [
      await cluster.start('a'),
      await cluster.start('b'),
      await cluster.start('c'),
    ];
    const nodes = [a, b, c];
    await Promise.all(
      nodes.map(async (node) =>
        valueIn(await node.deployments.deploy('default', { ...v1, access: 'public' })),
      ),
    );
    for (const [at, node] of nodes.entries())
      expect([await releaseOn(node), await addOn(node)]).toEqual(['v1', `v1:${at + 1}`]);

    await using first = await serveNode(a, cluster.dataDir('a'));
    await using second = await serveNode(b, cluster.dataDir('b'));
    await using newer = await connect({
      url: second.url,
      key: second.keyOf('default'),
      workflows: v2,
    });
    for (const [at, node] of nodes.entries())
      expect([await releaseOn(node), await addOn(node)]).toEqual(['v2', `v2:${at + 4}`]);
    await using older = await connect({
      url: first.url,
      key: first.keyOf('default'),
      workflows: v1,
    });
    expect(await releaseOn(c)).toBe('v2');
    const runId = await startSuspended(b, { target: { kind: 'skill', skill: 'processOrder' } });

    await newer.close();
    await cluster.wipe('b');
    await until(
      'the old version is current',
      async () => valueIn(await c.deployments.list('default'))[0]?.current === v1.version,
      60_000,
    );
    await older.run(runId).signal('go');
    expect(await older.run(runId).result()).toMatchObject({ children: ['v2', 'v2', 'v2:1'] });

    await older.close();
    const fresh = await cluster.start('d');
    await cluster.stop('c');
    await cluster.stop('a');
    expect([await releaseOn(fresh), await addOn(fresh)]).toEqual(['v1', 'v1:7']);
  }, 240_000);
});

test('a restored backup has the deployment, and fires the reminders of its actors', async () => {
  const [dataDir, folder] = [join(folderWith(), 'data'), folderWith()];
  const [backup, restored] = [join(folder, 'backup'), join(folder, 'data')];
  const before = await workflowNode({ dataDir });
  valueIn(
    await before.deployments.deploy('default', { ...(await built(shop('v1'))), access: 'all' }),
  );
  await addOn(before);
  valueIn(await before.actors.ask({ skill: 'alarm', key: 'a', type: 'set', payload: 5_000 }));
  await before.close();
  expect(await skein(['backup', backup], dataDir)).toMatchObject({ code: 0 });
  expect(await skein(['restore', backup, '--into', restored], dataDir)).toMatchObject({ code: 0 });
  const node = await workflowNode({ dataDir: restored });
  onTestFinished(() => node.close());
  const started = { kind: 'runs', plan: 'countVisit', state: 'succeeded', limit: 1 } as const;
  await until(
    'the reminder has started a run',
    async () => valueIn(await node.query(started)).length > 0,
    30_000,
  );
  expect([await releaseOn(node), await addOn(node)]).toEqual(['v1', 'v1:2']);
}, 120_000);
