/** What a node refuses, what an upload may do, and how the CLI, MCP and the console show it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { ApiKeys, startHttpServer } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { testWorkflow } from '../../../entry/testing.ts';
import { realPorts, realProcesses } from '../../../host/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { openBrowser, openTab, withChromium } from '../../support/with-chromium.ts';
import { workflowNode } from '../../support/workflows.ts';
import { ACTOR, built, folderWith, removeFolders, shop, WORKFLOW } from './shop.ts';

afterAll(removeFolders);

vi.setConfig({ testTimeout: 60_000 });

const dataDir = folderWith({ 'tenants.yaml': 'tenants:\n  limited: { skills: [hello] }\n' });
const keys = new ApiKeys(dataDir, realPorts);
const SERVES = { serves: { tools: ['*'] } };
let node: SkeinNode;
let url: string;
let created = 0;

const keyOf = (tenant: string, more: object = {}): string =>
  valueIn(
    keys.create({ name: `key ${created++}`, tenant, role: 'runner', expiresAtMs: null, ...more }),
  );
const flow = (name: string, body = '1', options = '{}'): string =>
  `${WORKFLOW}export const a = workflow('${name}', async (ctx, input) => ${body}, ${options});`;
const actor = (kind: string): string =>
  `${ACTOR}export const b = defineDurableActor({ kind: '${kind}', methods: { get: () => 1 } });`;
const skein = (...args: string[]) => skeinInProcess(args, dataDir);

beforeAll(async () => {
  const tools = { internal: () => 'internal', open: { isPublic: true, run: () => 'open' } };
  const actorGrants = { secret: { names: ['token'], reveal: true } };
  node = await workflowNode({ dataDir, tools, actorGrants, control: true, http: { port: 0 } });
  // This gateway shares `keys`, so it knows a new key at once.
  const place = { dataDir, host: '127.0.0.1', port: 0, extensions: [] };
  const server = valueIn(await startHttpServer({ ...place, keys, ports: realPorts, version: '1' }));
  url = server.url;
  const file = join(folderWith({ 'a.ts': flow('registered') }), 'a.ts');
  valueIn(await node.register(valueIn(await node.describe(file))));
  return async () => {
    await server.close();
    await node.close();
  };
}, 60_000);

test.each([
  ['no definition', { 'a.ts': 'export const a = 1;' }, /^SKILL_BUILD_FAILED.*no file exports/],
  [
    'no export',
    { 'a.ts': flow('a').replace('export', '') },
    /^SKILL_BUILD_FAILED.*no file exports/,
  ],
  [
    'a package that needs sockets',
    {
      'a.ts': `import 'driver';\n${flow('a', '1')}`,
      'package.json': '{ "dependencies": { "driver": "1" } }',
      'node_modules/driver/package.json': '{ "name": "driver", "version": "1.0.0" }',
      'node_modules/driver/index.js': 'module.exports = class extends ({}) {};',
    },
    /The package driver threw.*use it in a tool/,
  ],
  ['a syntax error', { 'sub/a.ts': flow('a', '+') }, /^SKILL_BUILD_FAILED: sub\/a.ts:2:/],
  [
    'two workflows of one name',
    { 'a.ts': flow('a'), 'b.ts': flow('a') },
    /two workflows are named a \(b.ts:2:/,
  ],
  [
    'two actors of one name',
    { 'a.ts': actor('a'), 'b.ts': actor('a') },
    /two actors are named a \(b.ts:2:/,
  ],
  ['an actor named like a workflow', { 'a.ts': flow('a'), 'b.ts': actor('a') }, /b.ts: .* in a.ts/],
  [
    'a request to leave the sandbox',
    { 'a.ts': flow('a', '1', '{ sandbox: false }') },
    /^MANIFEST_INVALID: a.ts/,
  ],
  ['a call of a path', { 'a.ts': flow('a', "ctx.call('./b')") }, /cannot call the path/],
  ['a registered name', { 'a.ts': flow('registered') }, /^DEPLOYMENT_REFUSED/],
])('a folder with %s is refused', async (_, files, message) => {
  await expect(
    connect({ url, key: keyOf('mistaken'), workflows: folderWith(files) }),
  ).rejects.toThrow(message);
  expect(valueIn(await node.deployments.list('mistaken'))).toEqual([]);
});

test('the role, the terms of the tenant, the form of an upload and its names are checked', async () => {
  const workflows = await built(folderWith({ 'a.ts': flow('sync') }));
  const hello = await built(folderWith({ 'a.ts': flow('hello', "'mine'") }));
  await using _ = await connect({ url, key: keyOf('checked'), workflows });
  await using own = await connect({
    url,
    key: keyOf('checked'),
    workflows: hello,
    name: 'greeter',
  });
  expect(await (await own.start('hello', {})).result()).toBe('mine');
  expect(await (await own.start('sync', {})).result()).toBe(1);
  const version = '0'.repeat(12);
  for (const [code, more] of [
    ['ROLE_MISSING', { key: keyOf('checked', { role: 'reader' }) }],
    ['CAPABILITY_DENIED', { key: keyOf('limited') }],
    ['DEPLOYMENT_REFUSED', { key: keyOf('limited'), workflows: hello }],
    ['DEPLOYMENT_REFUSED', { name: 'second' }],
    ['ARGUMENT_INVALID', { name: 'a@b' }],
    ['ARGUMENT_INVALID', { workflows: {} }],
    ['FILE_UNREADABLE', { workflows: join(dataDir, 'missing') }],
    ['PACKAGE_TAMPERED', { workflows: { ...workflows, version } }],
    ['PACKAGE_INVALID', { workflows: { ...workflows, version, code: 'damaged' } }],
  ] as const)
    await expect(connect({ url, key: keyOf('checked'), workflows, ...more })).rejects.toMatchObject(
      { code },
    );
  const signedOnly = { dataDir: folderWith(), node: { requireSigned: true }, workflows };
  await expect(connect(signedOnly)).rejects.toMatchObject({ code: 'SIGNATURE_REFUSED' });
});

test('decompresses an upload in a parser process, not in the node', async () => {
  using starts = vi.spyOn(realProcesses, 'start');
  const workflows = { name: 'damaged', version: '0'.repeat(12), code: 'damaged' };
  await expect(connect({ url, key: keyOf('unpacked'), workflows })).rejects.toMatchObject({
    code: 'PACKAGE_INVALID',
  });
  expect(starts.mock.calls.flatMap(([{ args }]) => args).join()).toContain('unpack-process');
});

test('an upload calls only the tools that its key allows, and gets no grants of the operator', async () => {
  const calls = 'Promise.all(input.map((tool) => ctx.call(tool).catch((error) => error.code)))';
  const reader = `${ACTOR}export default defineDurableActor({ kind: 'reader',
    capabilities: { secret: { names: ['token'], reveal: true } }, methods: { get: (s, _, ctx) => ctx.secret.get('token') } });`;
  const workflows = await built(folderWith({ 'a.ts': flow('callAll', calls), 'b.ts': reader }));
  await using _ = await connect({
    url,
    key: keyOf('tools', SERVES),
    tools: { charge: () => 'charge' },
  });
  const denied = 'CAPABILITY_DENIED';
  for (const [more, expected] of [
    [{}, ['open', denied, denied]],
    [SERVES, ['open', 'charge', denied]],
    [{ role: 'admin' }, ['open', 'charge', 'internal']],
  ] as const) {
    await using app = await connect({ url, key: keyOf('tools', more), workflows });
    expect(await (await app.start('callAll', ['open', 'charge', 'internal'])).result()).toEqual(
      expected,
    );
  }
  const message = { skill: 'reader', key: 'a', type: 'get', tenant: 'tools' };
  expect(await node.actors.ask(message)).toMatchObject({
    error: { code: denied, message: expect.stringContaining('name a secret') },
  });
  const typesOf = async (tenant: string) =>
    JSON.stringify(await new SkeinClient({ url, key: keyOf(tenant) }).actorTypes());
  expect(await typesOf('tools')).toContain('reader');
  expect(await typesOf('stranger')).not.toContain('reader');
});

test('a workflow and a tool can share a name', async () => {
  const workflows = await built(
    folderWith({
      'a.ts': flow('refund', "['workflow', await ctx.call('refund')]"),
      'b.ts': flow('both', "[await ctx.child('refund'), await ctx.call('refund')]"),
    }),
  );
  await using app = await connect({
    url,
    key: keyOf('twins', SERVES),
    workflows,
    tools: { refund: () => 'tool' },
  });
  expect(await (await app.start('both', {})).result()).toEqual([['workflow', 'tool'], 'tool']);
});

test('a packed folder has the version of its source, and an operator can roll back to it', async () => {
  const out = join(folderWith(), 'build/workflows.json');
  expect((await skein('skills', 'pack', shop('v1'), '--out', out)).stdout).toContain(
    '7 workflows and 2 actors',
  );
  const packed = JSON.parse(readFileSync(out, 'utf8'));
  const key = keyOf('default');
  await using stack = new AsyncDisposableStack();
  for (const workflows of [out, shop('v2'), packed, shop('v1')])
    stack.use(await connect({ url, key, workflows }));
  expect(JSON.parse((await skein('workflows', 'deployments', '--json')).stdout)).toMatchObject([
    { name: 'shop', versions: [{ replicas: 1 }, { version: packed.version, replicas: 3 }] },
  ]);
  const current = async () => (await skein('run', 'whichRelease', '--quiet')).stdout;
  expect(await current()).toContain('v2');
  expect(
    (await skein('workflows', 'deployments', 'shop', '--pin', packed.version)).stdout,
  ).toContain('pinned');
  expect(await current()).toContain('v1');
  expect((await skein('workflows', 'deployments', 'shop', '--pin', 'abc')).stderr).toContain(
    'no deployment shop@abc',
  );
  await skein('workflows', 'deployments', 'shop', '--unpin');
  const called = await fetch(`${node.httpUrl}/mcp`, {
    method: 'POST',
    headers: {
      authorization: `Bearer ${key}`,
      'content-type': 'application/json',
      accept: 'application/json, text/event-stream',
    },
    body: JSON.stringify({
      jsonrpc: '2.0',
      id: 1,
      method: 'tools/call',
      params: { name: 'whichRelease' },
    }),
  });
  expect(await called.text()).toContain('v2');
});

test('skein run and testWorkflow take one of the exports of a file', async () => {
  const parent = "export const b = workflow('askChild', (ctx) => ctx.child(a));";
  const child = flow(
    'readValue',
    "(await ctx.kv.get('a')) ?? 'empty'",
    '{ capabilities: { kv: true } }',
  );
  const file = join(folderWith({ 'two.ts': child + parent }), 'two.ts');
  expect((await skein('run', `${file}#askChild`, '--yes')).stdout).toContain('empty');
  expect((await skein('run', file)).stderr).toContain('two.ts#readValue');
  const run = await testWorkflow(new URL('#askChild', pathToFileURL(file)), {
    grants: { kv: true },
  });
  expect(run.value).toBe('empty');
  await expect(testWorkflow(`${file}#other`)).rejects.toThrow('exports readValue, askChild');
});

withChromium('the console', () => {
  test('shows versions and replicas, and links to the runs of a workflow', async () => {
    const key = keyOf('console', SERVES);
    await using v1 = await connect({
      url,
      key,
      workflows: await built(shop('v1')),
      tools: { charge: () => 1 },
    });
    await using v2 = await connect({
      url,
      key,
      workflows: await built(shop('v2')),
      tools: { ship: () => 1 },
    });
    const run = await v1.start('whichRelease', {});
    await Promise.all([v1.start('countVisit', {}), v2.start('whichRelease', {}), run.result()]);
    await using browser = await openBrowser();
    const page = await browser.newPage();
    await page.goto(`${url}/#key=${key}`);
    await openTab(page, 'Workflows');
    await page.getByLabel('replicas').getByText('charge').waitFor();
    const rows = page.getByLabel('versions of shop').locator('tbody tr');
    expect(await rows.first().textContent()).toContain('current');
    await rows.last().getByRole('link', { name: 'whichRelease' }).click();
    await expect
      .poll(() => page.locator('tbody .id').allTextContents(), { timeout: 10_000 })
      .toEqual([run.id]);
  });
});
