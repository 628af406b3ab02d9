/** A platform keeps the errors of its tools and its locked deployments from a customer. */
import { afterAll, describe, expect, it, vi } from 'vitest';
import { ControlClient } from '../../../api/control/client.ts';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { resultOf, startPlatform, workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';
import { folderWith, removeFolders } from '../deployments/shop.ts';
import { customerOf, failedRun } from './customers.ts';

vi.setConfig({ testTimeout: 180_000 });
const run = () => {
  throw Object.assign(new Error('cannot reach db.internal'), { sql: 'SELECT 1 -- db.internal' });
};
const errors = [];
const platform = await startPlatform({
  tools: { find: { isPublic: true, showError: false, run } },
  node: { log: { level: 'info' } },
  onError: (error) => errors.push(error),
});
const acme = await platform.create('acme', {});
const customer = await customerOf(platform, acme);
const own = await connect({ url: platform.app.url, key: customer.key });
afterAll(async () => {
  await own.close();
  await platform.close();
  removeFolders();
});

it('a hidden error reaches the platform, and nothing that the customer can read', async () => {
  const body = `await ctx.call('find').catch((error) => console.log('caught', error, { ...error }));
await ctx.call('find');`;
  await own.deploy({ name: 'finder', files: { 'finder.ts': workflowSource('finder', body) } });
  const view = await failedRun(own, 'finder');
  expect(view.error).toMatchObject({
    code: 'TOOL_THREW',
    detail: expect.stringContaining('an internal error'),
  });
  await until('the log line is written', async () =>
    (await customer.skein('logs')).stdout.includes('caught'),
  );
  const client = new SkeinClient({ url: platform.app.url, key: customer.key });
  const seen = [view, await Array.fromAsync(client.events(view.id))];
  for (const args of [
    ['logs'],
    ['failures'],
    ['runs', 'show', view.id],
    ['trace', view.id],
    ['export', view.id, '-'],
  ])
    seen.push(await customer.skein(...args, '--json'));
  expect(seen.slice(2).map(({ code }) => code)).toEqual([0, 0, 0, 0, 0]);
  expect(JSON.stringify(seen)).not.toContain('db.internal');
  expect(errors[0]).toMatchObject({
    message: expect.stringContaining(view.id),
    cause: { sql: expect.any(String) },
  });
  const node = new ControlClient(platform.dataDir);
  const lines = await node.post('/v1/queries', { kind: 'logs', of: [view.id], limit: 100 });
  expect(JSON.stringify(valueIn(lines))).toContain('db.internal');
});

describe('a locked deployment', async () => {
  const meter = (owner) => `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({ kind: 'meter', state: () => ({}), methods: { owner: () => '${owner}' } });`;
  const filesOf = (owner) => ({
    'bill.ts': workflowSource('bill', `return '${owner}';`),
    'meter.ts': meter(owner),
  });
  const caller = workflowSource(
    'caller',
    `return [await ctx.child('bill'), await ctx.actor('meter', 'b').owner()];`,
    { capabilities: { actor: { kinds: ['meter'] } } },
  );
  // The customer has used the names before, and keeps that version.
  const earlier = await own.deploy({
    name: 'mine',
    files: { ...filesOf('customer'), 'caller.ts': caller },
  });
  await own.deploy({ name: 'mine', files: { 'other.ts': workflowSource('other', 'return 1;') } });
  const first = await acme.deploy({ name: 'billing', files: filesOf('first') }, { isLocked: true });
  const second = await acme.deploy({ name: 'billing', files: filesOf('platform') });
  const refused = (request) =>
    expect(request).rejects.toMatchObject({ code: 'DEPLOYMENT_REFUSED' });

  it("cannot be replaced, rolled back, withdrawn, pinned, removed or read with the tenant's key", async () => {
    const { deployments } = own;
    await refused(own.deploy({ name: 'billing', files: filesOf('customer') }));
    await refused(own.deploy({ name: 'billing', files: filesOf('customer') }, { isLocked: false }));
    await refused(deployments.rollBack('billing', first.version));
    await refused(deployments.ramp('billing', first.version, 1));
    await refused(deployments.withdraw('billing', second.version));
    await refused(deployments.delete('billing'));
    await refused(deployments.files('billing'));
    for (const flags of [['--pin', first.version], ['--unpin'], ['--remove']])
      expect(
        (await customer.skein('workflows', 'deployments', 'billing', ...flags)).stderr,
      ).toContain('has locked');
    const claim = { name: 'billing', by: 'me', access: 'all', isPlatform: true };
    const removed = await customer.control.post('/v1/tenants/acme/deployments/remove', claim);
    expect(removed.error.code).toBe('DEPLOYMENT_REFUSED');
    expect(await deployments.list()).toContainEqual(
      expect.objectContaining({ name: 'billing', current: second.version, isLocked: true }),
    );
  });

  it('cannot be shadowed by a new deployment, by an earlier version, or by naming a version', async () => {
    for (const [file, source] of Object.entries(filesOf('customer')))
      await refused(own.deploy({ name: 'shadow', files: { [file]: source } }));
    await refused(own.deployments.rollBack('mine', earlier.version));
    const start = async (workflow, deployment) => {
      const response = await fetch(`${platform.app.url}/v1/runs?waitMs=30000`, {
        method: 'POST',
        headers: { authorization: `Bearer ${customer.key}`, 'content-type': 'application/json' },
        body: JSON.stringify({ workflow, deployment }),
      });
      const { output, error } = await response.json();
      return output ?? error;
    };
    expect(await start('bill', `mine@${earlier.version}`)).toBe('platform');
    expect(await start('bill', `billing@${first.version}`)).toBe('platform');
    expect(await start('caller', `mine@${earlier.version}`)).toEqual(['platform', 'platform']);
  });

  it('has actors whose state only the platform can replace', async () => {
    await own.actor('meter', 'a').call.owner();
    const replace = (tenant) => tenant.actorRepairs.replaceState('meter', 'a', {});
    await expect(replace(own)).rejects.toMatchObject({ code: 'ROLE_MISSING' });
    await replace(acme);
  });

  it("is not in the tenant's exports, and only an admin key can create one", async () => {
    const bill = await own.start('bill');
    await bill.result();
    expect((await customer.skein('export', bill.id, '-')).stderr).toContain('ROLE_MISSING');
    const files = { 'x.ts': workflowSource('x', 'return 1;') };
    await refused(own.deploy({ name: 'x', files }, { isLocked: true }));
  });

  it('can be read, rolled back and deleted by the platform, but not unlocked', async () => {
    expect(await acme.deployments.files('billing')).toEqual(filesOf('platform'));
    await refused(acme.deploy({ name: 'billing', files: filesOf('third') }, { isLocked: false }));
    await acme.deployments.rollBack('billing', first.version);
    expect(await resultOf(own, 'bill')).toBe('first');
    await acme.deployments.delete('billing');
    await own.deploy({ name: 'billing', files: filesOf('customer') });
  });

  it('is created by `skein workflows deploy --lock`, also from a version that is stored already', async () => {
    const folder = folderWith({ 'audit.ts': workflowSource('audit', 'return 1;') });
    const deploy = ['workflows', 'deploy', folder, '--name', 'audit', '--tenant', 'acme'];
    expect((await customer.skein(...deploy)).code).toBe(0);
    expect((await customer.skein(...deploy, '--lock')).stderr).toContain('only an admin key');
    expect((await skeinInProcess([...deploy, '--lock'], platform.dataDir)).code).toBe(0);
    await refused(own.deployments.delete('audit'));
  });
});
