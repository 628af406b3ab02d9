/** `skein dev` runs a workflow of an application, with that application's tools and secrets. */
import { once } from 'node:events';
import { chmodSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { type App, connect } from '../../entry/app.ts';
import { writeTree } from '../support/file-tree.ts';
import { dataDir, finished, skein, startSkein } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const project = dataDir();
const data = join(project.path, '.skein');
const echo = createServer(({ headers }, response) => {
  response.end(headers.authorization === 'the-stored-value' ? 'authorized' : 'unauthorized');
});
let host: string;

beforeAll(async () => {
  await once(echo.listen(0, '127.0.0.1'), 'listening');
  host = `127.0.0.1:${echo.address().port}`;
  const flow = (
    name: string,
    more = '',
  ) => `export const ${name} = workflow('${name}', async (ctx) => {
    const response = await fetch('http://${host}/', { headers: { authorization: '{{secret.crm}}' } });
    return (await ctx.call('charge')) + ' and ' + (await response.text());
  }, { capabilities: { http: { hosts: ['${host}'] }, ${more} } });`;
  const IMPORT = "import { workflow } from 'skein/workflow';";
  writeTree(project.path, {
    'workflows/orders.ts': `${IMPORT}${flow('order')}${flow('refund')}`,
    'workflows/orders.test.ts': "import { test } from 'node:test'; test('runs', () => {});",
    'workflows/requesting.ts': `${IMPORT}${flow('requesting', "secret: { names: ['crm'] }")}`,
  });
});
afterAll(() => {
  echo.close();
  project.remove();
});

const TOOLS = { charge: () => 'charged' };

async function startApplication(tools = {}): Promise<App> {
  const node = { threads: 1, log: { level: 'error' }, http: { port: 0 } } as const;
  const app = await connect({ dataDir: data, node, tools });
  await app.secrets.set('crm', { value: 'the-stored-value', hosts: [host], plain: true });
  return app;
}

/** Returns a function that waits for a text in the command's output. */
function dev(file: string, ...flags: string[]): (text: string) => Promise<void> {
  const child = startSkein(['dev', join(project.path, 'workflows', file), '--yes', ...flags], data);
  const ended = finished(child);
  onTestFinished(() => Promise.all([child.kill('SIGINT'), ended]));
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => {
      output += chunk;
    });
  return async (text) => {
    const hasEnded = () => output.includes(text) || /^error|unauthorized/m.test(output);
    await until(`the output contains ${text}`, hasEnded, 90_000);
    expect(output).toContain(text);
  };
}

it('runs, checks and tests one of several exports beside the running application', async () => {
  await using _app = await startApplication(TOOLS);
  const printed = dev('orders.ts#refund');
  await printed('"charged and authorized"');
  await printed('types ok, 1 passed');
}, 180_000);

it('calls the tools of a replica', async () => {
  await using node = await startApplication();
  const key = (await skein(['keys', 'create', 'web', '--tools', '*'], data)).stdout.trim();
  const headers = { authorization: `Bearer ${key}` };
  await until('the key works', async () => (await fetch(`${node.url}/v1/caller`, { headers })).ok);
  const workflows = join(project.path, 'workflows');
  await using _replica = await connect({ url: node.url, key, workflows, tools: TOOLS });
  await dev('orders.ts#order')('"charged and authorized"');
}, 180_000);

it('loads and reloads --tools, and lets no placeholder hide a stored secret', async () => {
  await (await startApplication()).close();
  const secrets = `crm: { value: replace-this-text, hosts: ['${host}'], plain: true }\n`;
  const tools = (text: string) => `export const tools = { charge: () => '${text}' };`;
  writeTree(project.path, { '.dev.secrets': secrets, 'tools.mjs': tools('first') });
  chmodSync(join(project.path, '.dev.secrets'), 0o600);
  const printed = dev('requesting.ts', '--tools', join(project.path, 'tools.mjs'));
  await printed('"first and authorized"');
  writeTree(project.path, { 'tools.mjs': tools('second') });
  await printed('"second and authorized"');
  expect(readFileSync(join(project.path, '.dev.secrets'), 'utf8')).toBe(secrets);
}, 180_000);
