import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, expect, it } from 'vitest';
import { connect } from '../../../app.ts';
import { LIMITS } from '../../../contracts/index.ts';
import { resultOf, startPlatform, workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';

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
  await expect(tenant.actor('cart', 'a/b').call.loop()).rejects.toThrow('DEADLOCK');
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
