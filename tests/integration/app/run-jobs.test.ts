/** A customer finds and repairs its runs with its own key, beside a tenant with the same names. */
import { afterAll, expect, it } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { realPorts } from '../../../host/index.ts';
import { startPlatform } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';

const filesWith = (ending) => ({
  'shop.ts': `import { workflow } from 'skein/workflow';
export const order = workflow('order', async (ctx, id) => { await ctx.call('post', id); ${ending} });
export const hold = workflow('hold', async (ctx) => ctx.signal('go'));
export const loop = workflow('loop', async (ctx, left) => left > 0 ? ctx.continueAsNew(left - 1) : ctx.child(hold));
export const family = workflow('family', async (ctx, options) => void (options.length > 0 && await ctx.child(family, options.slice(1), options[0])));`,
});
const posted = [];
const post = { isPublic: true, run: (id, { tenant }) => void posted.push(`${tenant}/${id}`) };
const platform = await startPlatform({ tools: { post }, node: { log: { level: 'silent' } } });
const keyOf = (tenant, role) =>
  valueIn(
    new ApiKeys(platform.dataDir, realPorts).create({
      name: `${tenant}-${role}`,
      tenant,
      role,
      expiresAtMs: null,
    }),
  );
const { url } = platform.app;
const [acme, globex] = await Promise.all(
  ['acme', 'globex'].map(async (tenant) => {
    await platform.create(
      tenant,
      { offers: { tools: ['post'] } },
      filesWith("throw new Error('bug');"),
    );
    return connect({ url, key: keyOf(tenant, 'runner') });
  }),
);
afterAll(async () => {
  await Promise.all([acme.close(), globex.close()]);
  await platform.close();
});
const since = new Date();
const idsOf = async (app, filter) =>
  (await app.runs.list(filter, { order: 'oldest' })).runs.map(({ callerId }) => callerId);
for (const app of [acme, globex]) {
  for (const id of ['o1', 'o2'])
    await (await app.start('order', id, { id, labels: { id } })).result().catch(() => {});
  for (const id of ['h1', 'h2']) await app.start('hold', null, { id });
  await app.run('h2').cancel();
  await app
    .run('h2')
    .result()
    .catch(() => {});
}

it('lists and counts by every field of the filter', async () => {
  const { deployment } = await acme.run('o1').status();
  const [{ id: first, changedAt }] = (await acme.runs.list({ labels: { id: 'o1' } })).runs;
  const afterFirst = new Date(Date.parse(changedAt) + 1);
  for (const [filter, expected] of [
    [{ state: 'failed' }, ['o1', 'o2']],
    [{ state: 'open' }, ['h1']],
    [{ state: ['open', 'cancelled'] }, ['h1', 'h2']],
    [{ state: 'cancelled', code: 'WORKFLOW_THREW' }, []],
    [{ code: 'workflow_threw', labels: { id: 'o2' } }, ['o2']],
    [{ workflow: 'hold', version: deployment, since }, ['h1', 'h2']],
    [{ version: 'other@1' }, []],
    [{ until: since }, []],
    [{ endedUntil: afterFirst }, ['o1']],
    [{ endedSince: afterFirst.toISOString() }, ['o2', 'h2']],
    [{ ids: [first] }, ['o1']],
  ]) {
    expect(await idsOf(acme, filter), JSON.stringify(filter)).toEqual(expected);
    expect(await acme.runs.count(filter), JSON.stringify(filter)).toBe(expected.length);
  }
  expect(await globex.runs.count({ ids: [first] })).toBe(0);
  const all = await platform.app.runs.list({ state: 'open', allTenants: true });
  expect(all.runs.map(({ tenant }) => tenant)).toEqual(['globex', 'acme']);
});

it('refuses a filter that is empty, contradicts its action, or reaches beyond the key', async () => {
  const reader = new SkeinClient({ url, key: keyOf('acme', 'reader') });
  const handle = platform.app.tenant('acme');
  for (const [call, message] of [
    [() => acme.runs.cancel({ workflow: undefined, labels: {} }), 'at least one condition'],
    [() => acme.runs.cancel({ labels: { id: undefined } }), 'labels.id'],
    [() => acme.runs.cancel({ workflow: 'hold', labels: new Map([['id', 'h9']]) }), 'plain object'],
    [() => acme.runs.count({ ids: Array(501).fill('run-0123456789abcdef') }), 'at most 500'],
    [() => acme.runs.signal({ state: 'open' }, 'go', 'x'.repeat(70_000)), 'smaller signal'],
    [() => acme.actorRepairs.retry('till', 'a', 'close'), '{ reminder: NAME }'],
    [() => acme.runs.list({ state: [] }), 'an empty list'],
    [() => acme.runs.list({ workflow: null }), 'null'],
    [() => acme.runs.cancel({ labels: { 'id=h': '9' } }), 'a name without'],
    [() => acme.runs.count({ status: 'failed' }), 'status'],
    [() => acme.runs.retry({ state: 'open' }), 'retry acts on no other runs'],
    [() => acme.runs.cancel({ state: 'open' }, { newCode: true }), 'newCode'],
    [() => acme.runs.cancel({ state: 'open', allTenants: true }), 'admin'],
    [() => acme.runs.count({ allTenants: true }), 'admin'],
    [() => handle.runs.cancel({ state: 'open', allTenants: true }), 'handle of the tenant acme'],
    [() => handle.runs.list({ allTenants: true }), 'handle of the tenant acme'],
    [async () => handle.runs.job('job-1', { allTenants: true }), 'handle of the tenant acme'],
    [() => acme.runs.jobs({ allTenants: true }), 'admin'],
    [() => reader.createJob({ action: 'cancel', filter: { states: ['open'] } }), 'runner'],
  ])
    await expect(call()).rejects.toThrow(message);
  expect(await acme.runs.jobs()).toEqual([]);
});

it("retries a tenant's failures with fixed code, and repeats no effect", async () => {
  await acme.deploy({ files: filesWith("return 'fixed';") });
  const preview = await acme.runs.retry({ since }, { newCode: true, dryRun: true });
  expect(await Array.fromAsync(preview.runs())).toMatchObject([
    { outcome: 'pending' },
    { outcome: 'pending' },
  ]);
  const limited = await acme.runs.retry({ since }, { dryRun: true, limit: 1 });
  expect(await limited.result()).toMatchObject({
    runs: { pending: 1 },
    reasons: { OVER_LIMIT: 1 },
  });
  expect(await acme.runs.count({ state: 'failed' })).toBe(2);

  const options = { newCode: true, idempotencyKey: 'monday' };
  const job = await acme.runs.retry({ since }, options);
  expect(await job.result()).toMatchObject({ state: 'done', runs: { selected: 2, done: 2 } });
  expect([await acme.run('o1').result(), await acme.run('o2').result()]).toEqual([
    'fixed',
    'fixed',
  ]);
  expect((await acme.runs.retry({ since }, options)).id).toBe(job.id);
  expect(posted).toEqual(['acme/o1', 'acme/o2', 'globex/o1', 'globex/o2']);
  expect(await idsOf(globex, { state: 'failed' })).toEqual(['o1', 'o2']);
  const foreign = globex.runs.job(job.id);
  for (const call of [foreign.status, foreign.cancel])
    await expect(call()).rejects.toMatchObject({ code: 'JOB_NOT_FOUND' });
});

it('pauses, upgrades, resumes and signals, and an admin cancels for all tenants', async () => {
  const open = { state: 'open' };
  for (const action of ['pause', 'upgrade', 'resume']) {
    expect((await (await acme.runs[action](open)).result()).runs, action).toMatchObject({
      selected: 1,
      done: 1,
    });
    await until(
      'the action has taken effect',
      async () =>
        (await acme.run('h1').status()).state === (action === 'resume' ? 'waiting' : 'paused'),
    );
  }
  await acme.runs.signal(open, 'go', new Date(0));
  expect(await acme.run('h1').result()).toEqual(new Date(0));
  const all = await platform.app.runs.cancel({ ...open, allTenants: true });
  await all.result();
  expect(await Array.fromAsync(all.runs())).toMatchObject([{ tenant: 'globex', outcome: 'done' }]);
  await expect(globex.run('h1').result()).rejects.toMatchObject({ code: 'RUN_CANCELLED' });
});

it('passes labels to the descendants of a child that inherits them', async () => {
  const generations = {
    none: [{}, {}],
    all: [{ inheritLabels: true }, {}],
    one: [{ inheritLabels: true }, { inheritLabels: false }],
  };
  const counts = {};
  for (const [heirs, options] of Object.entries(generations)) {
    await (await acme.start('family', options, { labels: { heirs } })).result();
    counts[heirs] = await acme.runs.count({ labels: { heirs } });
  }
  expect(counts).toEqual({ none: 1, all: 3, one: 2 });
});

it('follows a run ID to the latest continuation, and retries by the code of a cancellation', async () => {
  const { id } = await acme.start('loop', 2, { labels: { case: 'loop' } });
  const loops = () => acme.runs.list({ workflow: 'loop' }, { order: 'oldest' });
  await until('the third run waits', () => acme.runs.count({ workflow: 'hold', state: 'open' }));
  const [, second, third] = (await loops()).runs;
  const selectedBy = async (job) =>
    (await Array.fromAsync((await job).runs())).map(({ run }) => run);
  for (const ids of [[id], [second.id], [id, second.id, third.id]])
    expect(await selectedBy(acme.runs.pause({ ids }, { dryRun: true }))).toEqual([third.id]);
  expect(await selectedBy(acme.runs.cancel({ ids: [id], workflow: 'order' }))).toEqual([]);
  expect(await selectedBy(globex.runs.cancel({ ids: [id] }))).toEqual([]);
  expect(await acme.runs.count({ ids: Array(500).fill(id) })).toBe(1);

  await acme.runs.cancel({ ids: [id] });
  await expect(acme.run(id).result()).rejects.toMatchObject({ code: 'RUN_CANCELLED' });
  const cancelled = { workflow: 'loop', code: 'RUN_CANCELLED' };
  expect(await selectedBy(acme.runs.retry(cancelled, { dryRun: true }))).toEqual([third.id]);
});

it('finds a run by the ID that it was started with, in its own tenant only', async () => {
  const run = await acme.start('order', 'named', { id: 'order/17' });
  await run.result().catch(() => undefined);
  expect(await acme.runs.count({ ids: ['order/17', 'order/18'] })).toBe(1);
  expect(await globex.runs.count({ ids: ['order/17'] })).toBe(0);
});
