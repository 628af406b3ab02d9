/** Runs of one node whose program is deployed again, with other tools or from another folder. */
import { join } from 'node:path';
import { afterAll, afterEach, expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { failureCauses, serviceLevelOf } from '../../../ops/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { until } from '../../support/until.ts';
import {
  runWorkflow,
  startWorkflow,
  untilState,
  workflowFiles,
  workflowNode,
} from '../../support/workflows.ts';

const files = workflowFiles();
const by = 'test';
let node: SkeinNode;
afterEach(() => node.close());
afterAll(() => files.remove());

async function deploy(data: string, tools = {}): Promise<void> {
  await node?.close();
  node = await workflowNode({ dataDir: join(files.folder, data), tools, metrics: { port: 0 } });
}
const runs = async (filter: object) =>
  valueIn(await node.query({ kind: 'runs', limit: 100, ...filter }));
const metrics = async () => (await fetch(node.metricsUrl)).text();
const outcomeOf = async (run: string) => valueIn(await node.runs.follow(run));

it('new runs, children and continuations wait for a removed tool, and only an operator’s pause outlasts it', async () => {
  const shipped = [];
  const tools = { ship: (what) => shipped.push(what) };
  const file = files.make(
    `if (input === 'parent') return ctx.child(child, 'child');
    if (input === 'first') return ctx.continueAsNew('continuation');
    return ctx.call('ship', input);`,
    { before: `export const child = workflow('child', (ctx, input) => ctx.call('ship', input));` },
  );
  await deploy('removed', tools);
  await deploy('removed', { shop: () => 'a similar name' });
  for (const input of ['new', 'parent', 'first']) await startWorkflow(node, file, { input });
  const { runId: held } = await startWorkflow(node, file, { input: 'held' });
  await until('four runs wait', async () => (await runs({ code: 'TOOL_MISSING' })).length === 4);
  const alerts = await node.alerts.list();
  expect(alerts).toMatchObject([{ name: 'runs wait for a missing tool' }]);
  for (const text of [held, 'the tool ship']) expect(alerts[0].summary).toContain(text);
  valueIn(await node.runs.pause(held, by));
  expect(await metrics()).toMatch(/^skein_runs_missing_tool\S* 3$/m);

  await deploy('removed', tools);
  await until(
    'the others have succeeded',
    async () => (await runs({ state: 'succeeded' })).length === 5,
  );
  expect(await node.alerts.list()).toEqual([]);
  expect(shipped.toSorted()).toEqual(['child', 'continuation', 'new']);
  expect(await runs({ isOpen: true })).toMatchObject([
    { runId: held, state: 'paused', code: null },
  ]);
});

it('after a rollback, an upgrade frees a run from a call that never began', async () => {
  const calls = [];
  const charge = (what) => calls.push(what);
  const release = (last: string) =>
    files.make(`await ctx.call('charge', 'first'); return ctx.call('${last}', 'last');`, {
      name: 'rolled',
    });
  await deploy('rollback', { charge, invoice: charge });
  await deploy('rollback', { charge });
  const { runId: run, outcome } = await startWorkflow(node, release('invoice'));
  await untilState(node, run, 'paused');
  release('charge');
  valueIn(await node.runs.upgrade(run, { by }));
  expect([(await outcome).value, calls]).toEqual([2, ['first', 'last']]);
  const { workflow } = valueIn(await node.query({ kind: 'recording', run }));
  expect(workflow.steps.map(({ step }) => step)).toEqual(['charge-1', 'charge-2']);
});

it('an unknown name fails at once, and one retry continues from it when it has become a tool', async () => {
  let charges = 0;
  const charge = () => ++charges;
  await deploy('unknown', { charge });
  const failed = await runWorkflow(
    node,
    files.make(`await ctx.call('charge'); return ctx.call('charge2');`),
  );
  expect(failed.error).toMatchObject({ code: 'SKILL_NOT_FOUND', details: { nearest: 'charge' } });

  await deploy('unknown', { charge, charge2: () => 'done' });
  const run = failed.runId;
  valueIn(await node.runs.retry(run, { by }));
  expect([(await outcomeOf(run)).value, charges]).toEqual(['done', 1]);
  expect(valueIn(await node.query({ kind: 'run', run })).steps).toMatchObject([
    { via: 'tool' },
    { via: 'tool' },
  ]);
});

it('the success objective counts an input error only if it ends a run halfway', async () => {
  await deploy('objective', { charge: () => 'paid' });
  const file = files.make('for (const name of input) await ctx.call(name, 7);');
  for (const input of [['charge'], ['hello'], ['charge', 'hello'], ['invoice']])
    await runWorkflow(node, file, { input });
  const ends = valueIn(await node.query({ kind: 'ends', sinceMs: 0, marksMidway: true }));
  expect(serviceLevelOf(ends, { percent: 99 })).toMatchObject({ runs: 3, notWell: 2 });
  expect(Object.fromEntries(failureCauses(ends))).toEqual({ INPUT_INVALID: 1, SKILL_NOT_FOUND: 1 });
  expect(await metrics()).toMatch(/^skein_midway_failures_total\S* 2$/m);
});

it.each([
  [Number.POSITIVE_INFINITY, { value: 'charged' }],
  [0, { error: { code: 'EFFECT_UNKNOWN' } }],
])('close gives a call in flight a grace period of %d ms', async (graceMs, expected) => {
  const [began, result] = [Promise.withResolvers<void>(), Promise.withResolvers()];
  const charge = () => {
    began.resolve();
    return result.promise;
  };
  await deploy('grace', { charge });
  const { runId } = await startWorkflow(node, files.make(`return ctx.call('charge');`));
  await began.promise;
  const closed = node.close({ graceMs });
  await (graceMs === 0 ? closed : untilState(node, runId, 'running'));
  result.resolve('charged');
  await deploy('grace', { charge });
  expect(await outcomeOf(runId)).toMatchObject(expected);
});

it('upgrades, retries and continuations read the folder of the current release, and keep their ctx.kv values', async () => {
  const home = process.cwd();
  onTestFinished(() => process.chdir(home));
  const release = (name: string): void => {
    files.write(
      `${name}/flow.ts`,
      `import { workflow } from 'skein/workflow';
      export default workflow('flow', async (ctx, input) => {
        if (input === 'retry' && '${name}' === 'first') throw new Error('a bug');
        if (input === 'upgrade') await ctx.kv.set('note', 'kept');
        if (input === 'upgrade' || input === 'continue') await ctx.signal('go');
        if (input === 'continue') return ctx.continueAsNew('continued', { upgrade: true });
        return ['${name}', await ctx.kv.get('note')];
      }, { capabilities: { kv: true } });`,
    );
    process.chdir(join(files.folder, name));
  };
  const start = (path: string, input: string) =>
    startWorkflow(node, path, { input, grants: { kv: true } });
  await deploy('releases');
  release('first');
  const upgraded = await start('./flow.ts', 'upgrade');
  const continued = await start('./flow.ts', 'continue');
  const retried = await start(join(process.cwd(), 'flow.ts'), 'retry');
  await untilState(node, upgraded.runId, 'waiting');
  await retried.outcome;

  release('second');
  expect(valueIn(await node.runs.upgrade(upgraded.runId, { by })).isChanged).toBe(true);
  valueIn(await node.runs.retry(retried.runId, { by, skills: true }));
  for (const { runId } of [upgraded, continued])
    valueIn(await node.runs.signal(runId, 'go', { by }));
  const outcomes = await Promise.all([
    upgraded.outcome,
    continued.outcome,
    outcomeOf(retried.runId),
  ]);
  expect(outcomes.map(({ value }) => value)).toEqual(Array(3).fill(['second', 'kept']));
});
