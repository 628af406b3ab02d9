import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { LIMITS, valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { realPorts } from '../../../host/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { resultOf, startPlatform, workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';
import { openBrowser, openTab, withChromium } from '../../support/with-chromium.ts';

const ticks = [];
const tools = { tick: { isPublic: true, run: (at) => ticks.push(at) } };
const platform = await startPlatform({ tools });
afterAll(() => platform.close());

const failsWith = (promise, code) => expect(promise).rejects.toMatchObject({ code });
const actorsOf = (kinds) => `import { defineDurableActor, typed } from 'skein/actor';
export const [${kinds}] = ${JSON.stringify(kinds)}.map((kind) => defineDurableActor({
  kind, state: () => ({ n: 0 }), events: { added: typed() }, capabilities: { actor: { kinds: ${JSON.stringify(kinds)} } },
  methods: {
    add: (state, _, ctx) => { ctx.publish('added', ctx.key); return [kind, ctx.key, ++state.n]; },
    pass: (_, to, ctx) => ctx.send(to, ctx.key, 'add'),
    loop: (_, __, ctx) => ctx.actor.ask(kind, ctx.key, 'add'),
  },
}));`;

it('limits a tenant at once, and confines its keys to it', async () => {
  const tenant = platform.app.tenant('limited');
  for (const request of [
    () => tenant.status(),
    () => tenant.start('hello'),
    () => tenant.suspend(),
  ])
    await failsWith(request(), 'TENANT_NOT_FOUND');
  await tenant.configure({ skills: [] });
  const { id, key } = await tenant.createKey('web');
  await using own = await connect({ url: platform.app.url, key });
  await failsWith(own.start('hello', { name: 'Ada' }), 'CAPABILITY_DENIED');
  await failsWith(own.tenant('limited').configure(), 'ROLE_MISSING');
  await failsWith(own.tenant('default').status(), 'ROLE_MISSING');
  await failsWith(tenant.createKey('more', { role: 'operator' }), 'ARGUMENT_INVALID');
  await tenant.configure();
  await resultOf(own, 'hello', { name: 'Ada' });
  expect([await tenant.revokeKey(id), await tenant.revokeKey(id)]).toEqual([true, false]);
  await failsWith(own.secrets.list(), 'API_KEY_REFUSED');
  expect((await Array.fromAsync(platform.app.tenants())).map(({ name }) => name)).toEqual([
    'default',
    'limited',
  ]);
});

it('holds the runs of a suspended tenant through a restart, and then finishes them', async () => {
  const loop =
    "for (let at = 0; at < 40; at++) { await ctx.call('tick', at); await ctx.sleep(50); }";
  const files = { 'loop.ts': workflowSource('loop', loop), 'actors.ts': actorsOf(['cart']) };
  const { key } = await (await platform.create('acme', {}, files)).createKey('web');
  const acme = () => platform.app.tenant('acme');
  await acme().start('loop', null, { id: 'loop' });
  await until('the first tick', () => ticks.length > 0);
  await acme().suspend();
  const held = ticks.length;
  await pause(500);
  await platform.restart();
  await using own = await connect({ url: platform.app.url, key });
  for (const client of [own, acme()]) {
    await failsWith(client.start('loop'), 'TENANT_SUSPENDED');
    await failsWith(client.actor('cart', 'a').call.add(), 'TENANT_SUSPENDED');
  }
  await failsWith(own.deploy({ files }), 'TENANT_SUSPENDED');
  await resultOf(platform.app, 'hello', { name: 'Ada' });
  expect((await own.run('loop').status()).error).toBeNull();
  expect(ticks.length).toBeLessThanOrEqual(held + 1);
  await acme().resume();
  await own.run('loop').result();
  expect(ticks).toEqual([...Array(40).keys()]);
});

it('hosts more actor kinds than a node has types, each for its tenant alone', async () => {
  const names = Array.from({ length: LIMITS.virtualKinds / 20 + 1 }, (_, at) => `t${at}`);
  for (const name of names) {
    const kinds = ['cart', ...Array.from({ length: 19 }, (_, at) => `${name}k${at}`)];
    const tenant = await platform.create(name, {}, { 'actors.ts': actorsOf(kinds) });
    expect(await tenant.actor('cart', 'a/b').call.add()).toEqual(['cart', 'a/b', 1]);
  }
  await platform.restart();
  const tenant = platform.app.tenant('t0');
  expect(await tenant.actor('cart', 'a/b').call.add()).toEqual(['cart', 'a/b', 2]);
  await failsWith(tenant.actor('t1k0', 'a').call.add(), 'SKILL_NOT_FOUND');
  await expect(tenant.actor('cart', 'a/b').call.loop()).rejects.toThrow(
    /DEADLOCK.*: cart [\w.-]+\/a\/b waits for cart /,
  );
  await tenant.actor('cart', 'a/b').call.pass('t0k3');
  const events = tenant.actor('t0k3', 'a/b').events({ after: 0 });
  expect((await events.next()).value).toMatchObject({ type: 'added', payload: 'a/b' });
  await events.return();
  const headers = { authorization: `Bearer ${(await tenant.createKey('web')).key}` };
  const get = async (path) => (await fetch(`${platform.app.url}/v1/${path}`, { headers })).json();
  const { types } = await get('actor-types');
  expect(types).toHaveLength(20);
  expect(types.filter(({ active }) => active).map(({ kind }) => kind)).toEqual(['cart', 't0k3']);
  expect((await get('actor-types/cart/actors')).actors).toMatchObject([{ key: 'a/b' }]);
});

it('stores no upload that was waiting when its tenant was deleted', async () => {
  const tenant = await platform.create('leaving');
  const uploads = Array.from({ length: 20 }, (_, at) =>
    tenant
      .deploy({ files: { 'a.ts': workflowSource('a', `return ${at};`) } })
      .catch(({ code }) => code),
  );
  await Promise.race(uploads);
  await tenant.delete();
  await tenant.configure();
  expect(await Promise.all(uploads)).toContain('TENANT_SUSPENDED');
  expect(await tenant.deployments.list()).toEqual([]);
});

describe('the CLI', () => {
  const keys = {};
  const local = (...args) => skeinInProcess(args, platform.dataDir);
  const remote = (role, ...args) => {
    vi.stubEnv('SKEIN_URL', platform.app.url);
    vi.stubEnv('SKEIN_API_KEY', keys[role]);
    return skeinInProcess(args, `${platform.dataDir}/elsewhere`);
  };
  const names = ['digest:customer-0001', 'digest:customer-0002', 'digest:customer-0003'];

  beforeAll(async () => {
    const tenant = await platform.create('listed', {}, { 'a.ts': workflowSource('a', '') });
    for (const name of names) await tenant.schedules.set(name, { workflow: 'a', every: '30d' });
    keys.runner = (await tenant.createKey('web')).key;
    const store = new ApiKeys(platform.dataDir, realPorts);
    for (const role of ['operator', 'admin'])
      keys[role] = valueIn(
        store.create({ name: role, tenant: 'default', role, expiresAtMs: null }),
      );
    await platform.restart();
  }, 120_000);

  it('explains an empty list of runs by a misspelt tenant', async () => {
    expect((await local('runs', '--tenant', 'lsted')).stderr).toContain('Check its spelling');
  });

  it('lists the tenants at a URL', async () => {
    expect((await remote('admin', 'tenants')).stdout).toMatch(/^listed +active$/m);
  });

  it('reports that a stopped data directory cannot list all tenants', async () => {
    const { stdout, stderr } = await skeinInProcess(['tenants'], `${platform.dataDir}/stopped`);
    expect(stderr).toContain('needs a running node');
    expect(stdout).not.toContain('No tenants');
    expect(await local('tenants')).toMatchObject({
      stdout: expect.stringContaining('listed'),
      stderr: '',
    });
  });

  it.each([
    ['a data directory', local],
    ['a URL', (...args) => remote('admin', ...args)],
  ])("pages through a tenant's schedules at %s", async (_, skein) => {
    expect((await skein('schedules')).stdout).toMatch(/^No configured schedules.*--tenant NAME/s);
    const first = await skein('schedules', '--tenant', 'listed', '--limit', '2');
    expect(first.stdout.match(/digest:\S+/g)).toEqual(names.slice(0, 2));
    const [, after] = /--after (\S+)/.exec(first.stderr);
    const rest = await skein('schedules', '--tenant', 'listed', '--after', after, '--json');
    expect([JSON.parse(rest.stdout).map(({ name }) => name), rest.stderr]).toEqual([
      [names[2]],
      '',
    ]);
    const steer = (action, ...flags) =>
      skein('schedules', action, names[0], '--tenant', 'listed', ...flags);
    expect((await steer('pause', '--limit', '2')).code).toBe(2);
    expect(JSON.parse((await steer('pause', '--json')).stdout).isPaused).toBe(true);
    expect(JSON.parse((await steer('resume', '--json')).stdout).isPaused).toBe(false);
  });

  it("lists the schedules of a key's own tenant", async () => {
    for (const args of [[], ['--tenant', 'listed']])
      expect((await remote('runner', 'schedules', ...args)).stdout.match(/digest:\S+/g)).toEqual(
        names,
      );
    expect(await remote('operator', 'schedules', '--json')).toMatchObject({
      code: 0,
      stdout: '[]\n',
    });
  });

  it.each([
    ['runner', 'alerts', /with the role operator,/],
    ['runner', 'tenants', /with the role admin,/],
    ['operator', 'schedules --tenant listed', /with the role admin,/],
  ])('tells a key of the role %s which role `%s` needs', async (role, command, advice) => {
    expect((await remote(role, ...command.split(' '))).stderr).toMatch(advice);
  });

  it('changes no trigger through the route that carries its requests', async () => {
    const body = { kind: 'deleteSchedule', tenant: 'listed', id: names[0] };
    const response = await fetch(`${platform.app.url}/v1/control`, {
      method: 'POST',
      headers: { authorization: `Bearer ${keys.admin}`, 'content-type': 'application/json' },
      body: JSON.stringify({ method: 'POST', path: '/v1/triggers', body }),
    });
    expect((await response.json()).detail).toContain("only on the node's machine");
  });
});

withChromium("the console with a customer's key", () => {
  it('shows its usage, webhooks and waiting events, and no skill that it lacks', async () => {
    const files = { 'a.ts': workflowSource('sync', '', { on: ['paid'] }) };
    const tenant = await platform.create('watcher', { offers: { tools: [] } }, files);
    await resultOf(tenant, 'sync');
    await tenant.configure({ offers: { tools: [] }, skills: [] });
    await tenant.publish('paid', null, { id: 'order-7' });
    const { url } = await tenant.webhooks.set('payments', { event: 'paid', scheme: 'stripe' });
    const { key } = await tenant.createKey('web', { role: 'reader' });
    await using browser = await openBrowser();
    const page = await browser.newPage();
    const open = (name) => openTab(page, name);
    await page.goto(`${platform.app.url}/#key=${key}`);
    expect(await page.getByLabel('usage').locator('[data-name=Runs]').textContent()).toBe('1');
    await open('Workflows');
    expect(await page.getByLabel('webhooks').textContent()).toContain(url);
    expect(await page.getByLabel('waiting events').textContent()).toMatch(/order-7.*sync/);
    // The list shows a total only for a run that has been suspended.
    await page.route(/\/v1\/runs\?/, async (route) => {
      const response = await route.fetch();
      const json = await response.json();
      for (const run of json.runs) run.startedAt = new Date(0).toISOString();
      await route.fulfill({ response, json });
    });
    await open('Runs');
    const total = page.locator('.run-list .total');
    expect(await total.evaluate((each) => getComputedStyle(each).display)).toBe('block');
    await page.unrouteAll({ behavior: 'wait' });
    await page.goto(`${platform.app.url}/#/skills`);
    await page.getByText('No skills are available').waitFor();
    await page.goto(`${platform.app.url}/#/plans`);
    expect(await page.getByLabel('Plan (YAML or JSON)').inputValue()).toBe('');
  });
});
