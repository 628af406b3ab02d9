import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type TenantId, valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { startModelServer } from '../../../entry/testing.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { runWorkflow, workflowFiles, workflowNode } from '../../support/workflows.ts';
import type { counter } from './workflows/orders.ts';

const files = workflowFiles();
const dataDir = join(files.folder, 'data');
const model = await startModelServer(() => 'an answer');
const dayIn = (days: number): string =>
  new Date(Date.now() + days * 86_400_000).toISOString().slice(0, 10);
const period = { from: dayIn(-1), to: dayIn(2) };
let node: SkeinNode;
let key: string;

async function restart(keep = {}): Promise<void> {
  await node?.close();
  const effects = { llm: { small: { url: model.url, privateAddresses: true } } };
  node = await workflowNode({ dataDir, http: { port: 0 }, control: true, effects, keep });
}
const admin = () => connect({ url: node.httpUrl, key });
async function usageOf(tenant: string) {
  await using app = await admin();
  const { storedBytes: _, ...usage } = await app.tenant(tenant).usage(period);
  return usage;
}

beforeAll(async () => {
  await restart();
  key = (await skeinInProcess(['keys', 'create', 'ops', '--role', 'admin'], dataDir)).stdout.trim();
}, 60_000);
afterAll(async () => {
  await node.close();
  await model.close();
  files.remove();
});

it('counts the tokens of children once, whether they succeed or fail, and a fork counts only itself', async () => {
  const before = `const child = workflow('child', async (ctx, fails) => {
    await ctx.llm.complete({ model: 'small', messages: [{ role: 'user', content: 'a question' }] });
    if (fails) throw new Error('planned');
  });`;
  const grants = { llm: { models: ['small'] } };
  const file = files.make(
    `await ctx.child(child, false); await ctx.child(child, true).catch(() => {}); await ctx.call('hello', { name: 'Ada' });`,
    { before, options: JSON.stringify({ capabilities: grants }) },
  );
  const outcome = await runWorkflow(node, file, { tenant: 'parents', grants });
  expect(outcome).toMatchObject({ ok: true });
  const { tokens, egressBytes } = outcome.usage;
  expect(tokens).toBeGreaterThan(0);
  expect(await usageOf('parents')).toMatchObject({ runs: 3, calls: 3, tokens, egressBytes });
  const fork = valueIn(await node.runs.fork(outcome.runId, { by: 'test', from: 'hello-3' }));
  await node.runs.follow(fork.runId, () => undefined);
  expect(await usageOf('parents')).toMatchObject({ runs: 4, calls: 4, tokens });
}, 60_000);

it('counts the CPU time of a script that calls nothing', async () => {
  const source = 'let sum = 0; for (let at = 0; at < 1e7; at++) sum += at % 7; return sum;';
  await node.execute({
    target: { kind: 'code', source, tools: [] },
    tenant: 'scripts' as TenantId,
  });
  const usage = await usageOf('scripts');
  expect(usage).toMatchObject({ runs: 1, calls: 0 });
  expect(usage.cpuMs).toBeGreaterThan(5);
}, 60_000);

it('keeps what a deleted tenant has used, and shows a customer only its own', NIGHTLY, async () => {
  await using app = await admin();
  const acme = app.tenant('acme');
  await acme.configure();
  const own = await connect({
    url: app.url,
    key: (await acme.createKey('shop')).key,
    workflows: join(import.meta.dirname, 'workflows'),
  });
  await Promise.all(
    Array.from({ length: 100 }, (_, at) =>
      own.actor<typeof counter>('counter', `${at % 3}`).call.add(),
    ),
  );
  const usage = await own.usage(period);
  expect(usage).toMatchObject({ tenant: 'acme', runs: 0, actorCalls: 100 });
  expect(Math.min(usage.cpuMs, usage.storedBytes)).toBeGreaterThan(0);
  expect(await own.usage({ to: new Date(period.from) })).toMatchObject({
    actorCalls: 0,
    days: [],
  });
  await expect(own.usageByTenant().next()).rejects.toMatchObject({ code: 'ROLE_MISSING' });
  for (const from of ['2027-02-30', `${period.from}T12:00:00Z`, period.to, '2000-01-01'])
    await expect(own.usage({ ...period, from })).rejects.toMatchObject({
      code: 'ARGUMENT_INVALID',
    });
  await own.close();
  await (await acme.start('sync')).result();
  await acme.delete();
  for (const tenant of ['bolt', 'cogs'])
    await runWorkflow(node, 'hello', { tenant, input: { name: 'Ada' } });
  expect((await Array.fromAsync(app.usageByTenant(period))).slice(0, 3)).toMatchObject([
    { tenant: 'acme', runs: 1, actorCalls: 100 },
    { tenant: 'bolt', runs: 1 },
    { tenant: 'cogs', runs: 1 },
  ]);
  expect(valueIn(await node.usage.list({ after: 'acme', limit: 1 }))).toMatchObject({
    tenants: [{ tenant: 'bolt' }],
    next: 'bolt',
  });
});

it('is unchanged by restarts and retention', async () => {
  const before = await usageOf('parents');
  await runWorkflow(node, 'hello', { tenant: 'late', input: { name: 'Ada' } });
  await restart({ succeededMs: 1, failedMs: 1 });
  await until(
    'no run is left',
    async () => valueIn(await node.query({ kind: 'runs' })).length === 0,
    60_000,
  );
  await restart();
  await runWorkflow(node, 'hello', { tenant: 'late', input: { name: 'Ada' } });
  expect(await usageOf('parents')).toEqual(before);
  expect(await usageOf('late')).toMatchObject({ runs: 2, calls: 2 });
}, 120_000);
