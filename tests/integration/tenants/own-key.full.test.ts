/** A customer finds, fixes and retries a failure with the CLI and a runner key of its tenant. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { FAILING_SHOP } from '../../support/failing-shop.ts';
import { startCrm, startPlatform, workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';
import { folderWith, removeFolders } from '../deployments/shop.ts';
import { customerOf, failedRun } from './customers.ts';

vi.setConfig({ testTimeout: 180_000 });
const crm = await startCrm();
const platform = await startPlatform({ node: { log: { level: 'info' } } });
const acme = await platform.create('acme', { offers: { privateHosts: [crm.host] } });
await acme.secrets.set('crm', { value: 'secret-of-acme', hosts: [crm.host], plain: true });
const { skein, key } = await customerOf(platform, acme);
const root = folderWith();
afterAll(async () => {
  await platform.close();
  crm.close();
  removeFolders();
});

async function output(...args) {
  const { code, stdout, stderr } = await skein(...args);
  expect(code, stdout + stderr).toBe(0);
  return stdout + stderr;
}

/** Writes a deployment with one workflow, deploys it, and returns its file and its version. */
async function deploy(name, body) {
  const [folder, capabilities] = [
    join(root, name),
    { http: { hosts: [crm.host], methods: ['POST'] } },
  ];
  const file = join(folder, `${name}.ts`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(file, workflowSource(name, body, { capabilities }));
  const { stdout } = await skein('workflows', 'deploy', folder, '--name', name, '--json');
  return { file, version: JSON.parse(stdout).version };
}

const POST = `await fetch('http://${crm.host}/' + input.id, { method: 'POST', headers: { authorization: '{{secret.crm}}' } });
console.log('posted', input.id);`;
const postsOf = (id) => crm.requests.filter(({ url }) => url === `/${id}`);

it('a run that fails after its POST is diagnosed, replayed locally and retried without a second POST', async () => {
  await deploy('sync', `${POST}\nreturn input.customer.name;`);
  const run = await failedRun(acme, 'sync', { id: 'order-1' }, { id: 'order-1' });
  expect(await output('workflows', 'ls')).toMatch(/sync +deployed/);
  expect(await output('runs')).toContain(run.id);
  expect(await output('runs', 'show', 'order-1')).toContain('sync.ts:5');
  expect(await output('runs', 'show', 'order-1', '--step', run.steps[0].step)).toContain(crm.host);
  expect(await output('failures')).toContain('WORKFLOW_THREW');
  expect(await output('trace', run.id)).toContain('failed with WORKFLOW_THREW');
  expect(await output('traces')).toContain(run.correlationId);
  await until('the log line is written', async () =>
    (await skein('logs', '--run', 'order-1')).stdout.includes('posted'),
  );
  await output('logs');
  const { node } = JSON.parse((await skein('logs', '--json')).stdout.split('\n')[0]);
  expect(await output('logs', '--node', node)).toContain('posted');
  const byName = await skein('logs', '--node', 'first');
  expect(byName.stderr.replaceAll(/\s+/g, ' ')).toContain(
    "only an operator's key can look up a name",
  );

  const exported = join(root, 'run.json');
  await output('export', 'order-1', exported);
  expect(readFileSync(exported, 'utf8')).not.toContain('secret-of-acme');
  expect(await output('replay', exported)).toContain('same');
  const { file } = await deploy('sync', `${POST}\nreturn input.customer?.name ?? 'guest';`);
  expect(await output('replay', 'order-1', '--with', file)).toContain('guest');

  expect(await output('runs', 'retry', 'order-1', '--new-code')).not.toContain('skein up');
  expect(await acme.run('order-1').result()).toBe('guest');
  expect(postsOf('order-1')).toHaveLength(1);
});

it('a run that threw before its first step is retried with new code through every interface', async () => {
  await deploy('early', `throw new Error('too early');`);
  const ids = ['by-cli', 'client', 'app'];
  for (const id of ids) await failedRun(acme, 'early', { id }, { id });
  const { file } = await deploy('early', `${POST}\nreturn 'fixed';`);
  expect((await skein('replay', 'by-cli', '--with', file)).stdout).toContain('goes on to http');
  const { url } = platform.app;
  await output('runs', 'retry', 'by-cli', '--new-code');
  await new SkeinClient({ url, key }).retry('client', { newCode: true });
  await using app = await connect({ url, key });
  await app.run('app').retry({ newCode: true });
  for (const id of ids) {
    expect(await acme.run(id).result()).toBe('fixed');
    expect(postsOf(id)).toHaveLength(1);
  }
});

it("a filter retries the tenant's failures with new code, and none of another tenant", async () => {
  const files = { 'bulk.ts': workflowSource('bulk', `throw new Error('of globex');`) };
  const globex = await platform.create('globex', {}, files);
  const foreign = await failedRun(globex, 'bulk', {}, { id: 'bulk-1' });
  await deploy('bulk', `${POST}\nthrow new Error('a bug');`);
  const ids = ['bulk-1', 'bulk-2'];
  for (const id of ids) await failedRun(acme, 'bulk', { id }, { id });
  expect(await output('runs', '--workflow', 'bulk', '--count')).toMatch(/\b2\b/);
  await deploy('bulk', POST);
  await output('runs', 'retry', '--since', '1h', '--workflow', 'bulk', '--new-code');
  for (const id of ids) {
    await acme.run(id).result();
    expect(postsOf(id)).toHaveLength(1);
  }
  expect(await output('runs', 'jobs', '--json')).toContain('runner-of-acme');
  expect(await globex.run('bulk-1').status()).toEqual(foreign);
});

it('new code that would issue other steps is refused, and the run stays failed', async () => {
  await deploy('other', `${POST}\nthrow new Error('late');`);
  await failedRun(acme, 'other', { id: 'diverges' }, { id: 'diverges' });
  await deploy('other', `await ctx.sleep('1s');\n${POST}`);
  const retried = acme.run('diverges').retry({ newCode: true });
  await expect(retried).rejects.toMatchObject({ code: 'WORKFLOW_DIVERGED' });
  expect(postsOf('diverges')).toHaveLength(1);
});

it('the key starts a run, follows it with its stream, and repeats a start only once', async () => {
  await deploy('greet', `ctx.emit('a greeting'); await ctx.signal('go'); return input.name;`);
  const start = ['run', 'greet', '--input', '{"name":"Ada"}', '--idempotency-key', 'once'];
  const detached = await skein(...start, '--label', 'shop=tea', '--detach', '--json');
  const { runId, durability } = JSON.parse(detached.stdout);
  expect(durability).toBe('fsynced');
  expect((await acme.runs.list({ labels: { shop: 'tea' } })).runs).toMatchObject([{ id: runId }]);
  await output('runs', 'signal', runId, 'go');
  const followed = await output('runs', 'follow', runId);
  for (const text of ['Ada', 'a greeting', 'sent signal go']) expect(followed).toContain(text);
  expect(followed).not.toMatch(/undefined|NaN/);
  expect(await output(...start, '--label', 'shop=tea')).toContain(runId);
  expect(await output('run', 'hello', '--input', '{"name":"Ada"}')).not.toMatch(/undefined|NaN/);
});

it('the key pins, withdraws and removes the versions of its tenant', async () => {
  const [first, second] = [await deploy('tags', 'return 1;'), await deploy('tags', 'return 2;')];
  const tags = (...flags) => output('workflows', 'deployments', 'tags', ...flags);
  expect(await tags('--pin', first.version)).toMatch(new RegExp(`${first.version} +pinned`));
  await tags('--promote', second.version);
  expect(await tags('--withdraw', second.version)).toContain(`tags@${first.version} is current`);
  expect(await tags('--remove')).toContain('removed');
});

it("the key calls, lists and diagnoses the tenant's own actors, and not another's of the same name", async () => {
  const initech = await platform.create('initech', {});
  for (const tenant of [acme, initech]) {
    await tenant.deploy({ name: 'shop', files: FAILING_SHOP });
    await expect(tenant.actor('cart', `of-${tenant.name}`).call.pay()).rejects.toThrow(
      'bad tax table',
    );
  }
  await until('the turn is logged', async () => (await output('logs')).includes('of-acme'));
  const add = ['actors', 'ask', 'cart', 'of-acme', 'add', '--idempotency-key', 'once'];
  expect([await output(...add), await output(...add)]).toEqual(['1\n', '1\n']);
  expect((await skein(...add, '--tenant', 'initech')).stderr).toContain('ROLE_MISSING');
  for (const command of ['failures', 'logs', 'actors ls']) {
    const text = await output(...command.split(' '));
    expect(text).toContain('of-acme');
    expect(text).not.toContain('initech');
  }
});

it('the policy decides about each change, under the name that the public API uses', async () => {
  const { version } = await deploy('denied', `throw new Error('a bug');`);
  await failedRun(acme, 'denied', {}, { id: 'denied' });
  const forbidden = [
    'askActor',
    'createRun',
    'retryRun',
    'createJob',
    'createDeployment',
    'deleteDeployment',
  ].map(
    (name) =>
      `@id("${name}") forbid (principal, action == Action::"api.call", resource == Operation::"${name}");`,
  );
  const policy = ['@id("all") permit (principal, action, resource);', ...forbidden].join('\n');
  writeFileSync(join(platform.dataDir, 'policy.cedar'), policy);
  await platform.restart();
  const customer = await customerOf(platform, platform.app.tenant('acme'));
  for (const command of [
    'run denied',
    'actors ask cart of-acme add',
    'runs retry denied --new-code',
    'runs retry --since 1h',
    `workflows deployments denied --promote ${version}`,
    `workflows deployments denied --pin ${version}`,
    'workflows deployments denied --remove',
  ])
    expect((await customer.skein(...command.split(' '))).stderr).toContain('POLICY_DENIED');
});
