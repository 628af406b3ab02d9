/** The name that a deployment gets from its package.json, and services that would share one. */
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { type App, connect } from '../../../entry/app.ts';
import { scanDeployment } from '../../../skills/index.ts';
import { built, folderWith, removeFolders, WORKFLOW } from './shop.ts';

const node = { threads: 1, log: { level: 'error' }, http: { port: 0 } } as const;
let dataDir: string;
let app: App;

beforeAll(async () => {
  dataDir = folderWith();
  app = await connect({ dataDir, node });
});
afterAll(async () => {
  await app.close();
  removeFolders();
});

const subscriber = (name: string): string =>
  `${WORKFLOW}export default workflow('${name}', async () => 1, { on: ['paid'] });`;

async function tenant(name: string) {
  const own = app.tenant(name);
  await own.configure({});
  const started = async () => (await own.publish('paid', {})).runs.map((run) => run.workflow);
  return { deploy: own.deploy, started };
}

it.each([
  ['a byte order mark', '\uFEFF{ "name": "billing" }', 'billing'],
  ['a byte order mark and CRLF', '\uFEFF{\r\n"name": "@acme/billing"\r\n}\r\n', 'acme-billing'],
  ['no name', '\uFEFF{ "type": "module" }', 'shop'],
])('names a deployment below a package.json with %s', async (_, text, name) => {
  const root = folderWith({ 'app/package.json': text, 'app/flows/a.ts': subscriber('a') });
  expect(valueIn(await scanDeployment(join(root, 'app/flows'))).name).toBe(name);
});

it('reads a built deployment with a byte order mark', async () => {
  const root = folderWith({ 'a.ts': subscriber('packed') });
  const workflows = join(root, 'workflows.json');
  writeFileSync(workflows, `\uFEFF${JSON.stringify(await built(root))}`);
  await using own = await connect({ dataDir, node, workflows });
  expect(await (await own.start('packed')).result()).toBe(1);
});

it.each([
  ['named', '{ "name": "company" }', 'flows'],
  ['unnamed', '{ "private": true }', 'flows'],
  ['deep', '{ "name": "company" }', 'src/infrastructure/durable-execution/workflows'],
])('refuses a second service until it has a name (project: %s)', async (kind, text, below) => {
  const root = folderWith({
    'package.json': text,
    [`billing/${below}/a.ts`]: subscriber('bill'),
    [`mail/${below}/a.ts`]: subscriber('thank'),
  });
  const { deploy, started } = await tenant(kind);
  await deploy(await built(join(root, 'billing', below)));
  const mail = await built(join(root, 'mail', below));
  for (const options of [{}, { share: 0.5 }, { dryRun: true }])
    await expect(deploy(mail, options)).rejects.toThrow(/DEPLOYMENT_REFUSED.*its own `name`/);
  expect(await started()).toEqual(['bill']);
  await deploy({ ...mail, name: 'mail' });
  expect((await started()).sort()).toEqual(['bill', 'thank']);
});

it('refuses a second service that shares a workflow with the first', async () => {
  const root = folderWith({
    'billing/a.ts': subscriber('bill'),
    'billing/b.ts': subscriber('audit'),
    'mail/a.ts': subscriber('thank'),
    'mail/b.ts': subscriber('audit'),
  });
  const { deploy, started } = await tenant('sharing');
  await deploy(await built(join(root, 'billing')));
  await expect(deploy(await built(join(root, 'mail')))).rejects.toThrow(/lacks 1 of its 2 .* bill/);
  expect((await started()).sort()).toEqual(['audit', 'bill']);
});

it('accepts new code from a folder that has moved, and from one whose only workflow is renamed', async () => {
  const root = folderWith({ 'old/a.ts': subscriber('bill') });
  const { deploy, started } = await tenant('moved');
  await deploy(await built(join(root, 'old')));
  renameSync(join(root, 'old'), join(root, 'new'));
  writeFileSync(join(root, 'new/a.ts'), subscriber('bill').replace('=> 1', '=> 2'));
  await deploy(await built(join(root, 'new')));
  writeFileSync(join(root, 'new/a.ts'), subscriber('invoice'));
  await deploy(await built(join(root, 'new')));
  expect(await started()).toEqual(['invoice']);
});
