/** Planning and running goals on a real node, with scripted models. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { success } from '../../../contracts/index.ts';
import { type Planner, planGoal, runGoal, startNode } from '../../../entry/index.ts';
import { type ModelRequest, startModelServer } from '../../../entry/testing.ts';
import { planGoal as planOnHost } from '../../../features/planning/goals.ts';
import { valueIn } from '../../conformance/journal-suite.ts';

const example = (path: string): string =>
  fileURLToPath(new URL(`../../../examples/${path}`, import.meta.url));

let says: (request: ModelRequest) => string;
const model = await startModelServer((request) => says(request));
const small = {
  url: model.url,
  privateAddresses: true,
  price: { input: 1, output: 2 },
  perMinute: 1_000,
};
const node = valueIn(
  await startNode({
    dataDir: 'memory',
    effects: { llm: { small } },
    skillFolders: [example('goals/one_step_planner'), example('../tests/fixtures/guard_text')],
  }),
);
afterAll(async () => {
  await node.close();
  await model.close();
});

const BY_MODEL = { name: 'model', model: 'small' };
const ASK = { id: 'a', skill: 'ask_model', input: { model: 'small', prompt: 'Hi', maxTokens: 10 } };
const greet = (id: string) => ({ id, skill: 'hello', input: { name: 'Ada' } });
const planOf = (steps: readonly object[], more = {}) => ({ plan: 'p', steps, ...more });
const fenced = (code: string): string => `\`\`\`ts\n${code}\n\`\`\``;
const lastPrompt = (): string => model.asked.at(-1)?.text ?? '';

/** Runs a goal with a planner of this program. */
const runWith = (plan: Planner['plan'], profile = {}, more = {}) =>
  runGoal(node, {
    goal: 'anything',
    profile: { name: 'test', planner: 'own', ...profile },
    planners: { own: { plan, ignoresHistory: true } },
    ...more,
  });
const proposing = (plan: object) => async () => success({ kind: 'plan', plan });
const coding = (source: string) => async () => success({ kind: 'code', source });

describe('the rule planner', () => {
  it('greets Ada under the example profile, and planning needs no run', async () => {
    const profile = parse(readFileSync(example('goals/agent.yaml'), 'utf8'));
    expect(await runGoal(node, { goal: 'greet Ada', profile })).toMatchObject({
      value: { greeting: 'Hello, Ada!' },
      planning: { runs: [] },
    });
  });

  it('refuses a profile that misspells a skill', async () => {
    const profile = { name: 'typo', skills: ['hello', 'sumarize'] };
    expect(await planGoal(node, { goal: 'greet Ada', profile })).toMatchObject({
      error: { code: 'ARGUMENT_INVALID', details: { found: 'sumarize', expected: 'summarize' } },
    });
  });

  it('fetches a page and summarizes it, but only if the profile grants the host', async () => {
    const server = createServer((_request, response) => response.end('Tea is a drink.'));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void server.close());
    const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const goal = { goal: 'fetch the page then summarize it', input: { url: `http://${host}/` } };
    const profile = { name: 'reader', grants: { http: { hosts: [host], privateAddresses: true } } };
    expect(valueIn(await runGoal(node, { ...goal, profile }))).toEqual({
      summary: 'Tea is a drink.',
      sentences: 1,
    });
    expect(await runGoal(node, goal)).toMatchObject({ error: { code: 'CAPABILITY_DENIED' } });
  });
});

describe('a profile', () => {
  it.each([
    ['magic', 'found the planner magic, expected one of rules, model, skill, own'],
    ['toString', 'found the planner toString'],
    ['model', 'found no model'],
    ['skill', 'found no skill'],
    [{ name: 'rules', model: 'small' }, 'found a model or code for the planner rules'],
    [{ ...BY_MODEL, skill: 'hello' }, 'found a skill for the planner model'],
    [{ name: 'skill', skill: './planner' }, 'expected the name of a registered skill'],
  ])('with the planner %j is refused', async (planner, message) => {
    expect(await runWith(coding('return 1'), { planner })).toMatchObject({
      error: { code: 'ARGUMENT_INVALID', message: expect.stringContaining(message) },
    });
  });

  it('selects a sandboxed skill as its planner, within its resource limits', async () => {
    const profile = { name: 'test', planner: { name: 'skill', skill: 'one_step_planner' } };
    expect(await runGoal(node, { goal: 'greet Grace', profile })).toMatchObject({
      value: { greeting: 'Hello, Grace!' },
      planning: { attempts: 1 },
    });
    const tight = { ...profile, resources: { inputBytes: 1_024 } };
    expect(await runGoal(node, { goal: 'greet Grace', profile: tight })).toMatchObject({
      error: { code: 'SKILL_INPUT_TOO_LARGE' },
    });
  });

  it('grants a planner skill the model that it names, and counts its tokens', async () => {
    const manifest = {
      name: 'asking_planner',
      version: '1.0.0',
      description: 'Asks a model for a plan.',
      input: true,
      output: true,
      capabilities: { llm: { models: ['*'] } },
    };
    const source = `export default async ({ goal, model = 'small' }, ctx) => {
      const { text } = await ctx.llm.complete({ model, messages: [{ role: 'user', content: goal }] });
      return { kind: 'plan', plan: JSON.parse(text) };
    };`;
    const folder = mkdtempSync(join(tmpdir(), 'skein-planner-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, 'skill.json'), JSON.stringify(manifest));
    writeFileSync(join(folder, 'index.ts'), source);
    valueIn(await node.register(valueIn(await node.describe(folder))));
    says = () => JSON.stringify(planOf([greet('a')]));
    const run = (more: object) => {
      const planner = { name: 'skill', skill: manifest.name, ...more };
      return runGoal(node, { goal: 'greet', profile: { name: 'test', planner } });
    };
    const outcome = await run({ model: 'small' });
    expect(valueIn(outcome)).toEqual({ greeting: 'Hello, Ada!' });
    expect(outcome.planning.usage.tokens).toBeGreaterThan(0);
    expect(await run({ model: 'large' })).toMatchObject({ error: { code: 'SERVICE_UNKNOWN' } });
    expect(await run({})).toMatchObject({ error: { code: 'CAPABILITY_DENIED' } });
  });

  it('asks the model again after it was overloaded', async () => {
    const replies = [{ status: 503 }, JSON.stringify(planOf([greet('a')]))];
    says = () => replies.shift();
    const outcome = await runGoal(node, {
      goal: 'greet',
      profile: { name: 'p', planner: BY_MODEL },
    });
    expect(outcome).toMatchObject({
      value: { greeting: 'Hello, Ada!' },
      planning: { attempts: 2 },
    });
  });

  it('selects the memory that the run writes and that a later planner is shown', async () => {
    const memoryOf = (agent: string) => ({ name: agent, memory: { agent } });
    valueIn(await runGoal(node, { goal: 'remember "Ada likes tea."', profile: memoryOf('clerk') }));
    says = () => JSON.stringify(planOf([greet('a')]));
    const promptOf = async (agent: string) => {
      const profile = { ...memoryOf(agent), planner: BY_MODEL };
      valueIn(await planGoal(node, { goal: 'What does Ada like?', profile }));
      return lastPrompt();
    };
    expect(await promptOf('clerk')).toContain('Ada likes tea.');
    expect(await promptOf('other')).not.toContain('Ada likes tea.');
    const reader = proposing(planOf([{ id: 'a', skill: 'recall', input: { agent: 'clerk' } }]));
    expect(await runWith(reader, memoryOf('other'))).toMatchObject({
      error: { code: 'CAPABILITY_DENIED' },
    });
  });
});

describe('a planner', () => {
  it('cannot grant itself a capability', async () => {
    says = () => 'Hi';
    const grants = { llm: { models: ['small'] } };
    const planner = proposing(planOf([ASK], { grants }));
    expect(await runWith(planner)).toMatchObject({ error: { code: 'CAPABILITY_DENIED' } });
    expect(await runWith(planner, { grants })).toMatchObject({ value: { text: 'Hi' } });
  });

  it.each([
    ['a plan', proposing(planOf([greet('a'), greet('b')], { budget: { attempts: 100 } }))],
    ['code', coding('for (const name of ["a", "b"]) await tools.hello({ name })')],
  ])('cannot exceed the budget with %s', async (_kind, planner) => {
    expect(await runWith(planner, { budget: { attempts: 2 } })).toMatchObject({ ok: true });
    expect(await runWith(planner, { budget: { attempts: 1 } })).toMatchObject({
      error: { code: 'BUDGET_EXCEEDED' },
    });
  });

  it('cannot call a skill that the profile excludes, even by changing its request', async () => {
    const planner = async (request) => {
      request.skills.push(valueIn(await node.describe('hello')).manifest);
      return proposing(planOf([greet('a')]))();
    };
    const skills = ['summarize'];
    expect(await runWith(planner, { skills })).toMatchObject({ error: { code: 'PLAN_INVALID' } });
    const hidden = coding('return (tools as any)["hel" + "lo"]({ name: "Ada" })');
    expect(await runWith(hidden, { skills: ['hello'] })).toMatchObject({ ok: true });
    expect(await runWith(hidden, { skills })).toMatchObject({ ok: false });
  });

  it('cannot exceed the grants or the limits of the profile with code', async () => {
    expect(await runWith(coding(`await fetch('${model.url}')`))).toMatchObject({
      error: { code: 'CAPABILITY_DENIED' },
    });
    const greedy = coding('return "x".repeat(10_000)');
    expect(await runWith(greedy)).toMatchObject({ ok: true });
    expect(await runWith(greedy, { resources: { outputBytes: 2_048 } })).toMatchObject({
      error: { code: 'SKILL_OUTPUT_TOO_LARGE' },
    });
  });

  it('that hangs is ended even if the profile has no budget', async () => {
    const timers = { after: (_ms, due) => node.system.timers.after(0, due) };
    const host = { clock: node.system.clock, timers, skills: async () => success([]) };
    const own = { plan: () => new Promise(() => undefined), ignoresHistory: true };
    const goal = { goal: 'x', profile: { name: 'test', planner: 'own' }, planners: { own } };
    expect(await planOnHost(host, goal)).toMatchObject({
      error: { message: 'planning has exhausted its budget of 3600000 ms of elapsed time' },
    });
  });

  it('that hangs is ended by the signal, and is told', async () => {
    const abort = new AbortController();
    let ended: AbortSignal | undefined;
    const planner = (_request, { signal }) => {
      ended = signal;
      abort.abort();
      return new Promise(() => undefined);
    };
    const cancelled = { error: { code: 'RUN_CANCELLED' } };
    expect(await runWith(planner, {}, { signal: abort.signal })).toMatchObject(cancelled);
    expect(ended?.aborted).toBe(true);
    const late = await planGoal(node, { goal: 'greet Ada', signal: abort.signal });
    expect(late).toMatchObject(cancelled);
  });

  it('has its call of a model cancelled by the signal', async () => {
    const abort = new AbortController();
    says = () => {
      abort.abort();
      return { fault: 'silent' } as never;
    };
    const profile = { name: 'test', planner: BY_MODEL };
    const planned = await planGoal(node, { goal: 'greet Ada', profile, signal: abort.signal });
    expect(planned).toMatchObject({ error: { code: 'RUN_CANCELLED' } });
    const [run] = planned.planning.runs;
    expect(valueIn(await node.query({ kind: 'run', run })).run.code).toBe('RUN_CANCELLED');
  });

  it('has its run cancelled by a signal that is aborted while the run starts', async () => {
    const abort = new AbortController();
    const execute = (...args) => {
      abort.abort();
      return node.execute(...args);
    };
    const { skills, describe, query, system, runs } = node;
    const host = { skills, describe, query, system, runs, execute };
    expect(await runGoal(host, { goal: 'sleep 1d', signal: abort.signal })).toMatchObject({
      run: { error: { code: 'RUN_CANCELLED' } },
    });
  });

  it('is offered only the skills that its tenant may call', async () => {
    const dataDir = mkdtempSync(join(tmpdir(), 'skein-goals-'));
    const tenants = {
      east: { skills: ['hello', 'sleep'] },
      west: { offers: { tools: ['sleep'] } },
    };
    writeFileSync(join(dataDir, 'tenants.yaml'), JSON.stringify({ tenants }));
    const limited = valueIn(await startNode({ dataDir, threads: 1, warmHosts: 0 }));
    onTestFinished(() => limited.close().then(() => rmSync(dataDir, { recursive: true })));
    const offeredTo = async (tenant: string) => {
      let names: readonly string[] = [];
      const plan = ({ skills }) => {
        names = skills.map(({ name }) => name).toSorted();
        return proposing(planOf([greet('a')]))();
      };
      const profile = { name: 'test', planner: 'own' };
      await planGoal(limited, { goal: 'x', tenant, profile, planners: { own: { plan } } });
      return names;
    };
    expect(await offeredTo('east')).toEqual(['hello', 'sleep']);
    expect(await offeredTo('west')).toEqual(['sleep']);
    expect(await offeredTo('north')).toContain('http_call');
  });

  it('cannot overspend with concurrent calls of its model', async () => {
    says = () => 'Hi';
    const before = model.asked.length;
    const planner = async (_request, { askModel }) => {
      await Promise.all([1, 2, 3, 4].map(() => askModel([{ role: 'user', content: 'Hi' }])));
      return proposing(planOf([greet('a')]))();
    };
    const profile = { planner: { name: 'own', model: 'small' }, budget: { attempts: 2 } };
    expect(await runWith(planner, profile)).toMatchObject({
      error: { message: 'planning has exhausted its budget of 2 attempts' },
      planning: { attempts: 2 },
    });
    expect(model.asked.length - before).toBe(2);
  });

  it.each([
    ['throws', () => Promise.reject(new Error('oops')), {}, 'PLAN_INVALID'],
    ['returns nothing', async () => undefined, {}, 'PLAN_INVALID'],
    [
      'returns an unknown code',
      async () => ({ ok: false, error: { code: 'NO', message: '' } }),
      {},
      'PLAN_INVALID',
    ],
    [
      'returns a value that cannot be read',
      async () => ({
        ok: true,
        get value() {
          throw new Error('oops');
        },
      }),
      {},
      'PLAN_INVALID',
    ],
    ['never returns', () => new Promise(() => undefined), { wallMs: 20 }, 'BUDGET_EXCEEDED'],
  ])('that %s gives a typed error', async (_what, planner, budget, code) => {
    expect(await runWith(planner, { budget })).toMatchObject({ error: { code } });
  });
});

describe('the model planner', () => {
  it('repairs its code, which then runs with the budget that planning has left', async () => {
    const replies = [
      'return tools.hello({ name: ',
      'return tools.hello({ nam: "Ada" })',
      'return (await tools.hello({ name: input.who as string })).greeting',
    ];
    says = () => fenced(replies.shift() ?? '');
    const budget = { tokens: 50_000, cost: 1, attempts: 10 };
    const planner = { ...BY_MODEL, writes: 'code' };
    const profile = { name: 'coder', planner, skills: ['hello'], budget };
    const outcome = await runGoal(node, { goal: 'greet', input: { who: 'Ada' }, profile });
    expect(valueIn(outcome)).toBe('Hello, Ada!');
    expect(lastPrompt().match(/That code is refused/g)).toHaveLength(2);
    const { tokens, cost } = outcome.planning.usage;
    expect(Math.min(tokens, cost)).toBeGreaterThan(0);
    const report = valueIn(await node.query({ kind: 'run', run: outcome.run.runId }));
    expect(report.workflow).toBeDefined();
    expect(report.budget).toMatchObject({ tokens: 50_000 - tokens, cost: 1 - cost, attempts: 7 });
  });

  it('is not called if the budget cannot cover its prompt', async () => {
    const before = model.asked.length;
    const profile = { name: 'poor', planner: BY_MODEL, budget: { tokens: 100 } };
    expect(await runGoal(node, { goal: 'greet Ada', profile })).toMatchObject({
      error: { code: 'BUDGET_EXCEEDED' },
    });
    expect(model.asked).toHaveLength(before);
  });

  it('avoids a skill that has failed for its tenant, and sees no input, message or other tenant', async () => {
    const input = { text: 'A secret recipe.', forbidden: ['secret recipe'] };
    says = ({ text }) =>
      JSON.stringify(
        /"skill":"guard_text".*"SKILL_THREW":1/.test(text)
          ? planOf([{ id: 'a', skill: 'summarize', input: { text: input.text } }])
          : planOf([{ id: 'a', skill: 'guard_text', input }], { plan: input.text }),
      );
    const profile = { name: 'learner', planner: BY_MODEL };
    const attempt = (tenant: string) => runGoal(node, { goal: 'process it', profile, tenant });
    expect(await attempt('north')).toMatchObject({ error: { code: 'SKILL_THREW' } });
    expect(await attempt('north')).toMatchObject({ value: { summary: input.text } });
    expect(lastPrompt()).not.toContain('secret recipe');
    expect(await attempt('south')).toMatchObject({ error: { code: 'SKILL_THREW' } });
  });
});

it('experience has the costs of model calls and the failures that code has caught', async () => {
  says = () => 'Hi';
  const of = { tenant: 'west' };
  const profile = { grants: { llm: { models: ['small'] } } };
  const { run } = await runWith(proposing(planOf([ASK, greet('b')])), profile, of);
  const caught = 'await tools.guard_text({ text: "a", forbidden: ["a"] }).catch(() => null)';
  valueIn(await runWith(coding(caught), {}, of));
  let seen: unknown;
  const plan = async ({ experience }) => {
    seen = experience;
    return coding('return 1')();
  };
  const options = {
    goal: 'x',
    profile: { name: 'test', planner: 'own' },
    planners: { own: { plan } },
  };
  valueIn(await planGoal(node, { ...options, ...of }));
  const { tokens, cost } = run.usage;
  expect(tokens).toBeGreaterThan(0);
  expect(seen).toMatchObject([
    { skill: 'ask_model', steps: 1, meanTokens: tokens, meanCost: expect.closeTo(cost, 9) },
    { skill: 'guard_text', steps: 1, failures: { SKILL_THREW: 1 } },
    { skill: 'hello', steps: 1, meanTokens: 0, meanCost: 0 },
  ]);
});
