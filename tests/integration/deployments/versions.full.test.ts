import { afterAll, beforeAll, expect, test } from 'vitest';
import { type TenantId, valueIn } from '../../../contracts/index.ts';
import { type App, connect } from '../../../entry/app.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { serveNode } from '../../support/run-gateway.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { untilState, workflowNode } from '../../support/workflows.ts';
import { folderWith, removeFolders, shop } from './shop.ts';

afterAll(removeFolders);

const by = 'an operator';
let node: SkeinNode;
let gateway: Awaited<ReturnType<typeof serveNode>>;
let v1: App;
let v2: App;
let first: string;
let second: string;

const replica = (tenant: string, release?: string) =>
  connect({ url: gateway.url, key: gateway.keyOf(tenant), workflows: release && shop(release) });
const resultOf = async (app: App, name: string) => (await app.start(name, {})).result();
const runsOf = async (deployment: string) =>
  valueIn(
    await node.query({ kind: 'runs', label: `skein/deployment=${deployment}`, limit: 100 }),
  ).map(({ runId }) => runId);

beforeAll(async () => {
  const dataDir = folderWith();
  node = await workflowNode({ dataDir });
  gateway = await serveNode(node, dataDir);
  v1 = await replica('acme', 'v1');
  v2 = await replica('acme', 'v2');
  const [{ versions = [] } = {}] = valueIn(await node.deployments.list('acme'));
  [second = '', first = ''] = versions.map(({ version }) => `shop@${version}`);
});

afterAll(async () => {
  await Promise.all([v1?.close(), v2?.close()]);
  await gateway[Symbol.asyncDispose]();
  await node.close();
});

test('a deployment has the exported definitions of all files but tests', async () => {
  expect(valueIn(await node.deployments.list('acme'))[0]?.versions[0]).toMatchObject({
    workflows: [
      'addItem',
      'countVisit',
      'failInV1',
      'oneAtATime',
      'processOrder',
      'renew',
      'whichRelease',
    ],
    actors: ['alarm', 'shopCart'],
  });
});

test('a run finds its children in its own version, and versions share ctx.kv', async () => {
  expect(await resultOf(v2, 'countVisit')).toBe('v2:1');
  const run = await v1.start('processOrder', {});
  await run.signal('go');
  const { children, started } = (await run.result()) as { children: unknown; started: string };
  expect(children).toEqual(['v1', 'v1', 'v1:2']);
  expect(await v1.run(started).result()).toBe('v1');
  expect(await runsOf(first)).toHaveLength(6);
});

test('starts without a version, plan steps and actors use the current version', async () => {
  const plan = { plan: 'ask', steps: [{ id: 'which', skill: 'whichRelease' }] };
  for (const target of [
    { kind: 'skill', skill: 'whichRelease' },
    { kind: 'plan', plan },
  ] as const)
    expect(await node.execute({ target, tenant: 'acme' as TenantId })).toMatchObject({
      value: 'v2',
    });
  expect(await resultOf(v1, 'addItem')).toBe('v2:1');
});

test('versions share IDs, business keys and concurrency limits', async () => {
  await v1.start('whichRelease', {}, { id: 'once' });
  expect(await (await v2.start('whichRelease', {}, { id: 'once' })).result()).toBe('v1');
  const holder = await v1.start('oneAtATime', {}, { key: 'a' });
  expect((await v2.start('oneAtATime', {}, { key: 'a' })).id).toBe(holder.id);
  const queued = await v2.start('oneAtATime', {});
  await until('the run is queued', async () =>
    JSON.stringify(await queued.status()).includes('concurrency'),
  );
  await Promise.all([holder.signal('go'), queued.signal('go', 'done')]);
  expect(await queued.result()).toBe('done');
});

test('a continuation moves to the current version if it asks to', async () => {
  const run = await v1.start('renew', { upgrade: true });
  await run.signal('go');
  expect(await run.result()).toBe('v2');
  expect(await runsOf(second)).toContain((await run.status()).id);
});

test('an upgrade moves a run, its label and its later children', async () => {
  const run = await v1.start('processOrder', {});
  await untilState(node, run.id, 'waiting');
  expect(valueIn(await node.runs.upgrade(run.id, { by })).isChanged).toBe(true);
  await run.signal('go');
  expect(await run.result()).toMatchObject({
    children: ['v2', 'v2', expect.stringMatching(/^v2/)],
  });
  expect(await runsOf(second)).toContain(run.id);
});

test('a retry and a fork keep the version unless they ask for new code', async () => {
  const run = await v1.start('failInV1', {});
  await expect(run.result()).rejects.toThrow('a bug');
  const report = JSON.stringify(await node.query({ kind: 'run', run: run.id }));
  expect(report).toContain('order.ts:6');
  expect(report).toContain('await ctx.sleep(1);');
  const fork = async (skills: boolean) =>
    valueIn(await node.runs.fork(run.id, { by, from: 'sleep-1', skills })).runId;
  const [same, moved] = [await fork(false), await fork(true)];
  await expect(v1.run(same).result()).rejects.toThrow('a bug');
  expect(await v1.run(moved).result()).toBe('v2');
  valueIn(await node.runs.retry(run.id, { by, skills: true }));
  await untilState(node, run.id, 'succeeded');
  expect(await runsOf(first)).toContain(same);
  expect(await runsOf(second)).toEqual(expect.arrayContaining([moved, run.id]));
});

test('another tenant neither sees nor runs a deployment, and may use its names', async () => {
  const headers = { authorization: `Bearer ${gateway.keyOf('other')}` };
  const send = async (path: string, body?: object) =>
    (
      await fetch(gateway.url + path, {
        headers,
        ...(body && { method: 'POST', body: JSON.stringify(body) }),
      })
    ).json();
  expect(await send('/v1/deployments')).toEqual({ deployments: [] });
  expect(await send('/v1/runs', { skill: 'renew' })).toMatchObject({ code: 'SKILL_NOT_FOUND' });
  expect(await send('/v1/runs', { skill: 'renew', deployment: first })).toMatchObject({
    code: 'DEPLOYMENT_NOT_FOUND',
  });
  const message = { skill: 'shopCart', key: 'a', type: 'add', tenant: 'other' as TenantId };
  expect(await node.actors.ask(message)).toMatchObject({ error: { code: 'SKILL_NOT_FOUND' } });
  await using other = await replica('other', 'own');
  expect(await resultOf(other, 'addItem')).toBe('own:1');
  expect(await resultOf(other, 'countVisit')).toBe('own:1');
  expect(await resultOf(v2, 'addItem')).toMatch(/^v2/);
}, 30_000);

test('a replica restores its deleted version, which does not become current', {
  ...NIGHTLY,
  timeout: 60_000,
}, async () => {
  await using old = await replica('late', 'v1');
  valueIn(await node.deployments.remove('late', 'shop', by));
  await using _ = await replica('late', 'v2');
  expect(await resultOf(old, 'whichRelease')).toBe('v1');
  expect(await resultOf(old, 'addItem')).toBe('v2:1');
});
