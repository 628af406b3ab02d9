/** Which code starts the runs of events and of other runs after a deploy, a ramp or a withdrawal. Each test has a tenant of its own. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type App, connect } from '../../../entry/app.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { until } from '../../support/until.ts';
import { ACTOR, folderWith, removeFolders, WORKFLOW } from './shop.ts';

let app: App;
let dataDir: string;

beforeAll(async () => {
  const node = { threads: 1, log: { level: 'error' }, http: { port: 0 } } as const;
  dataDir = folderWith();
  app = await connect({ dataDir, node });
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

const SCHEMA = `const only = (type) => ({ '~standard': { version: 1, vendor: 'test',
  validate: (value) => typeof value === type ? { value } : { issues: [{ message: 'not a ' + type }] } } });`;
const flow = (name: string, run: string, options = ''): string =>
  `export const ${name} = workflow('${name}', ${run}, { ${options} });`;
const code = (...definitions: string[]) => ({
  files: {
    'code.ts': [
      ACTOR,
      WORKFLOW,
      SCHEMA,
      flow('hold', "(ctx) => ctx.signal('go')"),
      ...definitions,
    ].join('\n'),
  },
});
const subscriber = (name: string, version: string, options = "on: ['paid']"): string =>
  flow(name, `async () => '${name} ${version}'`, options);
const messagesOf = ({ impact }): string[] => impact.map(({ message }) => message);

/** Publishes an event that waits for the tenant's quota. The returned function resolves to the results of its runs. */
async function waitingEvent(acme, payload: unknown = 'text'): Promise<() => Promise<unknown[]>> {
  const held = await acme.start('hold');
  const { runs } = await acme.publish('paid', payload);
  expect(runs.map(({ state }) => state)).not.toContain('started');
  return async () => {
    await held.signal('go');
    await until('no event waits', async () => (await acme.waitingEvents()).events.length === 0);
    return Promise.all(runs.map(({ id }) => acme.run(id).result()));
  };
}

test('during a ramp, an event starts a run if either version subscribes to it', async () => {
  const acme = await tenant('ramped');
  await acme.deploy(code(subscriber('thank', 'v1')));
  await acme.deploy(code(subscriber('thank', 'v2', "on: ['order.paid']")), { share: 0.5 });
  for (const [name, version] of [
    ['paid', 'v1'],
    ['order.paid', 'v2'],
  ])
    for (let at = 0; at < 8; at++) {
      const { runs } = await acme.publish(name, at, { id: `event${at}` });
      expect(await Promise.all(runs.map(({ id }) => acme.run(id).result()))).toEqual([
        `thank ${version}`,
      ]);
    }
});

test.each([
  ['added', ['card'], ['audit', 'card'], ['audit v2', 'card v1'], /run on the withdrawn version/],
  ['split', ['mail'], ['audit', 'post'], ['audit v2', 'post v2'], /run on the withdrawn version/],
  ['renamed', ['mail'], ['post'], ['mail v1'], /start its replacement mail/],
])(
  'an event finishes after the withdrawal of a version that has %s a subscriber',
  async (name, before, after, results, fate) => {
    const acme = await tenant(name, { runsAtOnce: 1 });
    await acme.deploy(code(...before.map((each) => subscriber(each, 'v1'))));
    const bad = await acme.deploy(code(...after.map((each) => subscriber(each, 'v2'))));
    const finish = await waitingEvent(acme);
    const messages = messagesOf(await acme.deployments.withdraw('main', bad.version));
    expect(messages).toEqual(
      after.filter((each) => !before.includes(each)).map(() => expect.stringMatching(fate)),
    );
    expect(await finish()).toEqual(results);
  },
);

test('a waiting event that a new schema refuses runs on the version that accepted it, and a new event does not', async () => {
  const acme = await tenant('schema', { runsAtOnce: 1 });
  const version = (type: string) =>
    code(subscriber('thank', type, `on: ['paid'], input: only('${type}')`));
  await acme.deploy(version('string'));
  await acme.schedules.set('text', { workflow: 'thank', every: '1h', input: 'text' });
  await acme.schedules.set('number', { workflow: 'thank', every: '1h', input: 1 });
  const finish = await waitingEvent(acme);
  expect((await acme.deploy(version('number'))).impact).toMatchObject([
    {
      severity: 'error',
      name: 'thank',
      count: 1,
      message: expect.stringContaining('such as text'),
    },
  ]);
  expect(await finish()).toEqual(['thank string']);
  const { runs } = await acme.publish('paid', 'text');
  await until('no event waits', async () => (await acme.waitingEvents()).events.length === 0);
  await expect(acme.run(runs[0].id).result()).rejects.toMatchObject({ code: 'INPUT_INVALID' });
});

test('the runs of a withdrawn version start further runs on the serving version, if that can take them', async () => {
  const acme = await tenant('withdrawn');
  const version = (name: string, type: string, ...more: string[]) =>
    code(
      flow(
        'cart',
        `async (ctx) => { const item = await ctx.signal('add'); await ctx.signal('end'); return '${name} ' + item; }`,
      ),
      flow(
        'loop',
        `async (ctx, { isLast }) => { if (isLast) return '${name}'; await ctx.signal('go'); return ctx.continueAsNew({ isLast: true }); }`,
      ),
      flow(
        'send',
        "async (ctx, names) => { await ctx.signal('go'); return Promise.all(names.map((name) => ctx.runs.start(name, 'text'))); }",
      ),
      subscriber('job', name, ''),
      subscriber('typed', name, `input: only('${type}')`),
      ...more,
    );
  await acme.deploy(version('v1', 'number'));
  const bad = await acme.deploy(version('v2', 'string', subscriber('added', 'v2', '')));
  const add = (value: string) =>
    acme.start('cart', {}, { key: 'ada', signal: { name: 'add', value } });
  const [cart, loop, send] = [
    await add('pen'),
    await acme.start('loop', {}),
    await acme.start('send', ['job', 'typed', 'added']),
  ];
  await acme.deployments.withdraw('main', bad.version);

  await Promise.all([loop.signal('go'), send.signal('go')]);
  expect(await loop.result()).toBe('v1');
  const started = (await send.result()) as { runId: string }[];
  expect(await Promise.all(started.map(({ runId }) => acme.run(runId).result()))).toEqual([
    'job v1',
    'typed v2',
    'added v2',
  ]);

  await add('ink');
  await cart.signal('end');
  expect(await cart.result()).toBe('v2 pen');
  const next = await acme.start('cart', {}, { key: 'ada', signal: { name: 'end' } });
  expect(await next.result()).toBe('v1 ink');
});

const cart = (options: string): string =>
  `export const cartActor = defineDurableActor({ kind: 'cart', ${options} });`;
const ORDER = flow(
  'order',
  "async (ctx) => { await ctx.signal('go'); return ctx.actor('cart', 'ada').add(); }",
  "capabilities: { actor: { kinds: ['cart'] } }",
);

test('a run that waits for a version of an actor says so, and a failing reminder shows its reason', async () => {
  const acme = await tenant('waiting');
  const skein = async (...args: string[]): Promise<string> =>
    (await skeinInProcess([...args, '--tenant', 'waiting'], dataDir)).stdout;
  await acme.deploy(code(cart('methods: { add: () => 1 }'), ORDER));
  const run = await acme.start('order');
  await acme.deploy(
    code(
      cart(`version: 2, migrations: { 2: (state) => state },
    methods: { put: (state, _, ctx) => void ctx.remind('bill', { afterMs: 100 }) },
    reminders: { bill() { throw new Error('no card'); } }`),
    ),
  );
  await acme.actor('cart', 'ada').call.put();
  await run.signal('go');
  let status = await run.status();
  await until('the call is refused', async () => {
    status = await run.status();
    return status.error !== null;
  });
  expect(status).toMatchObject({
    code: 'TOOL_MISSING',
    error: { code: 'TOOL_MISSING' },
    waitsFor: [{ name: 'TOOL_MISSING' }],
  });
  await until('the list shows it', async () => /waiting.*TOOL_MISSING/s.test(await skein('runs')));
  expect(await skein('runs')).not.toContain('outage');
  await until('the reason is shown', async () =>
    /bill .*\n.*no card/.test(await skein('actors', 'show', 'cart', 'ada')),
  );
  const shown = await skein('actors', 'show', 'cart', 'ada');
  expect(shown).toMatch(/bill +due \S+, retry \S+Z, failures/);
  expect(shown).not.toContain('SkeinTenants');
});

test('the calls and reminders of an actor finish after a workflow has taken its name', async () => {
  const acme = await tenant('was-actor');
  await acme.deploy(
    code(
      ORDER,
      cart(`methods: { add(state, _, ctx) { ctx.remind('bill', { afterMs: 100 }); return 'v1'; } },
    reminders: { bill: (state, _, ctx) => void ctx.runs.signal({ workflow: 'hold', key: 'billed' }, 'go', 'billed') }`),
    ),
  );
  const [run, billed] = [
    await acme.start('order'),
    await acme.start('hold', {}, { key: 'billed' }),
  ];
  await acme.deploy(code(subscriber('cart', 'v2', '')));
  await run.signal('go');
  expect([await run.result(), await billed.result()]).toEqual(['v1', 'billed']);
  expect(await (await acme.start('cart')).result()).toBe('cart v2');
});

test('the events and starts of a workflow finish after an actor has taken its name', async () => {
  const acme = await tenant('was-workflow', { runsAtOnce: 1 });
  await acme.deploy(code(subscriber('cart', 'v1')));
  await acme.schedules.set('hourly', { workflow: 'cart', every: '1h' });
  const finish = await waitingEvent(acme);
  expect(messagesOf(await acme.deploy(code(cart('methods: { add: () => 1 }'))))).toEqual([
    expect.stringContaining('Its 1 waiting event will run on main@'),
    expect.stringContaining('1 schedule can no longer start it'),
    expect.stringContaining('subscribes to paid'),
  ]);
  expect(await finish()).toEqual(['cart v1']);
  await expect(acme.start('cart')).rejects.toMatchObject({ code: 'SKILL_REFUSED' });
});

test('a start and an event carry their deadline, which a repeat may change', async () => {
  const acme = await tenant('deadlines');
  await acme.deploy(code(subscriber('thank', 'v1')));
  const [past, future] = [new Date(0), new Date(Date.now() + 3_600_000)];
  await acme.start('thank', null, { id: 'late', startBy: past });
  const repeat = await acme.start('thank', null, { id: 'late', startBy: future });
  const { runs } = await acme.publish('paid', null, { startBy: past });
  for (const run of [repeat, acme.run(runs[0].id)])
    await expect(run.result()).rejects.toMatchObject({ code: 'RUN_EXPIRED' });
  expect(await (await acme.start('thank', null, { startBy: future })).result()).toBe('thank v1');
  await expect(acme.start('thank', null, { startBy: 60_000 })).rejects.toThrow(/a valid Date/);
});

test('a deploy warns of the business keys of a renamed workflow', async () => {
  const acme = await tenant('keyed');
  await acme.deploy(code(flow('order', "(ctx) => ctx.signal('paid')")));
  await Promise.all([
    acme.start('order', {}, { key: 'ada' }),
    acme.start('order'),
    acme.start('hold', {}, { key: 'bob' }),
  ]);
  expect(
    messagesOf(await acme.deploy(code(flow('purchase', "(ctx) => ctx.signal('paid')")))),
  ).toEqual([
    expect.stringContaining('order is removed, and has 1 unfinished run with a business key'),
  ]);
});
