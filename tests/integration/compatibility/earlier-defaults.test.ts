/** Programs of 60d2dff7 that depend on a default which has changed since. */
import fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import {
  runWorkflow,
  startWorkflow,
  workflowFiles,
  workflowNode,
} from '../../support/workflows.ts';

const files = workflowFiles();
let node: Awaited<ReturnType<typeof workflowNode>>;
const hello = (name: string, tenant: string) => ({
  target: { kind: 'skill', skill: 'hello' },
  input: { name },
  tenant,
});

beforeAll(async () => {
  const dataDir = join(files.folder, 'data');
  fs.mkdirSync(dataDir, { mode: 0o700 });
  files.write(
    'data/tenants.yaml',
    'tenants: { one: { runsAtOnce: 1 }, slow: { runsPerSecond: 2 } }',
  );
  const tools = {
    echo: (value) => ({ seen: Object.keys(value), b: 1 }),
    nested: {
      isPublic: true,
      run: async () => (await node.execute(hello('Ada', 'one'))).error.code,
    },
  };
  node = await workflowNode({ dataDir, tools, legacy: ['sorted-keys', 'undated-recall'] });
});
afterAll(() => node.close().then(files.remove));

it('gives a workflow and its tools sorted keys on request', async () => {
  const file = files.make(
    `return JSON.stringify([input, await ctx.call('echo', { y: 1, x: 2 })]);`,
  );
  expect(valueIn(await runWorkflow(node, file, { input: { z: 1, a: 2 } }))).toBe(
    '[{"a":2,"z":1},{"b":1,"seen":["x","y"]}]',
  );
});

it('recalls facts without their dates on request', async () => {
  const owner = { tenant: 'default', agent: 'clerk' };
  valueIn(await node.memories.remember(owner, { text: 'Acme pays late.' }));
  expect(valueIn(await node.memories.recall(owner, {})).text).toBe('- Acme pays late.\n');
});

it('refuses an earlier default that it does not know', async () => {
  expect(await startNode({ dataDir: 'memory', legacy: ['sorted'] })).toMatchObject({
    error: { code: 'ARGUMENT_INVALID', details: { argument: 'legacy' } },
  });
});

it('lets the starts of the program wait at runsAtOnce, in their order', async () => {
  const holder = await startWorkflow(node, files.make(`await ctx.signal('go');`), {
    tenant: 'one',
  });
  const order = [];
  const starts = ['Ada', 'Bob', 'Cy'].map((name) =>
    node.execute(hello(name, 'one'), ({ type }) => type === 'run.started' && order.push(name)),
  );
  const refused = await node.execute(hello('Di', 'one'), undefined, undefined, {
    failsAtQuota: true,
  });
  expect([refused.error.code, order]).toEqual(['QUOTA_EXCEEDED', []]);
  valueIn(await node.runs.signal(holder.runId, 'go', { by: 'test' }));
  expect((await Promise.all(starts)).map(({ ok }) => ok)).toEqual([true, true, true]);
  expect(order).toEqual(['Ada', 'Bob', 'Cy']);
});

it('lets them wait at runsPerSecond', async () => {
  const starts = ['Ada', 'Bob', 'Cy'].map((name) => node.execute(hello(name, 'slow')));
  expect((await Promise.all(starts)).map(({ ok }) => ok)).toEqual([true, true, true]);
});

it('does not let a tool wait for the place that its own run holds', async () => {
  const file = files.make(`return ctx.call('nested');`);
  expect(valueIn(await runWorkflow(node, file, { tenant: 'one' }))).toBe('QUOTA_EXCEEDED');
});
