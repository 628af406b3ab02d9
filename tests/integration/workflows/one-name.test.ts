/** A workflow goes by that name in the library, the HTTP API and the CLI, and the earlier names mean the same. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { readSchedules } from '../../../runs/triggers/cron-schedules.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { refusingHost } from '../../support/own-addresses.ts';
import { serveNode } from '../../support/run-gateway.ts';
import { dataDir, skein } from '../../support/skein-command.ts';
import { workflowSource } from '../../support/tenants.ts';
import { FULL } from '../../support/tiers.ts';
import { runWorkflow, workflowFiles, workflowNode } from '../../support/workflows.ts';

const files = workflowFiles();
const data = dataDir();
const cli = (...args: string[]) => skeinInProcess(args, data.path);
const by = 'test';
let node: SkeinNode;
let gateway: Awaited<ReturnType<typeof serveNode>>;

beforeAll(async () => {
  node = await workflowNode({ dataDir: data.path });
  gateway = await serveNode(node, data.path);
  const added = await cli('workflows', 'add', files.make('return input;', { name: 'order' }));
  expect(added.stdout).toContain('added order');
  await node.execute({ target: { kind: 'skill', skill: 'hello' }, input: { name: 'Ada' } });
});
afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  await node.close();
  files.remove();
  data.remove();
});

it('lists workflows, and no skills', async () => {
  const listed = JSON.parse((await cli('workflows', 'ls', '--json')).stdout);
  expect(listed).toMatchObject([{ name: 'order', origin: 'registered' }]);
});

it('lists the deployed workflows of a tenant, at the first URL of a list', FULL, async () => {
  const key = gateway.keyOf('default', 'admin');
  await using app = await connect({ url: gateway.url, key });
  await app.tenant('acme').configure({});
  await app.tenant('acme').deploy({ files: { 'gift.ts': workflowSource('gift', '') } });
  const remote = [
    '--url',
    `${gateway.url},http://${await refusingHost()}`,
    '--key-file',
    files.write('key', key),
  ];
  const { stdout, stderr } = await skein(
    ['workflows', 'ls', '--tenant', 'acme', ...remote],
    data.path,
  );
  expect(stdout, stderr).toMatch(/^gift +deployed +\w+@[0-9a-f]{12}$/m);
});

it('treats a keyed start under either name as the same request', async () => {
  const request = { input: 1, idempotencyKey: 'library' };
  const first = await node.execute({ ...request, target: { kind: 'skill', skill: 'order' } });
  const target = { kind: 'workflow', workflow: 'order' };
  expect(await node.execute({ ...request, target })).toMatchObject({
    value: 1,
    runId: first.runId,
  });

  const client = gateway.clientOf('default');
  const options = { idempotencyKey: 'http', waitMs: 60_000 };
  const { id } = await client.run({ skill: 'order', input: 2 }, options);
  const repeated = await client.run({ workflow: 'order', input: 2 }, options);
  expect(repeated).toMatchObject({ id, output: 2, workflowName: 'order', plan: 'order' });
  await expect(client.run({ workflow: 'order', skill: 'hello' })).rejects.toThrow(
    'both workflow and skill',
  );
});

it('filters and counts runs by workflow', async () => {
  await runWorkflow(node, 'order');
  const client = gateway.clientOf('default');
  const lists = [
    valueIn(await node.query({ kind: 'runs', workflow: 'order' })),
    (await client.list({ workflow: 'order' })).runs,
    JSON.parse((await cli('runs', '--workflow', 'order', '--json')).stdout),
  ];
  for (const runs of lists)
    expect(new Set(runs.map(({ plan }) => plan))).toEqual(new Set(['order']));
  const { workflows } = await client.statistics({ by: 'workflow', workflow: 'hello' });
  expect(workflows).toMatchObject([{ workflow: 'hello', runs: 1 }]);
  await expect(client.list({ workflow: 'order', plan: 'hello' })).rejects.toMatchObject({
    code: 'ARGUMENT_INVALID',
  });
  expect((await cli('runs')).stdout).toMatch(/^STARTED .* WORKFLOW$/m);
});

it('retries and forks with new code', async () => {
  const file = files.make("await ctx.call('hello', { name: 'Ada' }); throw new Error('bug');", {
    name: 'fixed',
  });
  const { runId } = await runWorkflow(node, file);
  files.make("await ctx.call('hello', { name: 'Ada' }); return 'fixed';", { name: 'fixed' });
  const both = await node.runs.retry(runId, { by, newCode: true, skills: false });
  expect(both.error.code).toBe('ARGUMENT_INVALID');
  const fork = valueIn(await node.runs.fork(runId, { by, from: 'hello-1', newCode: true }));
  expect(valueIn(await node.runs.follow(fork.runId)).value).toBe('fixed');
  expect((await cli('runs', 'retry', runId, '--new-code')).code).toBe(0);
  expect(valueIn(await node.runs.follow(runId)).value).toBe('fixed');
});

it('schedules a workflow by its name or its file', async () => {
  const cron = '0 2 * * *';
  const read = (schedules) =>
    readSchedules(files.write('schedules.yaml', JSON.stringify(schedules)));
  const schedules = valueIn(
    await read({ a: { cron, workflow: 'order' }, b: { cron, workflow: 'order.ts' } }),
  );
  for (const { request } of schedules.values())
    expect(await node.execute({ ...request, input: 3 })).toMatchObject({ value: 3 });
  expect((await read({ a: { cron, workflow: 'order', skill: 'hello' } })).error.message).toContain(
    'both workflow and skill',
  );
});

it('halts a workflow', async () => {
  expect((await cli('halt', '--workflow', 'order')).code).toBe(0);
  const halted = await runWorkflow(node, 'order');
  await cli('halt', '--release', 'all');
  expect(halted.error?.code).toBe('HALTED');
});
