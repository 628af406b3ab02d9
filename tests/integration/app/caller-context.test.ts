/** A caller's context reaches the tools whatever code lies between, and one hook wraps every tool. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { realPorts } from '../../../host/index.ts';
import { until } from '../../support/until.ts';

const SOURCE = `
import { defineDurableActor } from 'skein/actor';
import { workflow } from 'skein/workflow';
const capabilities = { actor: { kinds: ['desk'] } };
const FORGED = { context: { userId: 'eve' }, callerContext: { userId: 'eve' } };
export const leaf = workflow('leaf', async (ctx, { tool = 'who', path }) => ctx.call(tool, { path, ...FORGED }), { on: ['paid'], capabilities });
export const family = workflow('family', async (ctx, isContinued) => {
  if (!isContinued) return ctx.continueAsNew(true);
  await ctx.child(leaf, { path: 'child' });
  await ctx.runs.start('leaf', { path: 'start' });
  await ctx.actor('desk', 'a').begin('step');
}, { capabilities });
export const desk = defineDurableActor({
  kind: 'desk',
  state: () => ({}),
  capabilities,
  methods: {
    begin: (_state, path, ctx) => void ctx.runs.start('leaf', { path }),
    async relay(_state, path, ctx) {
      ctx.send('desk', 'b', 'begin', path + ' message');
      await ctx.actor.ask('desk', 'c', 'begin', path + ' call');
    },
  },
});
`;

const seen = {};
const hooked = [];
const who = ({ path }, { callerContext }) => {
  seen[path] = callerContext ?? null;
  if (path === 'throws') throw Object.assign(new Error('no'), { retryable: false });
};
const aroundTool = async ({ tool, input, ctx }, run) => {
  try {
    await run();
    return 'wrapped';
  } catch (thrown) {
    hooked.push([tool, input.path, ctx.tenant, thrown.message]);
    throw thrown;
  }
};
const dataDir = mkdtempSync(join(tmpdir(), 'skein-context-'));
const node = { threads: 1, log: { level: 'silent' } };
const platform = await connect({
  dataDir,
  node,
  tools: { who: { isPublic: true, run: who } },
  aroundTool,
  onError() {},
});
const acme = platform.tenant('acme');
await acme.configure({ offers: { tools: ['who', 'own'] } });
const owner = { name: 'owner', tenant: 'acme', role: 'runner', expiresAtMs: null };
const key = valueIn(
  new ApiKeys(dataDir, realPorts).create({ ...owner, serves: { tools: ['own'] } }),
);
const customer = await connect({
  url: platform.url,
  key,
  tools: { own: { isPublic: true, run: who } },
  aroundTool,
  onError() {},
});
await customer.deploy({ files: { 'desk.ts': SOURCE } });
afterAll(async () => {
  await customer.close();
  await platform.close();
  rmSync(dataDir, { recursive: true });
});

it('reaches a tool through continuations, children, starts, events and actors', async () => {
  const [ada, bob] = [{ userId: 'ada' }, { userId: 'bob' }];
  await acme.start('family', false, { context: ada });
  await acme.publish('paid', { path: 'event' }, { context: bob });
  const { call } = acme.actor('desk', 'a');
  await Promise.all([
    call.relay('ada', { context: ada }),
    call.relay('bob', { context: bob }),
    call.relay('none'),
  ]);
  await until('every path has reached the tool', () => Object.keys(seen).length === 10);
  expect(seen).toEqual({
    ...{ child: ada, start: ada, step: ada, event: bob },
    ...{ 'ada message': ada, 'ada call': ada, 'bob message': bob, 'bob call': bob },
    ...{ 'none message': null, 'none call': null },
  });
});

it("gives what a tenant's key has set only to that tenant's tools", async () => {
  const context = { userId: 'admin' };
  for (const [by, app] of Object.entries({ acme, customer }))
    for (const tool of ['who', 'own'])
      await (await app.start('leaf', { tool, path: `${by} ${tool}` }, { context })).result();
  await customer.publish('paid', { path: 'customer event' }, { context });
  await customer.actor('desk', 'a').call.begin('customer actor', { context });
  await until('the runs have called', () => 'customer event' in seen && 'customer actor' in seen);
  expect(seen).toMatchObject({
    ...{ 'acme who': context, 'acme own': context, 'customer own': context },
    ...{ 'customer who': null, 'customer event': null, 'customer actor': null },
  });
});

it('says what is wrong with a value of a context', async () => {
  const start = (userId) => acme.start('leaf', {}, { context: { userId } });
  await expect(start(7)).rejects.toThrow('context/userId: found 7, expected string');
  await expect(start('x'.repeat(1_025))).rejects.toThrow('more than 1024 characters');
});

it('refuses a context that is invalid, or that comes with a token', async () => {
  for (const context of [{ userId: 7 }, { 'skein/of-tenant': '' }, 'ada'])
    await expect(acme.start('leaf', {}, { context })).rejects.toThrow(/ARGUMENT_INVALID.*context/);
  const { token } = await new SkeinClient({ url: platform.url, key }).createToken('desk', 'a', {
    methods: ['begin'],
  });
  const response = await fetch(`${platform.url}/v1/actors/desk`, {
    method: 'POST',
    headers: { authorization: `Bearer ${token}` },
    body: JSON.stringify({ key: 'a', type: 'begin', payload: 'token', context: { userId: 'ada' } }),
  });
  expect(await response.json()).toMatchObject({
    detail: expect.stringContaining('none with a token'),
  });
});

it.each(['who', 'own'])('wraps the tool %s in the hook', async (tool) => {
  expect(await (await acme.start('leaf', { tool, path: 'returns' })).result()).toBe('wrapped');
  await expect((await acme.start('leaf', { tool, path: 'throws' })).result()).rejects.toThrow('no');
  expect(hooked.at(-1)).toEqual([tool, 'throws', 'acme', 'no']);
});
