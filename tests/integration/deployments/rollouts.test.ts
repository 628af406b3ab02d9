/** Actors, reminders, calls and events through deploys, ramps, withdrawals and rollbacks. Each test has a tenant of its own. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type App, connect } from '../../../entry/app.ts';
import { until } from '../../support/until.ts';
import { ACTOR, folderWith, removeFolders, WORKFLOW } from './shop.ts';

let app: App;
const handled: string[] = [];

beforeAll(async () => {
  const tools = { note: { isPublic: true, run: (text: string) => void handled.push(text) } };
  const node = { threads: 1, log: { level: 'error' }, http: { port: 0 } } as const;
  app = await connect({ dataDir: folderWith(), node, tools });
});
afterAll(async () => {
  await app.close();
  removeFolders();
});

async function tenant(name: string, quotas = {}) {
  const own = app.tenant(name);
  await own.configure(quotas);
  return own;
}

const cart = (options: string, workflows = '') => ({
  files: {
    'cart.ts': `${ACTOR}${WORKFLOW}export const cart = defineDurableActor({ kind: 'cart', ${options} });
      ${workflows}`,
  },
});
const order = (method: string) => `export const order = workflow('order', async (ctx, key) => {
    await ctx.signal('paid');
    return ctx.actor('cart', key).${method}('paid');
  }, { capabilities: { actor: { kinds: ['cart'] } } });`;

const V1 = cart(
  `state: () => ({ names: [] }),
  methods: { add: (state, name) => state.names.push(name), read: (state) => ['v1', state] }`,
  order('add'),
);
const MIGRATION = `version: 2, state: () => ({ items: [] }),
  migrations: { 2: ({ names }) => ({ items: names.map((name) => name.toUpperCase()) }) },
  methods: { put: (state, name) => state.items.push(name), read: (state) => ['v2', state] }`;
const ONE_WAY = cart(MIGRATION, order('put'));
const REVERSIBLE = cart(
  `${MIGRATION}, downMigrations: { 2: ({ items }) => ({ names: items.map((name) => name.toLowerCase()) }) }`,
  order('put'),
);
const summaryOf = ({ impact }) =>
  impact.map(({ severity, kind, name, count }) => `${severity} ${kind} ${name} ${count}`);

test('a rollback migrates actors back, and an old call waits for it only if that loses data', async () => {
  const acme = await tenant('reversible');
  const [ada, bob] = ['ada', 'bob'].map((key) => acme.actor('cart', key).call);
  const first = await acme.deploy(V1);
  await Promise.all([ada.add('tea'), bob.add('jam')]);
  const [run, lossless] = await Promise.all(['ada', 'bob'].map((key) => acme.start('order', key)));
  expect(summaryOf(await acme.deploy(ONE_WAY, { dryRun: true }))).toContain(
    'error method cart.add 2',
  );
  expect(summaryOf(await acme.deploy(REVERSIBLE))).toEqual(['warning method cart.add 2']);
  await Promise.all([ada.put('Milk'), bob.put('RYE')]);
  await Promise.all([run.signal('paid'), lossless.signal('paid')]);
  expect(await lossless.result()).toBe(3);
  expect(await bob.read()).toEqual(['v2', { items: ['JAM', 'RYE', 'PAID'] }]);
  await until('the run waits', async () => (await run.status()).code === 'TOOL_MISSING');
  expect(JSON.stringify(await run.status())).toContain('no stored version has the method add');
  expect(await ada.read()).toEqual(['v2', { items: ['TEA', 'Milk'] }]);
  const back = await acme.deployments.rollBack('main', first.version);
  expect([back.current, summaryOf(back)]).toEqual([first.version, ['warning migration cart 1']]);
  expect(await run.result()).toBe(3);
  expect(await ada.read()).toEqual(['v1', { names: ['tea', 'milk', 'paid'] }]);
});

test('without a way back, migrated actors stay on their code, and the rollback counts them', async () => {
  const acme = await tenant('one-way');
  const [ada, bob] = ['ada', 'bob'].map((key) => acme.actor('cart', key).call);
  const first = await acme.deploy(V1);
  await Promise.all([ada.add('tea'), bob.add('jam')]);
  expect(summaryOf(await acme.deploy(ONE_WAY))).toEqual(['warning migration cart 2']);
  await ada.put('milk');
  expect(summaryOf(await acme.deployments.rollBack('main', first.version))).toEqual([
    'error state cart 1',
  ]);
  expect([await ada.read(), await bob.read()]).toEqual([
    ['v2', { items: ['TEA', 'milk'] }],
    ['v1', { names: ['jam'] }],
  ]);
  await expect(ada.add('x')).rejects.toThrow('no stored version has the method add');
});

test('a dry run finds the states on which a migration fails, and such an actor still answers', async () => {
  const acme = await tenant('failing');
  const [ada, bob] = ['ada', 'bob'].map((key) => acme.actor('cart', key).call);
  const first = await acme.deploy(V1);
  await Promise.all([ada.add('tea'), bob.add(7)]);
  const tried = await acme.deploy(REVERSIBLE, { dryRun: true });
  expect(summaryOf(tried)).toEqual(['error migration cart 1']);
  expect(tried.impact[0].message).toMatch(/1 of 2 sampled states.* bob: .*toUpperCase/);
  expect(await acme.deployments.list()).toMatchObject([{ versions: [{ version: first.version }] }]);
  await acme.deploy(REVERSIBLE);
  expect([(await ada.read())[0], await bob.read()]).toEqual(['v2', ['v1', { names: [7] }]]);
});

test('a run whose call needs a migration that fails waits for a deploy that fixes it', async () => {
  const acme = await tenant('fixed');
  const { call } = acme.actor('cart', 'bob');
  await acme.deploy(V1);
  await call.add(7);
  await acme.deploy(ONE_WAY);
  await expect(call.put('jam')).rejects.toThrow('toUpperCase');
  const run = await acme.start('order', 'bob');
  await run.signal('paid');
  await until('the run waits', async () => (await run.status()).code === 'TOOL_MISSING');
  await acme.deploy(cart(MIGRATION.replace('name.toUpperCase()', 'String(name)'), order('put')));
  expect(await run.result()).toBe(2);
});

test('an actor that finishes the work of a withdrawn version can call the methods of that version', async () => {
  const acme = await tenant('nested');
  await acme.deploy(V1);
  const second = await acme.deploy(
    cart(
      `capabilities: { actor: { kinds: ['cart'] } },
      methods: { relay: (_, __, ctx) => ctx.actor.ask('cart', 'bob', 'which'), which: () => 'v2' }`,
      order('relay'),
    ),
  );
  const run = await acme.start('order', 'ada');
  await acme.deployments.withdraw('main', second.version);
  await run.signal('paid');
  expect(await run.result()).toBe('v2');
});

test('a removed handler still serves its reminders and its runs, but no client', async () => {
  const acme = await tenant('removed');
  const { call } = acme.actor('cart', 'ada');
  const read = 'read: (state) => state';
  await acme.deploy(
    cart(
      `methods: { ${read}, add: () => 'v1', arm: (_, afterMs, ctx) => ctx.remind('ring.1', { afterMs }) },
      reminders: { ring: (state) => void (state.hasRung = true) }`,
      order('add'),
    ),
  );
  await acme.actor('cart', 'bob').call.arm(3_600_000);
  const run = await acme.start('order', 'ada');
  const second = await acme.deploy(cart(`methods: { ${read} }`, order('add')));
  expect(summaryOf(second)).toEqual([
    'warning reminder cart.ring 1',
    'warning method cart.add 1',
    'warning method cart.arm 1',
  ]);
  await expect(call.add()).rejects.toMatchObject({ code: 'MESSAGE_UNHANDLED' });
  const mistaken = await acme.start('order', 'ada');
  await Promise.all([run.signal('paid'), mistaken.signal('paid')]);
  expect(await run.result()).toBe('v1');
  await expect(mistaken.result()).rejects.toThrow('has no method add');
});

test('a schema that a deploy tightens refuses the calls of new runs only', async () => {
  const acme = await tenant('tightened');
  await acme.deploy(cart(`methods: { add: () => 'v1' }`, order('add')));
  const run = await acme.start('order', 'ada');
  const schema = `{ '~standard': { version: 1, validate: () => ({ issues: [{ message: 'no' }] }) } }`;
  await acme.deploy(cart(`input: { add: ${schema} }, methods: { add: () => 'v2' }`, order('add')));
  const mistaken = await acme.start('order', 'ada');
  await Promise.all([run.signal('paid'), mistaken.signal('paid')]);
  expect(await run.result()).toBe('v1');
  await expect(mistaken.result()).rejects.toThrow('a value that its schema accepts');
});

test('a reminder that a run of the old version sets fires although its handler has been removed', async () => {
  const acme = await tenant('reminded');
  const read = 'read: (state) => state';
  await acme.deploy(
    cart(
      `methods: { ${read}, add: (_, __, ctx) => ctx.remind('ring', { afterMs: 0 }) },
      reminders: { ring: (state) => void (state.hasRung = true) }`,
      order('add'),
    ),
  );
  const run = await acme.start('order', 'ada');
  await acme.deploy(cart(`methods: { ${read} }`));
  await run.signal('paid');
  await until('it has rung', async () => (await acme.actor('cart', 'ada').call.read()).hasRung);
});

test('a new field gets its default, and one that the code has deleted stays deleted', async () => {
  const acme = await tenant('fields');
  const { call } = acme.actor('cart', 'ada');
  const methods = `readOnly: ['read'],
    methods: { read: (state) => state, drop: (state, name) => delete state[name] }`;
  const first = await acme.deploy(
    cart(`state: () => ({ trial: true, user: { a: 1 } }), ${methods}`),
  );
  await call.drop('trial');
  const second = await acme.deploy(
    cart(`state: () => ({ trial: true, user: { a: 2, b: 2 }, limit: 20 }), ${methods}`),
  );
  expect(await call.read()).toEqual({ user: { a: 1, b: 2 }, limit: 20 });
  await call.drop('limit');
  await acme.deployments.rollBack('main', first.version);
  await call.drop('nothing');
  await acme.deployments.promote('main', second.version);
  expect(await call.read()).toEqual({ user: { a: 1, b: 2 } });
});

const mail = (name: string, version: string) =>
  cart(
    `methods: { which: () => '${version}' }`,
    `export const hold = workflow('hold', (ctx) => ctx.signal('go'));
    export const hello = workflow('hello', async () => '${version}');
    export const ${name} = workflow('${name}', (ctx, id) => ctx.call('note', '${version} ' + id), { on: ['paid'] });`,
  );

test('a ramp takes a share of runs, events and actor keys, and none once it is withdrawn', async () => {
  const acme = await tenant('ramped');
  const first = await acme.deploy(mail('thank', 'v1'));
  const second = await acme.deploy(mail('confirm', 'v2'), { share: 0.5 });
  expect(second.current).toBe(first.version);
  const served = async (round: string) => {
    const keys = Array.from({ length: 16 }, (_, at) => `${round}${at}`);
    const versionsOf = async (serve) => [...new Set(await Promise.all(keys.map(serve)))].sort();
    return [
      await versionsOf(async (id) => (await acme.start('hello', {}, { id })).result()),
      await versionsOf((key) => acme.actor('cart', key).call.which()),
      await versionsOf(async (id) =>
        (await acme.publish('paid', id, { id })).runs.map((run) => run.workflow).join(),
      ),
    ];
  };
  expect(await served('a')).toEqual([
    ['v1', 'v2'],
    ['v1', 'v2'],
    ['confirm', 'thank'],
  ]);
  await acme.deployments.withdraw('main', second.version);
  expect(await served('b')).toEqual([['v1'], ['v1'], ['thank']]);
});

test.each([
  ['renamed', 'v1'],
  ['withdrawn', 'v2'],
])('an event whose subscriber is %s while it waits is handled by %s', async (change, version) => {
  const acme = await tenant(change, { runsAtOnce: 1 });
  if (change === 'withdrawn') await acme.deploy(mail('confirm', 'v2'));
  const accepting = await acme.deploy(mail('thank', 'v1'));
  const held = await acme.start('hold');
  await acme.publish('paid', change);
  const changed =
    change === 'withdrawn'
      ? await acme.deployments.withdraw('main', accepting.version)
      : await acme.deploy(mail('confirm', 'v2'));
  expect(summaryOf(changed)).toEqual(['warning workflow thank 1']);
  await held.signal('go');
  await until('no event waits', async () => (await acme.waitingEvents()).events.length === 0);
  await until('it is handled', () => handled.some((text) => text.endsWith(change)));
  expect(handled.filter((text) => text.endsWith(change))).toEqual([`${version} ${change}`]);
});

test('a turn that an earlier version serves leaves the labels of the current one', async () => {
  const acme = await tenant('labels');
  await acme.deploy(
    cart(
      `state: () => ({ names: [] }), summary: ({ names }) => ({ names: String(names.length) }),
      methods: { add: (state, name) => state.names.push(name) }`,
      order('add'),
    ),
  );
  const run = await acme.start('order', 'ada');
  const { version } = await acme.deploy(
    cart(`${MIGRATION}, summary: ({ items }) => ({ items: String(items.length) }),
      downMigrations: { 2: ({ items }) => ({ names: items.map((name) => name.toLowerCase()) }) }`),
  );
  const { call } = acme.actor('cart', 'ada');
  await call.put('TEA');
  await run.signal('paid');
  expect(await run.result()).toBe(2);
  const { actors } = await acme.actors.list('cart', { labels: { items: '2' } });
  expect(actors).toMatchObject([{ key: 'ada', summary: { items: '2' } }]);
  await expect(call.nope()).rejects.toThrow(`no method nope in version main@${version}`);
});
