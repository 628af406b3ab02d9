/** Migrations that are wrong, one-way or too large, through ramps and rollbacks. Each test has a tenant of its own. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type App, connect } from '../../../entry/app.ts';
import { until } from '../../support/until.ts';
import { ACTOR, folderWith, removeFolders, WORKFLOW } from './shop.ts';

let app: App;
vi.setConfig({ testTimeout: 60_000 });
beforeAll(async () => {
  const node = { threads: 1, log: { level: 'error' }, http: { port: 0 } } as const;
  app = await connect({ dataDir: folderWith(), node });
});
afterAll(async () => {
  await app.close();
  removeFolders();
});

async function tenant(name: string) {
  const own = app.tenant(name);
  await own.configure({});
  return own;
}

/** `order` calls a method of the actor that its signal names. */
const code = (options: string, methods = '') => ({
  files: {
    'cart.ts': `${ACTOR}${WORKFLOW}const only = (type) => ({ '~standard': { version: 1, vendor: 'test',
  validate: (value) => (typeof value === type ? { value } : { issues: [{ message: type }] }) } });
export const cart = defineDurableActor({ kind: 'cart', ${options},
  methods: { read: (state) => state, set: (state, fields) => void Object.assign(state, fields), ${methods} } });
export const order = workflow('order', async (ctx) => {
  const [key, method] = await ctx.signal('go');
  return ctx.actor('cart', key)[method]();
}, { capabilities: { actor: { kinds: ['cart'] } } });`,
  },
});
const EUROS = 'state: () => ({ euros: 0 })';
const cents = (factor: number, down = `({ euros: cents / ${factor} })`) =>
  `version: 2, state: () => ({ cents: 0, currency: 'EUR' }), migrations: { 2: ({ euros }) => ({ cents: euros * ${factor} }) }` +
  (down && `, downMigrations: { 2: ({ cents }) => ${down} }`);
const messagesOf = ({ impact }) =>
  impact.map(({ severity, message }) => `${severity}: ${message}`).join('\n');
const waits = (run) =>
  until('the run waits', async () => (await run.status()).code === 'TOOL_MISSING');

test.for(['withdraw', 'rollBack', 'ramp'])(
  'an idle actor gets the corrected migration after the wrong one has ended by a %s',
  async (way) => {
    const acme = await tenant(`corrected-${way}`.toLowerCase());
    const ada = acme.actor('cart', 'ada').call;
    const first = await acme.deploy(code(EUROS));
    await ada.set({ euros: 5 });
    const wrong = await acme.deploy(code(cents(10)), way === 'ramp' ? { share: 1 } : {});
    expect(await ada.read()).toMatchObject({ cents: 50 });
    if (way === 'withdraw') await acme.deployments.withdraw('main', wrong.version);
    if (way === 'rollBack') await acme.deployments.rollBack('main', first.version);
    await acme.deploy(code(cents(100)));
    expect(await ada.read()).toEqual({ cents: 500, currency: 'EUR' });
  },
);

test('an idle actor keeps what a down migration would drop if the migration was right', async () => {
  const acme = await tenant('unchanged');
  const ada = acme.actor('cart', 'ada').call;
  await acme.deploy(code(EUROS));
  await ada.set({ euros: 5 });
  const bad = await acme.deploy(code(cents(100), 'broken: () => 1'));
  await ada.set({ currency: 'CHF' });
  expect(messagesOf(await acme.deployments.withdraw('main', bad.version))).toContain(
    'warning: The down migration of cart from state version 2 to 1 drops data for 1 of 1',
  );
  await acme.deploy(code(cents(100)));
  expect(await ada.read()).toEqual({ cents: 500, currency: 'CHF' });
});

test('a version that does not serve an actor does not migrate it for good', async () => {
  const acme = await tenant('one-way');
  const ada = acme.actor('cart', 'ada').call;
  await acme.deploy(code(EUROS, 'add: () => 1'));
  await ada.set({ euros: 5 });
  const oneWay = code(cents(100, ''), 'put: () => 2');
  const canary = await acme.deploy(oneWay, { share: 1 });
  expect(messagesOf(canary)).toContain('error: Only one of the two versions has put, add of cart');
  const run = await acme.start('order');
  await acme.actor('cart', 'bob').call.set({ cents: 1 });
  expect(messagesOf(await acme.deployments.withdraw('main', canary.version))).toContain(
    'that work waits until a version with the method is current',
  );
  await run.signal('go', ['ada', 'put']);
  await waits(run);
  expect([await ada.add(), await ada.read()]).toEqual([1, { euros: 5 }]);
  const fixed = await acme.deploy(code(cents(100, ''), 'put: () => 3'));
  expect(messagesOf(fixed)).toContain('its migration of 1 cart actor has no way back');
  expect(await run.result()).toBe(3);
});

test('a withdrawn version finishes its calls only where its migration loses nothing', async () => {
  const acme = await tenant('lossy');
  const [ada, bob] = ['ada', 'bob'].map((key) => acme.actor('cart', key).call);
  await acme.deploy(code(EUROS));
  const bad = await acme.deploy(code(cents(100), 'put: () => 2'));
  const [lossy, lossless] = [await acme.start('order'), await acme.start('order')];
  await acme.deployments.withdraw('main', bad.version);
  await Promise.all([ada.set({ coupon: 'PAID' }), bob.set({ euros: 5 })]);
  await Promise.all([lossy.signal('go', ['ada', 'put']), lossless.signal('go', ['bob', 'put'])]);
  expect(await lossless.result()).toBe(2);
  await waits(lossy);
  expect(await ada.read()).toEqual({ euros: 0, coupon: 'PAID' });
});

test('the default of a new field does not keep an old run from its method', async () => {
  const acme = await tenant('defaults');
  await acme.deploy(code(EUROS, 'add: () => 1'));
  const run = await acme.start('order');
  await acme.deploy(code(cents(100)));
  await acme.actor('cart', 'ada').call.set({ cents: 500 });
  await run.signal('go', ['ada', 'add']);
  expect(await run.result()).toBe(1);
});

test.for([
  ['is too large', "({ text: 'x'.repeat(89000) })", 'exceeds the limit'],
  ['never ends', '{ for (;;); }', 'CPU'],
])('an actor stays on its code if its migration %s', async ([name, result, reason]) => {
  const acme = await tenant(name.replaceAll(' ', '-'));
  const ada = acme.actor('cart', 'ada').call;
  await acme.deploy(code(EUROS));
  await ada.set({ euros: 5 });
  const migration = `version: 2, limits: { cpuMs: 200 }, migrations: { 2: () => ${result} }`;
  expect(messagesOf(await acme.deploy(code(migration)))).toMatch(new RegExp(`error: .*${reason}`));
  expect(await ada.set({ euros: 6 }).then(ada.read)).toEqual({ euros: 6 });
});

test('a check tries the way back, and the states that removed code has left', async () => {
  const acme = await tenant('checked');
  const ada = acme.actor('cart', 'ada').call;
  await acme.deploy(code(EUROS));
  await ada.set({ euros: 5 });
  expect(messagesOf(await acme.deploy(code(cents(100, 'missing.euros'))))).toContain(
    'warning: A rollback would leave actors on this code',
  );
  await ada.set({ cents: 1 });
  await acme.deployments.delete('main');
  expect(messagesOf(await acme.deploy(code(EUROS), { dryRun: true }))).toMatch(
    /error: 1 cart actor at state version 2 cannot migrate back/,
  );
});

test('a durable message whose payload a later schema refuses goes to the version that has sent it', async () => {
  const acme = await tenant('schema');
  const taking = (type: string) => `${EUROS}, input: { put: only('${type}') }`;
  const put = 'put: (state, value) => void (state.got = value)';
  const pass = "pass: (_, __, ctx) => void ctx.send('cart', 'bob', 'put', 'tea')";
  await acme.deploy(code(taking('string'), `${put}, ${pass}`));
  const run = await acme.start('order');
  await acme.deploy(code(taking('number'), put));
  await run.signal('go', ['ada', 'pass']);
  await until(
    'the message',
    async () => (await acme.actor('cart', 'bob').call.read()).got === 'tea',
  );
});
