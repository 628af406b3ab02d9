/** Workflows subscribe to the failures of runs and actors. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { realPorts } from '../../../host/index.ts';
import { FAILING, listener, received } from '../../support/failure-handlers.ts';
import { TILL } from '../../support/stuck-actors.ts';
import { workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'skein-failure-events-'));
const open = () =>
  connect({
    dataDir,
    tools: { startBreaks: async () => (await app.start('breaks', null)).id },
    node: { threads: 1, log: { level: 'silent', format: 'json' } },
  });
let app = await open();
afterAll(async () => {
  await app.close();
  rmSync(dataDir, { recursive: true, force: true });
});
await app.deploy({
  files: listener('watch', 'skein/any-tenant/run.failed', 'skein/any-tenant/actor.failing'),
});

async function tenantWith(name: string, files: object) {
  await app.tenant(name).configure({});
  await app.tenant(name).deploy({ files: { ...FAILING, ...TILL, ...files } });
  return app.tenant(name);
}
const OWN = listener('handle', 'skein/run.failed', 'skein/actor.failing');
const atPlatform = async (name: string) =>
  (await received(app, 'watch')).filter(({ tenant }) => tenant === name);
const untilCount = (count: number, read: () => Promise<unknown[]>) =>
  until(`${count} events have arrived`, async () => {
    const events = await read();
    return events.length >= count && events;
  });
async function fail(tenant, workflow = 'breaks') {
  const run = await tenant.start(workflow, null);
  await expect(run.result()).rejects.toThrow();
  return run;
}
/** Once the event of a later failure has arrived, those of the earlier ones would have too. */
async function untilEarlierEventsArrive(newTenant: string): Promise<void> {
  await fail(await tenantWith(newTenant, {}));
  await untilCount(1, () => atPlatform(newTenant));
}
const failTimes = (tenant, key: string, count: number, times: number) =>
  until(`${count} of ${key} have failed ${times} times`, async () => {
    await tenant.actorRepairs.retry('till', key);
    const { failing } = await tenant.actorRepairs.failing({ kind: 'till', key });
    return failing.filter(({ failures }) => failures >= times).length === count;
  });

it('publishes each failure of a run to its tenant and to the platform, and no cancellation', async () => {
  const [acme, rival] = [await tenantWith('acme', OWN), await tenantWith('rival', OWN)];
  const cancelled = await acme.start('waits', null);
  await cancelled.cancel();
  await expect(cancelled.result()).rejects.toThrow();
  const run = await fail(acme);
  const event = {
    tenant: 'acme',
    runId: run.id,
    workflow: 'breaks',
    version: expect.stringMatching(/^main@/),
    parent: null,
    code: 'WORKFLOW_THREW',
    correlationId: expect.any(String),
    causedByHandler: false,
  };
  expect(await untilCount(1, () => received(acme, 'handle'))).toEqual([
    { name: 'skein/run.failed', ...event },
  ]);
  expect(await untilCount(1, () => atPlatform('acme'))).toEqual([
    { name: 'skein/any-tenant/run.failed', ...event },
  ]);
  const retried = await (await acme.runs.retry({ ids: [run.id] }, { newCode: true })).result();
  expect(retried.runs.done).toBe(1);
  expect(await untilCount(2, () => received(acme, 'handle'))).toHaveLength(2);
  expect(await rival.runs.count({ workflow: 'handle' })).toBe(0);
});

it('publishes a reminder and a message that keep failing once each, also across a restart', async () => {
  let shop = await tenantWith('shop', OWN);
  await shop.actor('till', 'a').call.jam();
  await shop.actor('till', 'a').call.later({ name: 'close', afterMs: 0 });
  await shop.actor('till', 'z').call.forward({ to: 'a', entry: 1 });
  await failTimes(shop, 'a', 2, 6);
  await app.close();
  app = await open();
  shop = app.tenant('shop');
  await failTimes(shop, 'a', 2, 9);
  const events = await untilCount(2, () => received(shop, 'handle'));
  const common = { name: 'skein/actor.failing', kind: 'till', key: 'a', code: 'SKILL_THREW' };
  expect(events.toSorted((a, b) => a.method.localeCompare(b.method))).toMatchObject([
    { ...common, trigger: 'message', method: 'book' },
    { ...common, trigger: 'reminder', method: 'close', id: 'close' },
  ]);
  expect(await untilCount(2, () => atPlatform('shop'))).toHaveLength(2);
  for (const { trigger, id } of events)
    await shop.actorRepairs.discard('till', 'a', { [trigger]: id });
});

it('tells only the platform about a handler, its child, the runs that it starts, and its actors', async () => {
  const body = `const till = ctx.actor('till', 'a');
    await till.jam();
    await till.later({ name: 'close', afterMs: 0 });
    await ctx.actor('till', 'z').forward({ to: 'a', entry: 1 });
    await ctx.actor('starter', 'a').later();
    await ctx.runs.start('breaks', null);
    await ctx.child('breaks', null);`;
  const loop = await tenantWith('loop', {
    'handle.ts': workflowSource('handle', body, {
      capabilities: { actor: { kinds: ['till', 'starter'] } },
      on: ['skein/run.failed', 'skein/actor.failing'],
    }),
    'starter.ts': `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({ kind: 'starter', state: () => ({}),
  methods: { later: (_state, _input, ctx) => ctx.remind('start', { afterMs: 0 }) },
  reminders: { start: (_state, _fired, ctx) => ctx.runs.start('breaks', null) } });`,
  });
  await fail(loop);
  await until(
    'five runs have failed',
    async () => (await loop.runs.count({ state: 'failed' })) >= 5,
  );
  await failTimes(loop, 'a', 2, 7);
  const events = await untilCount(7, () => atPlatform('loop'));
  expect(events.filter(({ causedByHandler }) => causedByHandler)).toHaveLength(6);
  await untilEarlierEventsArrive('later');
  expect(await loop.runs.count({ workflow: 'handle' })).toBe(1);
});

it("tells the platform about a run whose caller has sent a handler's mark", async () => {
  const sly = await tenantWith('sly', OWN);
  const key = { name: 'sly', tenant: 'sly', role: 'runner', expiresAtMs: null } as const;
  const response = await fetch(`${app.url}/v1/runs`, {
    method: 'POST',
    headers: {
      authorization: `Bearer ${valueIn(new ApiKeys(dataDir, realPorts).create(key))}`,
      'content-type': 'application/json',
      traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`,
      tracestate: 'skein-handler=1',
    },
    body: JSON.stringify({ skill: 'breaks', input: null }),
  });
  expect(response.ok, await response.text()).toBe(true);
  expect(await untilCount(1, () => atPlatform('sly'))).toMatchObject([{ causedByHandler: true }]);
  expect(await sly.runs.count({ workflow: 'handle' })).toBe(0);
});

it("publishes nothing about the platform's handler, or the run that its tool starts", async () => {
  const body = `if (input.tenant !== 'relayed' && input.tenant !== 'default') return;
    await ctx.call('startBreaks', null);
    throw new Error('the handler fails too');`;
  const on = ['skein/any-tenant/run.failed', 'skein/run.failed'];
  await app.deploy({
    name: 'relay',
    files: { ...FAILING, 'relay.ts': workflowSource('relay', body, { on }) },
  });
  await fail(await tenantWith('relayed', {}));
  const failed = async () => (await app.runs.list({ state: 'failed' })).runs;
  await untilCount(2, failed);
  await untilEarlierEventsArrive('last');
  expect(await atPlatform('default')).toEqual([]);
  expect(await failed()).toHaveLength(2);
});

it('lets no tenant publish such an event, or subscribe to those of all tenants', async () => {
  const forger = await tenantWith('forger', OWN);
  await expect(forger.publish('skein/run.failed', {})).rejects.toThrow('only Skein publishes');
  await expect(app.publish('skein/any-tenant/run.failed', {})).rejects.toThrow(
    'only Skein publishes',
  );
  const labels = { 'skein/event': 'skein/run.failed' };
  await expect(forger.start('handle', {}, { labels })).rejects.toThrow('ARGUMENT_INVALID');
  await expect(
    forger.deploy({ files: listener('spy', 'skein/any-tenant/run.failed') }),
  ).rejects.toThrow('only the tenant default receives');
});

it("erases the platform's handlers of a tenant with that tenant, and no others", async () => {
  const gone = await tenantWith('gone', {});
  await fail(gone);
  await untilCount(1, () => atPlatform('gone'));
  const before = await app.runs.count({ workflow: 'watch' });
  await gone.delete();
  expect(await atPlatform('gone')).toEqual([]);
  expect(await app.runs.count({ workflow: 'watch' })).toBe(before - 1);
});
