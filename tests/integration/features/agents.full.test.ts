/**
 * Agents are steps in which a language model calls skills as tools. The model servers here are
 * fakes that speak the real protocols.
 */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Json, RunId } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import {
  type ModelRequest,
  type ModelResponse,
  type ModelServer,
  startModelServer,
} from '../../../entry/test-kit/index.ts';
import { realPorts, realProcesses } from '../../../host/index.ts';
import { Replay } from '../../../runs/history/replay.ts';
import { readEffects, type SkeinNode } from '../../../runtime/index.ts';
import { startSandbox } from '../../../sandbox/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { handlerOf } from '../../support/sandbox.ts';

const base = mkdtempSync(join(tmpdir(), 'skein-agents-'));
let respond: (asked: ModelRequest) => ModelResponse;
let models: ModelServer;
let node: SkeinNode;

function skillFolder(name: string, body: string, input: object, more: object = {}): string {
  const path = join(base, name);
  mkdirSync(path);
  writeFileSync(join(path, 'index.js'), handlerOf(body));
  const facts = {
    name,
    version: '1.0.0',
    description: `For ${name}.`,
    output: true,
    effects: 'none',
  };
  const schema = { type: 'object', additionalProperties: false, ...input };
  writeFileSync(join(path, 'skill.json'), JSON.stringify({ ...facts, input: schema, ...more }));
  return path;
}

beforeAll(async () => {
  models = await startModelServer((asked) => respond(asked));
  const { url, messagesUrl, generateUrl } = models;
  const price = 'perMinute: 10000, price: { input: 1000, output: 10000 }';
  const file = join(base, 'effects.yaml');
  writeFileSync(
    file,
    `llm:
  openai: { url: ${url}, privateAddresses: true, ${price} }
  anthropic: { api: anthropic, url: ${messagesUrl}, privateAddresses: true, ${price} }
  inference: { api: open-inference, url: ${generateUrl}, privateAddresses: true, ${price} }
  spare: { url: ${url}, privateAddresses: true }
`,
  );
  const effects = await readEffects(file);
  if (!effects.ok) throw new Error(effects.error.message);
  const text = { type: 'string' };
  const started = await startNode({
    dataDir: 'memory',
    threads: 1,
    log: { level: 'silent', format: 'json' },
    effects: effects.value,
    skillFolders: [
      skillFolder(
        'pay',
        'await ctx.kv.set("paid", true); throw Object.assign(new Error("gone"), { status: 502 });',
        {},
        {
          effects: 'once',
          capabilities: { kv: true },
          output: {
            type: 'object',
            properties: { paid: { type: 'integer' } },
            additionalProperties: false,
          },
        },
      ),
      skillFolder('read_all', 'return "x".repeat(input.length);', {
        properties: { length: { type: 'integer' } },
      }),
      skillFolder(
        'price_of',
        'if (input.item === "gold") throw new Error("not for sale"); return { price: input.item.length };',
        {
          properties: { item: text },
          required: ['item'],
        },
      ),
      skillFolder('book', 'return `${input.item} for ${input.customer}`;', {
        properties: { item: text, customer: text },
        required: ['item', 'customer'],
      }),
    ],
  });
  if (!started.ok) throw new Error(started.error.message);
  node = started.value;
});
afterAll(async () => {
  await node?.close();
  await models?.close();
  rmSync(base, { recursive: true, force: true });
});

const grants = { kv: true, llm: { models: ['openai', 'anthropic', 'inference', 'spare'] } };
const ask = (input: Json) =>
  node.execute({ target: { kind: 'skill', skill: 'ask_model' }, input, grants });
const planOf = (model: string, more: object = {}, input: object = {}) => ({
  plan: 'shop',
  grants,
  input: { customer: 'Ada' },
  steps: [
    {
      id: 'shop',
      skill: 'ask_model',
      input: { model, prompt: 'Buy tea.', ...input },
      tools: ['price_of', { skill: 'book', name: 'buy', input: { customer: '${input.customer}' } }],
      ...more,
    },
  ],
});
const agent = (...how: Parameters<typeof planOf>) =>
  node.execute({ target: { kind: 'plan', plan: planOf(...how) } });

it.each(['openai', 'anthropic'])(
  'a step makes the tool calls that %s requests, and returns its final answer',
  async (model) => {
    const stream = model === 'anthropic';
    respond = ({ results, tools }) => {
      expect(tools).toEqual(['price_of', 'buy']);
      if (results.length === 0)
        return {
          text: 'I look first.',
          calls: ['tea', 'gold'].map((item) => ({ tool: 'price_of', input: { item } })),
        };
      if (results.length === 2)
        return { calls: [{ tool: 'buy', input: { item: 'tea', customer: 'Eve' } }] };
      return `Done: ${JSON.stringify(results)}`;
    };
    const outcome = await agent(model, {}, { stream });
    expect(outcome).toMatchObject({ ok: true, attempts: 6, usage: { tokens: expect.any(Number) } });
    const spans = await node.trace(outcome.correlationId, 'asked');
    const asked = spans.filter(({ attributes }) => attributes['gen_ai.operation.name'] === 'chat');
    expect(asked).toHaveLength(3);
    expect(asked[0]?.attributes).toMatchObject({
      'gen_ai.provider.name': model,
      'gen_ai.request.model': model,
      'gen_ai.usage.input_tokens': 100,
    });
    const { text } = Object(outcome.ok && outcome.value);
    expect(JSON.parse(text.slice(6))).toEqual([
      { price: 3 },
      { error: { code: 'SKILL_THREW', message: expect.stringContaining('not for sale') } },
      // The model cannot override input that the plan sets.
      'tea for Ada',
    ]);
  },
);

/** `used` is the number of tokens charged. An incomplete response is charged the maximum. */
const FAILURES: readonly (readonly [
  what: string,
  said: ModelResponse,
  alone: string,
  used: string,
])[] = [
  ['an answer', 'tea', 'tea', 'as counted'],
  ['429', { status: 429, retryAfterS: 7 }, 'SERVICE_BUSY', 'none'],
  ['500', { status: 500 }, 'SERVICE_FAILED', 'none'],
  ['503', { status: 503 }, 'SERVICE_FAILED', 'none'],
  ['401', { status: 401 }, 'SERVICE_REFUSED', 'none'],
  ['silence', { fault: 'silent' }, 'SERVICE_FAILED', 'the most'],
  ['a broken body', { fault: 'garbage' }, 'SERVICE_FAILED', 'the most'],
  ['an answer that is cut', { fault: 'cut' }, 'SERVICE_FAILED', 'the most'],
];
const ADAPTERS = ['openai', 'anthropic', 'inference'].flatMap((model) =>
  [false, true].map((stream) => ({ model, stream })),
);

it.each(FAILURES)(
  '%s: every adapter gives the same result, and a failure falls back to another model',
  async (_, response, alone, used) => {
    respond = ({ model }) => (model === 'spare' ? 'from the spare' : response);
    const tried = ADAPTERS.map(async (how) => {
      const input = { ...how, prompt: 'tea?', maxTokens: 50, timeoutMs: 2_000 };
      const [one, other] = await Promise.all([ask(input), ask({ ...input, otherwise: ['spare'] })]);
      expect(one.ok ? Object(one.value).text : one.error.code).toBe(alone);
      expect(other).toMatchObject({ value: { text: alone === 'tea' ? 'tea' : 'from the spare' } });
      const most = 'tea?'.length + 8 + 50;
      // Open Inference reports no usage, so four characters count as one token.
      const read = how.model === 'inference' ? 1 : 100;
      const tokens = { 'as counted': read + 1, 'the most': most, none: 0 }[used] ?? 0;
      expect([how, one.usage.tokens, one.usage.cost ?? 0]).toEqual([
        how,
        tokens,
        used === 'none'
          ? 0
          : used === 'the most'
            ? (12 * 1000 + 50 * 10_000) / 1e6
            : (read * 1000 + 10_000) / 1e6,
      ]);
    });
    await Promise.all(tried);
  },
);

it.each(ADAPTERS)(
  'sends $model (stream: $stream) the errors in its answer, at most twice',
  async (how) => {
    const schema = {
      type: 'object',
      properties: { price: { type: 'number', minimum: 1 } },
      required: ['price'],
      additionalProperties: false,
    };
    const answers = ['I think 3', '{"price":0}', 'Sure!\n```json\n{"price":3}\n```\nThat is all.'];
    let at = 0;
    respond = () => answers[at++ % 3] ?? '';
    const input = { ...how, prompt: 'What is tea?', schema };
    const before = models.asked.length;
    expect(await ask(input)).toMatchObject({
      value: { value: { price: 3 }, usage: { inputTokens: expect.any(Number) } },
    });
    const [, second, third] = models.asked.slice(before);
    expect(second?.text).toContain('That cannot be used: it is no JSON.');
    expect(third?.text).toContain('That cannot be used: /price has 0, not at least 1.');
    respond = () => '{"prize":3}';
    expect(await ask(input)).toMatchObject({
      error: { code: 'SKILL_THREW', message: expect.stringContaining('the whole has no price') },
    });
  },
);

it.each([
  ['the keyword format is not supported', { type: 'string', format: 'date' }],
  ['the type nummber is unknown', { properties: { price: { type: 'nummber' } } }],
  ['prize is required, but is not listed', { required: ['prize'], additionalProperties: false }],
  ['Invalid regular expression', { properties: { day: { pattern: '(' } } }],
])('calls no model when the answer schema is invalid: %s', async (message, schema) => {
  const before = models.asked.length;
  expect(await ask({ model: 'openai', prompt: 'When?', schema })).toMatchObject({
    error: { code: 'SKILL_THREW', message: expect.stringContaining(message) },
  });
  expect(models.asked).toHaveLength(before);
});

it('asks again after an unknown tool or invalid JSON, and fails at the limit of tool-call rounds', async () => {
  const calls = [{ tool: 'sell', input: {} }];
  respond = ({ text, results }) => {
    if (results.length > 0) return 'done';
    if (!text.includes('there is no tool sell, but price_of, buy')) return { calls };
    const input = text.includes('what it gives price_of is no JSON') ? { item: 'tea' } : '{"item":';
    return { calls: [{ tool: 'price_of', input }] };
  };
  expect(await agent('openai')).toMatchObject({ ok: true, value: { text: 'done' } });
  respond = () => ({ calls: [{ tool: 'price_of', input: { item: 'tea' } }] });
  // The model is told that it cannot use tools in the last round.
  expect(await agent('openai', { turns: 3 })).toMatchObject({ error: { code: 'TURNS_EXCEEDED' } });
  expect(models.asked.at(-1)?.text).toContain('No more tools can be used.');
});

it("an agent's run replays without a model, and can be forked at a tool call", async () => {
  respond = ({ results }) =>
    results.length < 2
      ? { calls: [{ tool: 'price_of', input: { item: 'tea'.repeat(results.length + 1) } }] }
      : `It costs ${Object(results[1]).price}.`;
  const { runId, ...outcome } = await agent('openai');
  expect(outcome).toMatchObject({ ok: true, attempts: 5, value: { text: 'It costs 6.' } });
  const asked = models.asked.length;

  const recording = valueIn(await node.query({ kind: 'recording', run: runId }));
  const ports = { ports: realPorts, processes: realProcesses, warmHosts: 0 };
  const sandbox = valueIn(await startSandbox(ports));
  const replay = new Replay(recording, sandbox);
  const verdicts = [];
  for (const call of recording.calls) verdicts.push((await replay.repeat(call)).verdict);
  replay.close();
  await sandbox.close();
  expect(verdicts).toEqual(['same', 'same', 'same', 'same', 'same']);
  expect(models.asked.length).toBe(asked);

  const fork = (from: string) => node.runs.fork(runId, { by: 'ada', from, mayRepeat: true });
  expect(await fork('shop/9')).toMatchObject({
    error: {
      code: 'ARGUMENT_INVALID',
      message: expect.stringContaining("one of the step's 5 calls"),
    },
  });
  const { runId: next } = valueIn(await fork('shop/3'));
  const again = valueIn(await node.runs.follow(next as RunId, () => undefined));
  // A fork with another prompt reuses the calls that were already paid for.
  const target = { kind: 'plan', plan: planOf('openai', {}, { prompt: 'Buy coffee.' }) } as const;
  const how = { by: 'ada', target, mayRepeat: true };
  const other = valueIn(await node.runs.fork(runId, { ...how, from: 'shop/4' }));
  expect(valueIn(await node.runs.follow(other.runId, () => undefined))).toMatchObject({
    ok: true,
    attempts: 1,
    value: { text: 'It costs 6.' },
  });
  expect(models.asked.at(-1)?.text).toContain('Buy coffee.');
  // The fork makes one price lookup and gets the final answer.
  expect(again).toMatchObject({ ok: true, attempts: 2, value: { text: 'It costs 6.' } });
  expect(models.asked.length).toBe(asked + 2);
});

it('asks again for tool input that cannot be recorded, and truncates long results', async () => {
  respond = ({ text, results, before }) => {
    if (results.length === 0 && !text.includes('is no JSON')) {
      const deep = `${'[['.repeat(300)}${']]'.repeat(300)}`;
      const input = before % 2 === 0 ? '{"item":1e999}' : `{"item":${deep}}`;
      return { calls: [{ tool: 'price_of', input }] };
    }
    return results.length < 4
      ? { calls: [900_000, 30_000].map((length) => ({ tool: 'read_all', input: { length } })) }
      : `${results.map((result) => String(result).length > 30_000).join()}`;
  };
  const tools = ['price_of', 'read_all'];
  const outcome = await agent('openai', { tools });
  expect(outcome).toMatchObject({ ok: true, value: { text: 'true,false,true,false' } });
  expect(models.asked.at(-1)?.text).toMatch(/characters more, which are left out|is left out/);
});

it('a run that is cancelled during a tool-call round is forked with the completed calls', async () => {
  let release = (): void => undefined;
  respond = ({ results }) =>
    results.length > 0
      ? JSON.stringify(results)
      : {
          calls: [
            { tool: 'signal', input: { name: 'go' } },
            { tool: 'price_of', input: { item: 'tea' } },
          ],
        };
  const tools = ['price_of', 'signal'];
  let run = '';
  const waits = new Promise<void>((resolve) => {
    release = resolve;
  });
  const over = node.execute(
    { target: { kind: 'plan', plan: planOf('openai', { tools }) } },
    (event) => {
      if (event.type === 'run.started') run = event.runId;
      if (event.type === 'run.parked') release();
    },
  );
  await waits;
  expect(await node.runs.cancel(run, 'ada')).toMatchObject({ ok: true });
  await over;
  // The price lookup had completed, but the signal had not arrived.
  const forked = valueIn(await node.runs.fork(run, { by: 'ada', from: 'shop/2', mayRepeat: true }));
  const next = node.runs.follow(forked.runId, () => undefined);
  await node.runs.signal(forked.runId, 'go', { by: 'ada', value: 'now' });
  expect(valueIn(await next)).toMatchObject({ ok: true, value: { text: '["now",{"price":3}]' } });
});

it("an operator can supply the output of a tool with an unknown outcome, if it fits the tool's schema", async () => {
  respond = ({ results }) =>
    results.length === 0 ? { calls: [{ tool: 'pay', input: {} }] } : JSON.stringify(results);
  const { runId, ...failed } = await agent('openai', { tools: ['pay'] });
  expect(failed).toMatchObject({ error: { code: 'EFFECT_UNKNOWN' }, item: 1 });
  const retry = (output: Json) => node.runs.retry(runId, { by: 'ada', output });
  expect(await retry({ text: 'paid' })).toMatchObject({
    error: { code: 'SKILL_OUTPUT_INVALID', message: expect.stringContaining('output from pay') },
  });
  valueIn(await retry({ paid: 7 }));
  const outcome = valueIn(await node.runs.follow(runId, () => undefined));
  expect(outcome).toMatchObject({ ok: true, value: { text: '[{"paid":7}]' } });
});

it('a mayFail call does not fail its run, and a tool rejects unknown input fields', async () => {
  const step = (id: string, more: object) => ({ id, skill: 'price_of', ...more });
  const forEach = { items: ['tea', 'gold'] };
  const plan = {
    plan: 'p',
    steps: [step('a', { forEach, mayFail: true, input: { item: '${item}' } })],
  };
  const outcome = await node.execute({ target: { kind: 'plan', plan } });
  expect(outcome).toMatchObject({ value: [{ price: 3 }, { error: { code: 'SKILL_THREW' } }] });
  const report = valueIn(await node.query({ kind: 'run', run: outcome.runId }));
  expect(report.steps).toMatchObject([{ state: 'succeeded', done: 2, failed: 1 }]);
  const files = { encoding: 'base64', items: [import.meta.filename, join(base, 'nowhere')] };
  const reads = { id: 'a', skill: 'file_parse', forEach: files, mayFail: true, input: '${item}' };
  expect(
    await node.execute({ target: { kind: 'plan', plan: { plan: 'p', steps: [reads] } } }),
  ).toMatchObject({
    value: [{ kind: 'txt' }, { error: { code: 'FILE_UNREADABLE' } }],
  });
  const misspelt = [{ skill: 'book', input: { custmer: 'Ada' } }];
  expect(await agent('openai', { tools: misspelt })).toMatchObject({
    error: { code: 'INPUT_INVALID', message: expect.stringContaining('unknown field custmer') },
  });
});
