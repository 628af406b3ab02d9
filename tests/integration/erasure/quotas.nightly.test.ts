/** The storage quotas of tenants, through `skein/app`. */
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { serveNode } from '../../support/run-gateway.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import { workflowNode } from '../../support/workflows.ts';
import { ACTOR, built, folderWith, removeFolders, WORKFLOW } from '../deployments/shop.ts';
import { POLICY } from './marked-tenant.ts';

afterAll(removeFolders);

const SOURCE = `${WORKFLOW}${ACTOR}
export const echo = workflow('echo', async (ctx, input) => input);
export const patient = workflow('patient', async (ctx) => {
  const text = await ctx.child(echo, await ctx.signal('go'));
  return [text, await ctx.kv.set('a', 'b').catch((error) => error.code)];
}, { capabilities: { kv: true } });
const codeOf = (call) => call.then(() => 'ok', (error) => error.code);
export const box = defineDurableActor({
  kind: 'box',
  capabilities: { kv: true, memory: { agents: ['clerk'] } },
  state: () => ({ text: '' }),
  methods: {
    resize: (state, size) => void (state.text = 'x'.repeat(size)),
    size: (state) => state.text.length,
    set: (state, size, ctx) => codeOf(ctx.kv.set('a', 'x'.repeat(size))),
    index: (state, id, ctx) => codeOf(ctx.memory.index({ agent: 'clerk', passages: [{ id, text: 'word '.repeat(600) }] })),
    unindex: (state, id, ctx) => codeOf(ctx.memory.unindex({ agent: 'clerk', ids: [id] })),
  },
});`;
const REFUSED = { code: 'QUOTA_EXCEEDED' };
const policyFile = () => join(folderWith({ 'policy.cedar': POLICY }), 'policy.cedar');

async function checkQuotas(node: SkeinNode, dataDir: string): Promise<void> {
  await using gateway = await serveNode(node, dataDir);
  await using app = await connect({ url: gateway.url, key: gateway.keyOf('default', 'admin') });
  const workflows = await built(folderWith({ 'all.ts': SOURCE }));
  const [acme, other] = [app.tenant('acme'), app.tenant('other')];
  for (const tenant of [acme, other]) {
    await tenant.configure({ memoryBytes: 5_000 });
    valueIn(await node.deployments.deploy(tenant.name, { ...workflows, access: 'public' }));
  }
  const box = acme.actor('box', 'a').call;
  expect([await box.index('a'), await box.index('b')]).toEqual(['ok', REFUSED.code]);
  expect([await other.actor('box', 'a').call.index('b'), await box.unindex('a')]).toEqual([
    'ok',
    'ok',
  ]);
  await until('there is room again', async () => (await box.index('b')) === 'ok', 40_000);

  await box.set(50_000);
  await box.resize(40_000);
  await acme.schedules.set('later', { workflow: 'echo', every: '100d', input: 'x'.repeat(20_000) });
  const open = await acme.start('patient');
  await (await acme.start('echo', 'x'.repeat(300_000), { id: 'large' })).result();
  const bytes = async () => valueIn(await node.storage.of('acme'));
  await until('the run is measured', async () => (await bytes()).runs > 600_000, 40_000);
  expect(await bytes()).toMatchObject({
    runs: expect.closeTo(600_000, -5),
    kv: 50_003,
    actors: expect.closeTo(60_500, -3),
  });
  await acme.configure({ storageBytes: 100_000 });
  await expect(acme.start('echo')).rejects.toMatchObject(REFUSED);
  await expect(box.resize(41_000)).rejects.toMatchObject(REFUSED);
  expect([await box.size(), await box.set(51_000), await box.set(49_000)]).toEqual([
    40_000,
    REFUSED.code,
    'ok',
  ]);
  await box.resize(39_000);
  await open.signal('go', 'late');
  expect(await open.result()).toEqual(['late', REFUSED.code]);
  expect(await (await other.start('echo', 1)).result()).toBe(1);

  await Promise.all([acme.erase({ run: 'large' }), acme.erase({ run: open.id })]);
  await until('the erasures are measured', async () => (await bytes()).runs === 0, 40_000);
  expect((await bytes()).total).toBeGreaterThan(100_000);
  expect(await (await acme.start('echo', 2)).result()).toBe(2);
}

test('a full tenant cannot add data, finishes its runs and can free space', async () => {
  const dataDir = join(folderWith(), 'data');
  const node = await workflowNode({ dataDir, policyFile: policyFile() });
  onTestFinished(() => node.close());
  await checkQuotas(node, dataDir);
}, 180_000);

withNats.describe('in a cluster', () => {
  test('the same quotas apply', async () => {
    await using cluster = await NatsNodes.open();
    await checkQuotas(await cluster.start('a', { policyFile: policyFile() }), cluster.dataDir('a'));
  }, 240_000);
});
