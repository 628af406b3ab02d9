/** Export, replay, fork, diff, retry, forecasts, verification and receipts, on runs of workflow code. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { hashOf } from '../../../actors/index.ts';
import { startControlServer } from '../../../api/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import {
  runWorkflow,
  startWorkflow,
  untilState,
  workflowFiles,
  workflowNode,
} from '../../support/workflows.ts';

const files = workflowFiles();
const dataDir = join(files.folder, 'data');
const by = 'test';
let effects = [];
let outOfStock: string | undefined;
const tools = {
  charge: (input) => effects.push(['charge', input]) && { paid: new Date(0) },
  ship: (line) => {
    if (line === outOfStock) throw new Error(`no ${line}`);
    return effects.push(['ship', line]) && `shipped ${line}`;
  },
  look: { effects: 'read', run: (input) => input },
};
let node: Awaited<ReturnType<typeof workflowNode>>;
let control: { close: () => Promise<unknown> };

beforeAll(async () => {
  const manifest = { name: 'sum', version: '1.0.0', description: 'x', input: true };
  files.write('sum/skill.json', JSON.stringify({ ...manifest, output: { type: 'number' } }));
  files.write('sum/index.js', 'export default (all) => all.reduce((a, b) => a + b);');
  node = await workflowNode({ dataDir, tools });
  control = valueIn(await startControlServer(node, dataDir));
});
beforeEach(() => {
  effects = [];
  outOfStock = undefined;
});
afterAll(async () => {
  await control.close();
  await node.close();
  files.remove();
});

const skein = (...args: string[]) => skeinInProcess(args, dataDir);
async function skeinJson(...args: string[]) {
  const { code, stdout, stderr } = await skein(...args, '--json');
  expect(stdout, stderr).not.toBe('');
  return {
    code,
    lines: stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
  };
}
const run = (body: string, more = {}, how = {}) => runWorkflow(node, files.make(body, how), more);
const forkOf = async (runId: string, how = {}) => {
  const forked = valueIn(await node.runs.fork(runId, { by, ...how }));
  return { ...forked, outcome: valueIn(await node.runs.follow(forked.runId)) };
};

const ORDER = `const payment = await ctx.call('charge', { id: ctx.runId, lot: Math.random(), at: Date.now() });
  const shipped = await Promise.all(input.lines.map((line) => ctx.call('ship', line)));
  return [payment.paid.getTime(), shipped, input.note];`;
const order = (lines: string[], name?: string) =>
  run(ORDER, { input: { lines, note: 'a' } }, { name });

describe('replay', () => {
  const MIXED = `const child = await ctx.child(half, 8);
    await ctx.kv.set('key', Math.random());
    const go = await Promise.race([ctx.signal('go'), ctx.sleep('1d')]);
    await ctx.sleep(1);
    return [await ctx.call('./sum', [child, go]), await ctx.call('charge', new Map([[1n, Date.now()]]))];`;
  const how = {
    name: 'mixed',
    options: '{ capabilities: { kv: true } }',
    before: "const half = workflow('half', async (ctx, n) => n / 2);",
  };
  const exported = join(files.folder, 'mixed.json');
  let runId: string;
  beforeAll(async () => {
    const started = await startWorkflow(node, files.make(MIXED, how), { grants: { kv: true } });
    runId = started.runId;
    valueIn(await node.runs.signal(runId, 'go', { by, value: 3 }));
    expect(await started.outcome).toMatchObject({ ok: true });
    const { lines } = await skeinJson('export', runId, exported);
    expect(lines).toMatchObject([{ calls: 3, lacking: 0 }]);
  });

  it('of an exported run executes its code, its skills and its host calls, and no tool', async () => {
    expect(await skeinJson('replay', exported)).toMatchObject({
      code: 0,
      lines: [
        { workflow: 'mixed', verdict: 'same' },
        { step: 'kv_set-2', verdict: 'same' },
        { step: 'sum-5', verdict: 'same', now: { value: 7 } },
      ],
    });
    expect(effects).toEqual([]);
  });

  it('with a changed file names the step at which it diverges, or the other output', async () => {
    const other = files.make(MIXED.replace('[child, go]', '[go, child]'), how);
    const diverged = await skein('replay', runId, '--with', other);
    expect(diverged.code).toBe(1);
    expect(diverged.stdout).toMatch(/code of mixed, against 6 steps: different.*sum-5/s);
    const longer = files.make(MIXED.replace('return [', 'return [0, '), how);
    const { lines } = await skeinJson('replay', runId, '--with', longer);
    expect(lines[0]).toMatchObject({ verdict: 'different', now: { ok: true } });
  });

  it('refuses a step that called no skill, and a file whose code is missing', async () => {
    const refused = await skein('replay', runId, '--step', 'charge-6');
    expect([refused.code, refused.stderr]).toEqual([2, expect.stringContaining('sum-5')]);
    const recording = JSON.parse(readFileSync(exported, 'utf8'));
    const broken = join(files.folder, 'broken.json');
    writeFileSync(
      broken,
      JSON.stringify({ ...recording, workflow: { ...recording.workflow, code: 9 } }),
    );
    expect((await skein('replay', broken)).stderr).toContain('/workflow/code');
  });

  it('shows the call of a tool by its name', async () => {
    const { lines } = await skeinJson('runs', 'show', runId, '--step', 'charge-6');
    expect(lines).toMatchObject([[{ skill: 'charge', result: { ok: true } }]]);
  });

  it('tells whether changed code fixes a failure, or goes on beyond it', async () => {
    const withEnd = (end: string) =>
      files.make(`const n = await ctx.call('look', 1); ${end}`, { name: 'buggy' });
    const failed = await runWorkflow(node, withEnd('return n.a.b;'));
    const verdict = async (...args: string[]) =>
      (await skeinJson('replay', failed.runId, ...args)).lines[0];
    expect(await verdict()).toMatchObject({
      verdict: 'same',
      now: { error: { code: 'WORKFLOW_THREW' } },
    });
    expect(await verdict('--with', withEnd('return n;'))).toMatchObject({ verdict: 'mended' });
    const further = withEnd(`return ctx.call('ship', n);`);
    expect(await verdict('--with', further)).toMatchObject({
      verdict: 'cannot tell',
      next: ['ship'],
    });
    expect(effects).toEqual([]);
  });

  it("replays the run's own workflow from a file that exports several", async () => {
    const failed = await run('return input.a.b;', {}, { name: 'refund' });
    const refund = "export const fixed = workflow('refund', async () => 1);";
    for (const [name, other] of Object.entries({ named: 'const a =', mixed: 'default' })) {
      const file = files.write(
        `${name}-exports.ts`,
        `import { workflow } from 'skein/workflow';\nexport ${other} workflow('order', async () => 2);\n${refund}`,
      );
      const { lines } = await skeinJson('replay', failed.runId, '--with', file);
      expect(lines[0]).toMatchObject({ workflow: 'refund', verdict: 'mended' });
      const wrong = await skein('replay', failed.runId, '--with', `${file}#order`);
      expect(wrong.stderr).toContain('found order');
    }
  });

  it('follows a run that waits, and then its cancellation', async () => {
    const body = `try { await ctx.signal('never'); } finally { await ctx.shield(() => ctx.call('look', 1)); }`;
    const started = await startWorkflow(node, files.make(body));
    await untilState(node, started.runId, 'waiting');
    expect((await skeinJson('replay', started.runId)).lines).toMatchObject([
      { verdict: 'same', now: null },
    ]);
    valueIn(await node.runs.cancel(started.runId, by));
    await started.outcome;
    expect((await skeinJson('replay', started.runId)).lines).toMatchObject([
      { verdict: 'same', now: { error: { code: 'RUN_CANCELLED' } } },
    ]);
  });
});

describe('a fork', () => {
  it('refuses to repeat effects, then reuses the steps before its start and replays', async () => {
    const { runId } = await order(['tea', 'milk', 'jam']);
    expect(await node.runs.fork(runId, { by, from: 'ship-3' })).toMatchObject({
      error: { code: 'EFFECT_REPEATED', details: { steps: ['ship-3', 'ship-4'] } },
    });
    effects = [];
    const fork = await forkOf(runId, { from: 'ship-3', mayRepeat: true, input: { note: 'b' } });
    expect(fork).toMatchObject({ kept: ['charge-1', 'ship-2'], steps: ['ship-3', 'ship-4'] });
    expect(fork.outcome).toMatchObject({
      attempts: 2,
      value: [0, ['shipped tea', 'shipped milk', 'shipped jam'], 'b'],
    });
    expect(effects.toSorted()).toEqual([
      ['ship', 'jam'],
      ['ship', 'milk'],
    ]);
    expect((await skeinJson('replay', fork.runId)).lines).toMatchObject([{ verdict: 'same' }]);
    expect(await node.runs.fork(fork.runId, { by, from: 'charge-1' })).toMatchObject({
      error: { details: { steps: ['charge-1', 'ship-2', 'ship-3', 'ship-4'] } },
    });
  });

  it('starts at the failed step, with the current file', async () => {
    outOfStock = 'tea';
    const { runId } = await order(['tea'], 'stock');
    files.make(ORDER.replace("'ship', line", "'ship', 'green ' + line"), { name: 'stock' });
    effects = [];
    const { code, stderr } = await skein('fork', runId, '--new-code', '--yes');
    expect([code, stderr]).toEqual([
      0,
      expect.stringContaining('reuses charge-1 and executes ship-2'),
    ]);
    expect(effects).toEqual([['ship', 'green tea']]);
  });

  it('has its own ID and a fresh clock, keeps earlier signals, and needs no consent to read', async () => {
    const body = `const first = await ctx.call('look', await ctx.signal('go'));
      return [first, await ctx.call('look', ctx.runId), Date.now()];`;
    const started = await startWorkflow(node, files.make(body));
    valueIn(await node.runs.signal(started.runId, 'go', { by, value: 5 }));
    const { value } = await started.outcome;
    const fork = await forkOf(started.runId, { from: 'look-2' });
    expect(fork.outcome.value.slice(0, 2)).toEqual([5, fork.runId]);
    expect(fork.outcome.value[2]).toBeGreaterThan(value[2]);
  });

  it('is refused for an unknown step, a plan, or input that changes a reused step', async () => {
    const { runId } = await order(['tea', 'milk']);
    const errorOf = async (how) =>
      (await node.runs.fork(runId, { by, mayRepeat: true, ...how })).error;
    expect(await errorOf({ from: 'workflow' })).toMatchObject({
      details: { expected: 'a step to start from: charge-1, ship-2, ship-3' },
    });
    const target = { kind: 'skill', skill: 'hello' };
    expect(await errorOf({ from: 'ship-3', target })).toMatchObject({
      details: { argument: 'plan' },
    });
    expect(await errorOf({ from: 'ship-3', input: { lines: ['jam', 'milk'] } })).toMatchObject({
      code: 'WORKFLOW_DIVERGED',
    });
  });

  it('of a plan refuses to repeat a step that ran a workflow', async () => {
    const steps = [{ id: 'inner', skill: files.make(`return ctx.call('ship', 'tea');`) }];
    const { runId } = await node.execute({
      target: { kind: 'plan', plan: { plan: 'outer', steps } },
    });
    expect(await node.runs.fork(runId, { by, from: 'inner' })).toMatchObject({
      error: { code: 'EFFECT_REPEATED' },
    });
  });
});

it('diff finds the signal, the call and the step at which two runs part', async () => {
  const file = files.make(`const n = await ctx.call('look', await ctx.signal('n'));
    await ctx.sleep(1);
    return n > 1 ? ctx.call('ship', 'tea') : ctx.call('look', 0);`);
  const ids = [];
  for (const value of [1, 1, 2]) {
    const { runId, outcome } = await startWorkflow(node, file);
    valueIn(await node.runs.signal(runId, 'n', { by, value }));
    await outcome;
    ids.push(runId);
  }
  expect(await skeinJson('diff', ids[0], ids[1])).toMatchObject({ code: 0 });
  expect((await skeinJson('diff', ids[0], ids[2])).lines[0].differences).toEqual([
    { what: 'the signals', pointer: '/0/value', one: 1, other: 2 },
    { what: 'look-1: input', pointer: '', one: 1, other: 2 },
    { what: 'step 3', pointer: '', one: 'look-3', other: 'ship-3' },
  ]);
});

describe('a retry with an output', () => {
  it("checks it against the failed skill's schema, and gives it to the code", async () => {
    const { runId } = await run(`return 1 + (await ctx.call('./sum', []));`);
    expect(await node.runs.retry(runId, { by, output: 'seven' })).toMatchObject({
      error: { code: 'SKILL_OUTPUT_INVALID' },
    });
    valueIn(await node.runs.retry(runId, { by, output: 7 }));
    expect(valueIn(await node.runs.follow(runId))).toMatchObject({ ok: true, value: 8 });
    expect((await skeinJson('replay', runId)).lines).toMatchObject([
      { verdict: 'same' },
      { step: 'sum-1', verdict: 'same', now: { ok: false } },
    ]);
  });

  it('is refused if the code threw by itself', async () => {
    const { runId } = await run(`throw new Error('no');`);
    expect(await node.runs.retry(runId, { by, output: 7 })).toMatchObject({
      error: { code: 'ARGUMENT_INVALID', details: { argument: 'output' } },
    });
  });
});

it('a forecast says what it cannot know, and estimates from earlier runs', async () => {
  const file = files.make(
    `await ctx.sleep(1); return [await ctx.call('./sum', [1]), await ctx.call('look', 2)];`,
  );
  const request = { target: { kind: 'skill', skill: file } };
  const first = valueIn(await node.query({ kind: 'simulate', request }));
  expect(first.steps).toMatchObject([{ calls: null }, { skill: 'sum@1.0.0', calls: null }]);
  expect([first.expected, first.unknown]).toEqual([
    {},
    [expect.stringContaining('cannot be forecast')],
  ]);
  await runWorkflow(node, file);
  const second = valueIn(await node.query({ kind: 'simulate', request }));
  expect(second).toMatchObject({ runs: 1, expected: { attempts: [1, 4] } });
});

it('a receipt states the code, every step, and the verification of a call', async () => {
  const outcome = await run(`await ctx.sleep(1);
    return ctx.call('look', await ctx.call('./sum', [1, 2], { verify: { replicas: 3, quorum: 2 } }));`);
  const { payload } = valueIn(await node.query({ kind: 'receipt', run: outcome.runId }));
  const { subject, predicate } = JSON.parse(Buffer.from(payload, 'base64').toString());
  expect(subject[0].digest.sha256).toBe(hashOf(3));
  expect(predicate).toMatchObject({
    calls: [
      { step: 'sum-2', skill: 'sum@1.0.0', hashes: { input: hashOf([1, 2]), output: hashOf(3) } },
      { step: 'look-3', skill: 'tool look' },
    ],
    verified: [{ step: 'sum-2', replicas: 3 }],
    workflow: {
      hashes: { package: expect.stringMatching(/^[0-9a-f]{64}$/) },
      steps: [{ via: 'timer' }, { via: 'skill' }, { via: 'tool', outcome: 'OK' }],
    },
  });
  expect(predicate.verified[0].agreeing).toBeGreaterThanOrEqual(2);

  const [receipt, history] = ['run.receipt', 'run.json'].map((name) => join(files.folder, name));
  writeFileSync(
    receipt,
    JSON.stringify(valueIn(await node.query({ kind: 'receipt', run: outcome.runId }))),
  );
  await skein('export', outcome.runId, history);
  expect(await skein('verify', receipt, '--run', history)).toMatchObject({ code: 0 });
  const recording = JSON.parse(readFileSync(history, 'utf8'));
  recording.workflow.inputs[1].nowMs++;
  writeFileSync(history, JSON.stringify(recording));
  expect(await skein('verify', receipt, '--run', history)).toMatchObject({ code: 1 });
});
