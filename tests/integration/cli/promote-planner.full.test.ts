/** `skein skills promote --goals` scores two versions of a planner by running their plans. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { type ModelResponse, type ModelServer, startModelServer } from '../../../entry/testing.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { workflowFiles } from '../../support/workflows.ts';

const files = workflowFiles();
const dataDir = `${files.folder}/data`;
const skein = (...args: string[]) => skeinInProcess(args, dataDir);
let answer: ModelResponse = 'I would greet them.';
let model: ModelServer;
let node: SkeinNode | undefined;

/** `body` sees the name in the goal, and `greet`, which returns a plan that greets each of its arguments. */
async function addPlanner(version: string, body: string): Promise<void> {
  const capabilities = { llm: { models: ['small'] } };
  const manifest = {
    name: 'greeter',
    version,
    description: 'Plans.',
    input: true,
    output: true,
    capabilities,
  };
  files.write(`${version}/skill.json`, JSON.stringify(manifest));
  files.write(
    `${version}/index.js`,
    `const greet = (...names) => ({ kind: 'plan', plan: { plan: 'greeting', output: '\${steps.s0}',
      steps: names.map((name, at) => ({ id: 's' + at, skill: 'hello', input: { name } })) } });
    export default async ({ goal, input }, ctx) => { const name = input ?? goal.slice(6); ${body} };`,
  );
  expect(await skein('skills', 'add', `${files.folder}/${version}`)).toMatchObject({ code: 0 });
}

const lines = (examples: readonly object[]): string =>
  examples.map((each) => JSON.stringify(each)).join('\n');
const NAMES = ['Al', ...Array.from({ length: 10 }, (_, at) => `Ada ${at}`)];
const GOALS = files.write(
  'goals.jsonl',
  lines(NAMES.map((name) => ({ input: `greet ${name}`, output: { greeting: `Hello, ${name}!` } }))),
);
const profileWith = (name: string, more: object = {}): string =>
  files.write(
    `${name}.json`,
    JSON.stringify({ name, planner: { name: 'skill', skill: 'greeter', model: 'small' }, ...more }),
  );
const PROFILE = profileWith('agent');
const promote = (version: string, ...more: string[]) =>
  skein(
    'skills',
    'promote',
    `greeter@${version}`,
    '--goals',
    GOALS,
    '--profile',
    PROFILE,
    '--yes',
    ...more,
  );
const current = async (): Promise<string> =>
  JSON.parse((await skein('skills', 'lineage', 'greeter', '--json')).stdout).at(-1)?.said.version;

beforeAll(async () => {
  model = await startModelServer(() => answer);
  const effects = { llm: { small: { url: model.url, privateAddresses: true, perMinute: 1_000 } } };
  node = valueIn(
    await startNode({ dataDir, effects, threads: 1, log: { level: 'silent', format: 'json' } }),
  );
  await addPlanner('1.0.0', "return greet(name.split(' ')[0]);");
  await addPlanner(
    '1.1.0',
    "await ctx.llm.complete({ model: 'small', messages: [{ role: 'user', content: goal }] }); return greet(name);",
  );
});
afterAll(async () => {
  await node?.close();
  await model.close();
  files.remove();
});

it('ends without a verdict if the model of a planner is unavailable', async () => {
  answer = { status: 503 };
  const { code, stderr } = await promote('1.1.0');
  answer = 'I would greet them.';
  expect([code, stderr]).toEqual([
    1,
    expect.stringMatching(/EVALUATION_FAILED.*line 1 has no verdict/s),
  ]);
  expect(await current()).toBeUndefined();
});

it('promotes the version whose plans achieve more goals, with the evidence', async () => {
  const { code, stdout, stderr } = await promote('1.1.0');
  expect([code, stdout]).toEqual([
    0,
    expect.stringMatching(/achieved +1\/11 +11\/11.*better: only the candidate achieves 10/s),
  ]);
  expect(stderr).toContain('greeter@1.0.0 missed line 2');
  const lineage = (await skein('skills', 'lineage', 'greeter')).stdout;
  expect(lineage).toMatch(/1\.1\.0.*current.*11 of 11 correct, up from 1.*44 receipts/s);
});

it('promotes a cheaper version, which goals use only from then on, until a rollback', async () => {
  await addPlanner('1.2.0', 'return greet(name);');
  const asksModel = async (): Promise<boolean> => {
    const before = model.asked.length;
    const { stdout } = await skein('run', '--goal', 'greet Bo', '--profile', PROFILE, '--yes');
    expect(stdout).toContain('Hello, Bo!');
    return model.asked.length > before;
  };
  expect(await asksModel()).toBe(true);
  expect(JSON.parse((await promote('1.2.0', '--json')).stdout)).toMatchObject({
    comparison: { verdict: 'better', measure: 'tokens', candidate: { achieved: 11, tokens: 0 } },
  });
  expect(await asksModel()).toBe(false);
  await skein('skills', 'rollback', 'greeter');
  expect(await asksModel()).toBe(true);
});

it('keeps the version in use if the candidate calls a skill with side effects', async () => {
  await addPlanner(
    '2.0.0',
    "const made = greet(name); made.plan.steps[0].skill = 'notify'; return made;",
  );
  const { code, stdout, stderr } = await promote('2.0.0');
  expect([code, stdout]).toEqual([1, expect.stringContaining('worse')]);
  expect(stderr).toMatch(/PLAN_INVALID.*found notify/);
  expect(await current()).toBe('1.1.0');
});

it.each([
  [
    'a profile with side effects',
    ['--profile', profileWith('loud', { skills: ['notify'] })],
    /lists notify/,
  ],
  [
    'the profile of another planner',
    ['--profile', profileWith('other', { planner: 'rules' })],
    /planner rules/,
  ],
  [
    'a goal without a result',
    ['--goals', files.write('open.jsonl', lines([{ input: 'greet' }]))],
    /only an input/,
  ],
  [
    'an input that is no goal',
    ['--goals', files.write('seven.jsonl', lines([{ input: 7, output: 7 }]))],
    /no goal in line 1/,
  ],
])('refuses %s', async (_, args, message) => {
  const goals = args[0] === '--goals' ? [] : ['--goals', GOALS];
  const { code, stderr } = await skein(
    'skills',
    'promote',
    'greeter@1.2.0',
    '--yes',
    ...goals,
    ...args,
  );
  expect([code > 0, stderr]).toEqual([true, expect.stringMatching(message)]);
});

it('needs consent to run what a model writes, and goals for a profile', async () => {
  const start = ['skills', 'promote', 'greeter@1.2.0', '--profile', PROFILE];
  expect((await skein(...start, '--goals', GOALS)).stderr).toContain('--yes');
  expect((await skein(...start)).stderr).toContain('--goals');
});

it('scores without a running node, passes an input, and counts an expected failure', async () => {
  await node?.close();
  node = undefined;
  await addPlanner('3.0.0', "if (!name) throw new Error('whom?'); return greet(name);");
  const goals = files.write(
    'few.jsonl',
    lines([
      { input: { goal: 'greet them', input: 'Bo' }, output: { greeting: 'Hello, Bo!' } },
      { input: 'greet', error: 'whom?' },
    ]),
  );
  await skein('skills', 'rollback', 'greeter', '1.2.0');
  const { stdout } = await skein('skills', 'promote', 'greeter@3.0.0', '--goals', goals, '--json');
  expect(JSON.parse(stdout)).toMatchObject({
    comparison: {
      verdict: 'not enough evidence',
      inUse: { achieved: 1 },
      candidate: { achieved: 2 },
    },
    generation: null,
  });
});
