/** Erasure on a standalone node, through `skein/app`. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { type App, connect } from '../../../entry/app.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { searchFolder } from '../../support/marker-search.ts';
import { serveNode } from '../../support/run-gateway.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { workflowNode } from '../../support/workflows.ts';
import { folderWith, removeFolders } from '../deployments/shop.ts';
import {
  createTenant,
  POLICY,
  startMarkedRuns,
  storeMarkedData,
  TOOLS,
  tagsIn,
} from './marked-tenant.ts';

const folder = folderWith({ 'policy.cedar': POLICY });
const dataDir = join(folder, 'data');
let node: SkeinNode;
let gateway: Awaited<ReturnType<typeof serveNode>>;
let app: App;
let [adminKey, acmeKey] = ['', ''];

async function start(): Promise<void> {
  node = await workflowNode({ dataDir, policyFile: join(folder, 'policy.cedar'), tools: TOOLS });
  gateway = await serveNode(node, dataDir);
  adminKey ||= gateway.keyOf('default', 'admin');
  app = await connect({ url: gateway.url, key: adminKey });
}

async function stop(): Promise<void> {
  await app.close();
  await gateway[Symbol.asyncDispose]();
  await node.close({ graceMs: 0 });
}

const runsOf = async (tenant: string, more = {}) =>
  valueIn(await node.query({ kind: 'runs', tenant, limit: 1_000, ...more }));
const found = (marker: string) => searchFolder(dataDir, [marker]);

beforeAll(async () => {
  await start();
  acmeKey = await createTenant(app.tenant('acme'), 'ACMEMARK');
  await createTenant(app.tenant('acme.eu'), 'OTHERMARK');
}, 120_000);

afterAll(async () => {
  await stop();
  removeFolders();
});

test('a label erases finished and open runs with their children, and no others', async () => {
  const acme = app.tenant('acme');
  await startMarkedRuns(acme, 'ADAMARK');
  await startMarkedRuns(acme, 'ACMEMARK');
  expect(tagsIn(found('ADAMARK'), 'ADAMARK')).toEqual(
    expect.arrayContaining(['error', 'flow', 'input', 'item', 'large', 'log', 'note', 'signal']),
  );
  const label = 'customer=ADAMARK-label';
  expect((await app.tenant('acme.eu').erase({ label })).erased.runs).toBe(0);

  await using own = await connect({ url: gateway.url, key: acmeKey });
  const states: string[] = [];
  await expect(own.erase({ label: `${label}\n` })).rejects.toMatchObject({
    code: 'ARGUMENT_INVALID',
  });
  const report = await own.erase({ label }, { onProgress: ({ state }) => states.push(state) });
  expect(report).toMatchObject({ scope: 'label', erased: { runs: 7 } });
  expect([states[0], states.at(-1)]).toEqual(['deleting', 'done']);
  expect(found('ADAMARK')).toEqual([]);
  expect(await runsOf('acme')).toHaveLength(7);
  expect((await own.erase({ label })).erased.runs).toBe(0);
  expect(await node.erasures.report('acme.eu', report.id)).toMatchObject({
    error: { code: 'ERASURE_NOT_FOUND' },
  });
}, 180_000);

test('a run goes with its chain and its forks, and frees its ID', async () => {
  const acme = app.tenant('acme');
  const complete = async (mark: string) => {
    const run = await acme.start('order', { mark }, { id: 'order-1' });
    await run.signal('go');
    return run.result();
  };
  await complete('BOBMARK');
  const [last, first] = await runsOf('acme', { label: 'skein/id=order-1' });

  const fork = valueIn(await node.runs.fork(first.runId, { by: 'ada', from: 'hello-2' }));
  await acme.run(fork.runId).result();
  expect((await app.tenant('acme.eu').erase({ run: first.runId })).erased.runs).toBe(0);
  expect((await acme.erase({ run: last.runId })).erased.runs).toBe(5);
  expect(found('BOBMARK')).toEqual([]);
  await expect(acme.run('order-1').status()).rejects.toMatchObject({ code: 'RUN_NOT_FOUND' });
  expect(await complete('second')).toBe('second-output');
  expect(JSON.stringify(await Array.fromAsync(acme.run('order-1').stream()))).toContain(
    'second-item',
  );
  expect((await acme.erase({ run: 'order-1' })).erased.runs).toBe(3);
}, 180_000);

test('a paused parent whose child is erased gets an error once it is resumed', async () => {
  const acme = app.tenant('acme');
  const run = await acme.start('parent');
  await until('the parent waits', async () => (await run.status()).state === 'waiting');
  const [child, parent] = await runsOf('acme');
  valueIn(await node.runs.pause(parent.runId, 'ada'));
  expect((await acme.erase({ run: child.runId })).erased.runs).toBe(1);
  valueIn(await node.runs.resume(parent.runId));
  expect(await run.result({ signal: AbortSignal.timeout(15_000) })).toBe('RUN_NOT_FOUND');
}, 60_000);

test('an unclear target and a weak key are refused', async () => {
  for (const runs of [
    undefined,
    {},
    { label: 'ada' },
    { run: '' },
    { run: 'a', label: 'a=b' },
    { label: { a: 'b' } },
  ])
    await expect(app.tenant('acme').erase(runs)).rejects.toMatchObject({ status: 400 });
  await using own = await connect({ url: gateway.url, key: acmeKey });
  await using reader = await connect({ url: gateway.url, key: gateway.keyOf('default', 'reader') });
  await expect(own.tenant('acme').delete()).rejects.toMatchObject({ code: 'ROLE_MISSING' });
  await expect(reader.erase({ run: 'a' })).rejects.toMatchObject({ code: 'ROLE_MISSING' });
  const withoutHeader = await fetch(`${gateway.url}/v1/tenant/delete`, {
    method: 'POST',
    headers: { authorization: `Bearer ${adminKey}`, 'content-type': 'application/json' },
    body: '{"name":"acme"}',
  });
  expect(withoutHeader.status).toBe(400);
});

test('the deletion of a tenant continues after a restart, and its name starts empty', {
  ...NIGHTLY,
  timeout: 180_000,
}, async () => {
  await storeMarkedData(app.tenant('acme'), 'ACMEMARK');
  await storeMarkedData(app.tenant('acme.eu'), 'OTHERMARK');
  await Promise.all(
    Array.from({ length: 120 }, () => app.tenant('acme').start('broken', 'ACMEMARK')),
  );
  const request = { target: 'tenant', by: 'ada', idempotencyKey: 'once' } as const;
  const { id } = valueIn(await node.erasures.request('acme', request));
  await stop();
  await start();
  const report = await app.tenant('acme').delete();
  expect(report).toMatchObject({
    id,
    erased: { actors: 9, kvKeys: 1, memories: 2, deployments: 1 },
  });
  expect(found('ACMEMARK')).toEqual([]);
  await expect(app.tenant('acme').status()).rejects.toMatchObject({ code: 'TENANT_NOT_FOUND' });
  expect(valueIn(await node.storage.of('acme')).total).toBe(0);
  expect(JSON.stringify(await node.query({ kind: 'audit', limit: 1_000 }))).toMatch(
    /erasure\.finished/,
  );

  await createTenant(app.tenant('acme'), 'NEWMARK');
  expect(valueIn(await node.erasures.request('acme', request))).toEqual(report);
  for (const [name, mark, value, puts] of [
    ['acme', 'ACMEMARK', null, 1],
    ['acme.eu', 'OTHERMARK', 'OTHERMARK-kvvalue', 2],
  ]) {
    expect(await (await app.tenant(name).start('keep', mark)).result()).toBe(value);
    expect(await app.tenant(name).actor('box', `${mark}-actorkey 0`).call.put(mark)).toBe(puts);
  }
});
