/** After an erasure, the disks of three nodes, NATS and a new backup do not have the marker. */

import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { searchFolder, searchNats, searchNewBackup } from '../../support/marker-search.ts';
import { NatsNodes, ownedBy, startSuspended } from '../../support/nats-nodes.ts';
import { manifestOf } from '../../support/packages.ts';
import { serveNode } from '../../support/run-gateway.ts';
import { workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';
import { webService } from '../../support/web-service.ts';
import { withNats } from '../../support/with-nats.ts';
import { folderWith, removeFolders } from '../deployments/shop.ts';
import {
  createTenant,
  POLICY,
  startMarkedRuns,
  storeMarkedData,
  TOOLS,
  tagsIn,
} from './marked-tenant.ts';

afterAll(removeFolders);

const NAMES = ['a', 'b', 'c'];
const MARKERS = ['ACMEMARK', 'ADAMARK', 'OTHERMARK'];
const IN_NATS =
  'actorkey body business child code document error event fact file flow id input item kvkey kvvalue label large note output passage reminder signal state storage storagekey schedule webhook payload eventid'.split(
    ' ',
  );
const ofErased = (hits: readonly string[]) => hits.filter((hit) => !hit.startsWith('OTHERMARK'));

/** A skill that writes a file, and sends a request to the test's own service. */
const scribe = (capabilities: object) => ({
  'scribe/skill.json': JSON.stringify({
    ...manifestOf('scribe', '1.0.0'),
    effects: 'idempotent',
    capabilities,
  }),
  'scribe/index.ts': `export default async ({ file, body, url }, ctx) => {
    await ctx.fs.write('a.txt', file);
    return (await ctx.http.request({ url, method: 'POST', body })).status;
  };`,
});

withNats.describe('three nodes', () => {
  test('erase a tenant and a label through a failover, and so does the node that was down', async () => {
    const service = await webService();
    onTestFinished(service.close);
    const http = { hosts: [service.host], methods: ['POST'] };
    const folder = folderWith({ 'policy.cedar': POLICY, ...scribe({ fs: 'write', http }) });
    const options = { policyFile: join(folder, 'policy.cedar'), tools: TOOLS };
    await using cluster = await NatsNodes.open();
    const nodes = new Map();
    for (const name of NAMES) nodes.set(name, await cluster.start(name, options));
    const leader = NAMES.find((name) => ownedBy(nodes.get(name)).includes(0));
    const entry = NAMES.find((name) => name !== leader);
    const [node, dataDir] = [nodes.get(entry), cluster.dataDir(entry)];
    await using gateway = await serveNode(node, dataDir);
    await using app = await connect({ url: gateway.url, key: gateway.keyOf('default', 'admin') });
    for (const [tenant, mark] of [
      ['acme', 'ACMEMARK'],
      ['acme.eu', 'OTHERMARK'],
    ]) {
      await createTenant(app.tenant(tenant), mark);
      await startMarkedRuns(app.tenant(tenant), mark);
      await storeMarkedData(app.tenant(tenant), mark);
      const input = {
        file: `${mark}-file`,
        body: `${mark}-body`,
        url: `http://${service.host}/echo`,
      };
      const steps = [
        { id: 'write', skill: join(folder, 'scribe'), input },
        { id: 'wait', skill: 'signal', input: { name: 'go' }, needs: ['write'] },
      ];
      const grants = { fs: 'write', http: { ...http, privateAddresses: true } };
      for (const each of nodes.values())
        await startSuspended(each, {
          tenant,
          grants,
          target: { kind: 'plan', plan: { plan: 'files', steps } },
        });
    }
    await startMarkedRuns(app.tenant('acme.eu'), 'ADAMARK');
    const labels = { customer: 'ADAMARK-label' };
    const files = {
      'paid.ts': workflowSource('paid', '', { on: ['paid'] }),
      'held.ts': workflowSource('held', "await ctx.signal('go');"),
    };
    const queued = app.tenant('queued');
    await queued.configure({ runsAtOnce: 1 });
    await queued.deploy({ files });
    const publish = async (id) =>
      (await queued.publish('paid', `ADAMARK-${id}`, { id, labels })).runs[0];
    await queued.run((await publish('started')).id).result();
    await queued.start('held');
    expect((await publish('waiting')).state).toBe('waiting');
    // This erasure makes the partitions take snapshots, which other nodes then cache.
    await (await app.start('hello', { name: 'Ada' }, { id: 'first' })).result();
    expect((await app.erase({ run: 'first' })).erased.runs).toBe(1);
    for (const bytes of Object.values(valueIn(await node.storage.of('acme'))))
      expect(bytes).toBeGreaterThan(0);

    const onDisks = (names = NAMES) =>
      names.flatMap((name) => searchFolder(cluster.dataDir(name), MARKERS));
    const inNats = () => searchNats(cluster.url, dataDir, MARKERS);
    const inBackup = () => searchNewBackup(dataDir, MARKERS);
    for (const hits of [await inNats(), await inBackup()])
      expect(tagsIn(hits, 'ACMEMARK')).toEqual(expect.arrayContaining(IN_NATS));
    expect(tagsIn(await inNats(), 'ADAMARK')).toEqual(
      expect.arrayContaining(['started', 'waiting']),
    );
    for (const place of [
      'logs',
      'workspaces',
      'journal.db',
      'runs.db',
      'partitions.db',
      'actor-partitions.db',
    ])
      expect(ofErased(onDisks()).join()).toContain(`/${place}`);

    const begun = Promise.withResolvers<void>();
    const deleting = app
      .tenant('acme')
      .delete({ onProgress: ({ erased }) => erased.runs > 0 && begun.resolve() });
    await begun.promise;
    await nodes.get(leader).close({ graceMs: 0 });
    await cluster.stop(leader);
    const byLabel = await app.tenant('acme.eu').erase({ label: 'customer=ADAMARK-label' });
    expect(byLabel.erased.runs).toBe(7);
    expect((await queued.erase({ label: 'customer=ADAMARK-label' })).erased.runs).toBe(2);
    const report = await deleting;
    expect(report.remains.filter(({ name }) => name).map(({ kind }) => kind)).toEqual(['node']);
    expect(
      ofErased([...onDisks(NAMES.filter((name) => name !== leader)), ...(await inNats())]),
    ).toEqual([]);
    expect(ofErased(onDisks([leader]))).not.toEqual([]);

    // The remaining tenant's tool never returns, so its partition may not move back.
    const returned = await cluster.launch(leader, options);
    const isBack = () => ownedBy(returned).length > 0 && node.facts().members.includes(returned.id);
    await until('the node has rejoined', isBack, 60_000);
    const later = await app.erase({ run: 'none' });
    expect(later.remains.filter(({ name }) => name)).toEqual([]);
    expect(ofErased(onDisks())).toEqual([]);
    for (const hits of [await inNats(), await inBackup()]) {
      expect(ofErased(hits)).toEqual([]);
      expect(tagsIn(hits, 'OTHERMARK')).toEqual(expect.arrayContaining(IN_NATS));
    }
    expect(tagsIn(onDisks(), 'OTHERMARK')).toEqual(expect.arrayContaining(['log', 'actorlog']));
    expect(valueIn(await node.storage.of('acme')).total).toBe(0);
    for (let at = 0; at < 8; at++)
      expect(
        await app.tenant('acme.eu').actor('box', `OTHERMARK-actorkey ${at}`).call.put(''),
      ).toBe(2);
  }, 900_000);
});
