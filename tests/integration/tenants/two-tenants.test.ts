/** Two tenants use the same names for everything. The full tier has each feature in depth. */
import { afterAll, expect, it } from 'vitest';
import { ControlClient } from '../../../api/control/client.ts';
import { valueIn } from '../../../contracts/index.ts';
import { resultOf, startCrm, startPlatform, workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';

const crm = await startCrm();
const platform = await startPlatform();
const node = new ControlClient(platform.dataDir);
afterAll(async () => {
  await platform.close();
  crm.close();
});

async function create(name) {
  const body = `await fetch('http://${crm.host}/code-of-${name}', { headers: { authorization: '{{secret.crm}}' } });`;
  const options = { on: ['order.paid'], capabilities: { http: { hosts: [crm.host] } } };
  const files = { 'sync.ts': workflowSource('sync', body, options) };
  const tenant = await platform.create(name, { offers: { privateHosts: [crm.host] } }, files);
  await tenant.secrets.set('crm', { value: `secret-of-${name}`, hosts: [crm.host], plain: true });
  return tenant;
}
const [acme, globex] = [await create('acme'), await create('globex')];

async function publish(tenant, id) {
  const { runs } = await tenant.publish('order.paid', {}, { id });
  await tenant.run(runs[0].id).result();
  return tenant.run(runs[0].id).status();
}
const audit = async (filter) =>
  valueIn(
    await node.post('/v1/queries', { kind: 'audit', limit: 1_000, withChanges: true, ...filter }),
  );

it("an event runs its tenant's code once, with its tenant's secret, and is counted for it", async () => {
  for (const tenant of [acme, globex, acme]) await publish(tenant, '1');
  expect(crm.requests).toMatchObject([
    { url: '/code-of-acme', authorization: 'secret-of-acme' },
    { url: '/code-of-globex', authorization: 'secret-of-globex' },
  ]);
  expect(
    await acme.usage({ from: new Date(Date.now() - 86_400_000).toISOString().slice(0, 10) }),
  ).toMatchObject({ runs: 1, calls: 1 });
});

it('the trace of a run names its tenant', async () => {
  const { correlationId } = await publish(globex, '1');
  const spans = valueIn(await node.get(`/v1/traces/${correlationId}`));
  expect(spans.find(({ name }) => name === 'run').attributes['skein.tenant']).toBe('globex');
});

it('an upload cannot import a file of the node, and the previous version stays', async () => {
  const files = { 'sync.ts': "\nexport { default } from '../package.json';" };
  await expect(acme.deploy({ files })).rejects.toMatchObject({
    code: 'SKILL_BUILD_FAILED',
    position: { file: 'sync.ts', line: 2 },
  });
  await resultOf(acme, 'sync');
});

it('an erasure and a suspension affect one tenant only', async () => {
  const [own, other] = [await publish(acme, '1'), await publish(globex, '1')];
  expect((await acme.erase({ label: 'skein/event-id=1' })).erased).toMatchObject({ runs: 1 });
  await expect(acme.run(own.id).status()).rejects.toMatchObject({ code: 'RUN_NOT_FOUND' });
  expect(await globex.run(other.id).status()).toMatchObject({ state: 'succeeded' });
  await acme.suspend();
  await expect(publish(acme, '2')).rejects.toMatchObject({ code: 'TENANT_SUSPENDED' });
  await publish(globex, '2');
});

it('every audit record has a tenant, by which it is found', async () => {
  const halt = {
    id: 'h-0123456789abcdef',
    reach: 'local',
    reason: 'test',
    by: 'ada',
    timeoutMs: 10_000,
  };
  valueIn(await node.post('/v1/halts', { ...halt, scope: { kind: 'tenant', name: 'acme' } }));
  // A halt does not wait for the disk.
  await until('the halt is in the audit log', async () =>
    (await audit({})).some(({ type }) => type === 'halt.ordered'),
  );
  const all = await audit({});
  const selected = await Promise.all(['acme', 'globex', '*'].map((tenant) => audit({ tenant })));
  expect(selected.flat()).toEqual(expect.arrayContaining(all));
  expect(selected[0].map(({ type }) => type)).toEqual(
    expect.arrayContaining([
      'tenant.changed',
      'secret.changed',
      'policy.permitted',
      'erasure.finished',
      'halt.ordered',
    ]),
  );
});

it("a tenant's secret goes into a form only once its owner has listed the field", async () => {
  const body = `const body = new URLSearchParams({ client_secret: '{{secret.crm}}' });
    return (await fetch('http://${crm.host}/token', { method: 'POST', body })).status;`;
  const options = { capabilities: { http: { hosts: [crm.host], methods: ['POST'] } } };
  await globex.deploy({ files: { 'login.ts': workflowSource('login', body, options) } });
  const before = crm.requests.length;
  await expect(resultOf(globex, 'login')).rejects.toThrow('bodyFields');
  expect(crm.requests).toHaveLength(before);
  const allowed = { hosts: [crm.host], plain: true, bodyFields: ['client_secret'] };
  await globex.secrets.set('crm', { value: 'secret-of-globex', ...allowed });
  expect(await globex.secrets.list()).toMatchObject([allowed]);
  expect(await resultOf(globex, 'login')).toBe(200);
  expect(crm.bodies.at(-1)).toBe('client_secret=secret-of-globex');
});
