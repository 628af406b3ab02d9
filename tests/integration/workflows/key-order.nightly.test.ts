/** Objects keep their key order on every route, live and from the event history. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { defineDurableActor } from '../../../entry/actor.ts';
import { testWorkflow } from '../../../entry/testing.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { withNats } from '../../support/with-nats.ts';
import { startWorkflow, untilState, workflowFiles, workflowNode } from '../../support/workflows.ts';

const files = workflowFiles();
afterAll(files.remove);
const grants = { kv: true, actor: { kinds: ['box'] } };
const tools = {
  echo: (value) => value,
  fail: (value) => Promise.reject(Object.assign(new Error('no'), { value })),
};
const box = defineDurableActor({
  kind: 'box',
  methods: {
    put: (state, value) => Object.assign(state, { value }).value,
    get: (state) => state.value,
  },
});
const manifest = { name: 'keys', version: '1.0.0', description: 'x', input: true, output: true };
files.write('keys/skill.json', JSON.stringify(manifest));
files.write('keys/index.js', 'export default (value) => ({ ...value, a: Object.keys(value) });');
const flow = files.make(
  `if (input.seen) return { seen: input.seen, last: input.last };
  ctx.query('echo', (value) => value);
  await ctx.kv.set(ctx.runId, input);
  const early = [
    input,
    await ctx.call('echo', input),
    await ctx.call('fail', input).catch((error) => error.value),
    await ctx.call('./keys', input),
    await ctx.actor('box', ctx.runId).put(input),
    await ctx.child(child, input),
  ];
  await ctx.call('echo', early);
  const late = [await ctx.signal('go'), await ctx.kv.get(ctx.runId), await ctx.actor('box', ctx.runId).get()];
  return ctx.continueAsNew({ seen: [...early, ...late].map((each) => Object.keys(each).join('')), last: input });`,
  {
    before: "const child = workflow('child', async (_, value) => value);",
    options: JSON.stringify({ capabilities: grants }),
  },
);
const large = 'x'.repeat(5_000);
const INPUTS = [
  { z: 1, a: 2, m: 3 },
  { z: large, a: 2, m: 3 },
  { m: 3, z: large, a: 2 },
];

async function expectOrderAcrossRestart(options: object) {
  const dataDir = join(files.folder, randomUUID());
  const open = async () => {
    const node = await workflowNode({ dataDir, tools, ...options });
    onTestFinished(() => node.close());
    valueIn(await node.actors.register(box));
    return node;
  };
  const first = await open();
  const runs = await Promise.all(
    INPUTS.map((input) => startWorkflow(first, flow, { input, grants })),
  );
  for (const { runId, events } of runs) {
    await expect
      .poll(() => events.some(({ step }) => step === 'echo-7'), { timeout: 30_000 })
      .toBe(true);
    await untilState(first, runId, 'waiting');
  }
  await first.close();
  const node = await open();
  for (const [at, value] of INPUTS.entries()) {
    const { runId } = runs[at];
    const keys = Object.keys(value);
    expect(Object.keys(valueIn(await node.runs.query(runId, 'echo', value)))).toEqual(keys);
    valueIn(await node.runs.signal(runId, 'go', { by: 'test', value }));
    const ended = valueIn(await node.runs.follow(runId));
    const { seen, last } = valueIn(valueIn(await node.runs.follow(ended.continuedAs ?? runId)));
    expect(seen).toEqual(Array(9).fill(keys.join('')));
    expect(Object.keys(last)).toEqual(keys);
  }
  await node.close();
  return { dataDir, runId: runs[0].runId };
}

it('a workflow sees the original order after a restart and in a replay', async () => {
  const { dataDir, runId } = await expectOrderAcrossRestart({});
  expect(await skeinInProcess(['replay', runId], dataDir)).toMatchObject({ code: 0 });
}, 120_000);

withNats.it(
  'a workflow sees the original order after a restart of its cluster',
  async () => {
    await expectOrderAcrossRestart({ cluster: { name: 'shop' } });
  },
  120_000,
);

it('a verified step of a plan, submitted code and a test see the original order', async () => {
  const node = await workflowNode({ threads: 2 });
  onTestFinished(() => node.close());
  const [input] = INPUTS;
  const step = {
    id: 'keys',
    skill: join(files.folder, 'keys'),
    input,
    verify: { replicas: 2, quorum: 2 },
  };
  const outcome = await node.execute({
    target: { kind: 'plan', plan: { plan: 'keys', steps: [step] } },
  });
  expect(JSON.stringify(valueIn(outcome))).toContain('{"z":1,"a":["z","a","m"],"m":3}');
  const ran = await node.runCode('return tools.echo(input);', { input, tools });
  expect(JSON.stringify(valueIn(ran))).toBe(JSON.stringify(input));
  const file = files.make("return ctx.call('echo', input);");
  const tested = await testWorkflow(file, { input, calls: { echo: tools.echo } });
  expect(JSON.stringify(tested.value)).toBe(JSON.stringify(input));
});
