/** Updates, and the tasks behind conditions and timers, in real sandboxes and on real nodes. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ApiKeys, startHttpServer } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { realPorts } from '../../../host/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { dataDir } from '../../support/skein-command.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { withNats } from '../../support/with-nats.ts';
import {
  runWorkflow,
  startWorkflow,
  workflowFiles,
  workflowNode,
} from '../../support/workflows.ts';

const by = 'ada';
const files = workflowFiles();
afterAll(files.remove);

const counter = files.make(
  `let count = 0, isDone;
  ctx.on('add', async (ms) => { if (ms) await ctx.sleep(ms); return ++count; }, { validate: (ms) => ms >= 0 });
  ctx.on('fail', () => { throw Object.assign(new RangeError('sold out'), { code: 'STOCK' }); });
  ctx.on('done', () => { isDone = true; });
  ctx.query('count', () => count);
  for (let seen = 0; !isDone; seen = count) await ctx.until(() => isDone || count > seen);
  return ctx.patched('doubled') ? 2 * count : count;`,
  { name: 'counter' },
);

describe('on one node', () => {
  const data = dataDir();
  const keys = new ApiKeys(data.path, realPorts);
  const cli = (...args) => skeinInProcess(args, data.path);
  let node: Awaited<ReturnType<typeof workflowNode>>;
  beforeAll(async () => {
    node = await workflowNode({ dataDir: data.path, control: true });
    return () => node.close().then(data.remove);
  });

  it('the client gets replies and errors, within its tenant and role', async ({
    onTestFinished,
  }) => {
    const place = { dataDir: data.path, host: '127.0.0.1', port: 0 };
    const server = valueIn(
      await startHttpServer({ ...place, keys, ports: realPorts, version: '1' }),
    );
    onTestFinished(() => server.close());
    const clientOf = (tenant, role) =>
      new SkeinClient({
        url: server.url,
        key: valueIn(keys.create({ name: role, tenant, role, expiresAtMs: null })),
      });
    const client = clientOf('acme', 'runner');
    const { runId, outcome } = await startWorkflow(node, counter, { tenant: 'acme' });
    for (const _ of [1, 2])
      expect(await client.update(runId, 'add', 0, { idempotencyKey: 'k' })).toBe(1);
    await expect(client.update(runId, 'add', -1)).rejects.toMatchObject({ code: 'INPUT_INVALID' });
    await expect(client.update(runId, 'fail')).rejects.toMatchObject({
      status: 422,
      thrown: { name: 'RangeError', message: 'sold out', code: 'STOCK' },
    });
    await expect(clientOf('other', 'runner').update(runId, 'add')).rejects.toMatchObject({
      status: 404,
    });
    await expect(clientOf('acme', 'reader').update(runId, 'add')).rejects.toMatchObject({
      status: 403,
    });
    await client.signal(runId, 'misspelt');
    await client.update(runId, 'done');
    await outcome;
    expect((await client.get(runId)).workflow.warnings).toEqual([
      expect.stringContaining('misspelt'),
    ]);
  });

  it('the CLI prints a reply, shows warnings, and replays the run', async () => {
    const { runId, outcome } = await startWorkflow(node, counter);
    expect(await cli('runs', 'update', runId, 'add', '1')).toMatchObject({
      code: 0,
      stdout: '1\n',
    });
    expect((await cli('runs', 'update', runId, 'fail')).stderr).toContain('sold out');
    valueIn(await node.runs.signal(runId, 'add', { by, value: -1 }));
    expect(await cli('runs', 'check', counter)).toMatchObject({ code: 0 });
    await cli('runs', 'update', runId, 'done');
    expect(valueIn(await outcome)).toBe(2);
    expect((await cli('runs', 'show', runId)).stdout).toMatch(
      /warning +a signal add was refused.*reply fail +WORKFLOW_THREW/s,
    );
    expect(await cli('replay', runId)).toMatchObject({ code: 0 });
  });

  it('a plan refuses an update', async () => {
    const { runId } = await startWorkflow(node, 'signal', { input: { name: 'go' } });
    expect((await node.runs.update(runId, 'go', { by })).error.code).toBe('ARGUMENT_INVALID');
  });

  it('3,000 updates get one reply each, and replay', NIGHTLY, async () => {
    const { runId } = await startWorkflow(node, counter);
    const replies = await Promise.all(
      Array.from({ length: 3_000 }, () =>
        node.runs.update(runId, 'add', { by, timeoutMs: 100_000 }),
      ),
    );
    expect(new Set(replies.map((reply) => valueIn(reply))).size).toBe(3_000);
    expect(valueIn(await node.runs.query(runId, 'count'))).toBe(3_000);
  });

  it('endless tasks fail their own run at its CPU limit, and no other', async () => {
    const file = files.make(
      'for (let n = 0; n !== input; n++) await ctx.until(() => true); return input;',
    );
    const outcomes = await Promise.all(
      [5, 2_000, -1, 5].map((input) => runWorkflow(node, file, { input })),
    );
    expect(outcomes.map(({ value, error }) => value ?? error.code)).toEqual([
      5,
      2_000,
      'SKILL_CPU_EXCEEDED',
      5,
    ]);
  });

  it('a loop of immediates lets a timer through', async () => {
    const file = files.make(
      `let value;
      setTimeout((given) => { value = given; }, 20, 'woke');
      while (!value) await new Promise(setImmediate);
      return value;`,
    );
    expect(valueIn(await runWorkflow(node, file))).toBe('woke');
  });
});

it('without a node, the CLI gets a reply, or learns at once that the handler needs a tool', async ({
  onTestFinished,
}) => {
  const data = dataDir();
  onTestFinished(data.remove);
  const node = await workflowNode({ dataDir: data.path, tools: { price: () => 1 } });
  const file = files.make(
    "ctx.on('ping', () => 7); ctx.on('add', () => ctx.call('price')); await ctx.signal('end');",
  );
  const { runId } = await startWorkflow(node, file);
  valueIn(await node.runs.update(runId, 'add', { by }));
  await node.close();
  const update = (name) => skeinInProcess(['runs', 'update', runId, name], data.path);
  expect((await update('ping')).stdout).toBe('7\n');
  for (const _ of [1, 2])
    expect((await update('add')).stderr).toMatch(/RUN_CONFLICT.*is\s+paused/s);
});

withNats.it(
  'in a cluster, a slow update is answered once while the owner of its run leaves',
  async () => {
    await using nodes = await NatsNodes.open();
    const [a, b] = [await nodes.start('a'), await nodes.start('b')];
    const runs = await Promise.all([a, b, a, b, a, b].map((node) => startWorkflow(node, counter)));
    const addAll = (value) =>
      Promise.all(
        runs.map(({ runId }) => a.runs.update(runId, 'add', { by, value, timeoutMs: 90_000 })),
      );
    const slow = addAll(11_000);
    expect(await addAll(0)).toEqual(runs.map(() => ({ ok: true, value: 1 })));
    await nodes.stop('b');
    expect(await slow).toEqual(runs.map(() => ({ ok: true, value: 2 })));
  },
);
