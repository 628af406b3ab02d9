/** A forecast of tokens and cost scales with its input, and holds for the runs that follow. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { afterAll, expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { startNode } from '../../../entry/start.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { skillFolders } from '../../support/skill-folder.ts';
import { NIGHTLY } from '../../support/tiers.ts';

const random = seededRandom('forecast scaling');
const upTo = (most: number): number => Math.ceil(most ** random.next());
/** Its usage follows the prompt, and the length of its answer varies with that in no simple way. */
const model = createServer(async (request, response) => {
  const { length } = (await json(request)).messages[0].content;
  const usage = {
    prompt_tokens: 8 + Math.ceil(length / 4),
    completion_tokens: 1 + ((length * 7) % 19),
  };
  const choices = [{ message: { role: 'assistant', content: 'So it is.' }, finish_reason: 'stop' }];
  response.setHeader('content-type', 'application/json');
  response.end(JSON.stringify({ choices, usage }));
});
await once(model.listen(0, '127.0.0.1'), 'listening');
const small = {
  url: `http://127.0.0.1:${model.address().port}/v1/chat/completions`,
  privateAddresses: true,
  perMinute: 100_000,
  price: { input: 1, output: 2 },
};
const node = valueIn(
  await startNode({
    dataDir: 'memory',
    threads: 1,
    warmHosts: 0,
    effects: { llm: { small, free: { url: small.url, privateAddresses: true } } },
  }),
);
const folders = skillFolders();
afterAll(async () => {
  await node.close();
  model.close();
  folders.remove();
});

const grants = { llm: { models: ['small'] } };
const askEach = (id: string, items: string, prompt = '${item}') => ({
  id,
  skill: 'ask_model',
  forEach: { items },
  input: { model: 'small', prompt, maxTokens: 20 },
});
const requestOf = (plan: object, input: object) => ({
  target: { kind: 'plan', plan: { grants, ...plan } },
  input,
});
const forecastOf = async (request: object) =>
  valueIn(await node.query({ kind: 'simulate', request }));
async function execute(request: object) {
  const outcome = await node.execute(request);
  valueIn(outcome);
  return outcome;
}
const questions = (count: number, words = 2) => ({
  items: Array(count).fill('why '.repeat(words)),
});

it('multiplies the usage of one call by the calls of a fan-out, and checks the budget against that', async () => {
  const steps = [
    askEach('ask', '${input.items}'),
    askEach('check', '${steps.ask}', '${item.text}'),
  ];
  const plan = { plan: 'fan-out', steps };
  for (let run = 0; run < 5; run++) await execute(requestOf(plan, questions(1)));
  const { percentiles, expected } = await forecastOf(requestOf(plan, questions(12)));
  const { usage } = await execute(requestOf(plan, questions(12)));
  expect(percentiles?.attempts?.p50).toBe(24);
  expect(percentiles?.tokens?.p50).toBe(usage.tokens);
  expect(percentiles?.cost?.p50).toBeCloseTo(usage.cost, 9);
  expect(expected.tokens?.[0]).toBeGreaterThan(usage.tokens / 3);
  const budgeted = { ...plan, budget: { tokens: Math.floor(usage.tokens / 3) } };
  expect((await forecastOf(requestOf(budgeted, questions(12)))).short).toMatchObject([
    { figure: 'tokens', isCertain: true },
  ]);
  expect((await forecastOf(requestOf(budgeted, questions(1)))).short).toEqual([]);
});

it('points out a model without a price, which a cost budget cannot limit', async () => {
  const unknownWith = async (models: readonly string[], budget: object) => {
    const plan = { plan: 'unpriced', steps: [askEach('ask', '${input.items}')], budget };
    const request = requestOf(plan, questions(1));
    request.target.plan.grants = { llm: { models } };
    return (await forecastOf(request)).unknown;
  };
  expect(await unknownWith(['small', 'free'], { cost: 1 })).toEqual([
    expect.stringContaining('The model free has no price'),
  ]);
  expect(await unknownWith(['small'], { cost: 1 })).toBeUndefined();
  expect(await unknownWith(['small', 'free'], { tokens: 1_000 })).toBeUndefined();
});

it('covers a much longer prompt than any earlier run had', async () => {
  const plan = { plan: 'long prompt', steps: [askEach('ask', '${input.items}')] };
  await execute(requestOf(plan, questions(1)));
  const { expected } = await forecastOf(requestOf(plan, questions(1, 2_000)));
  const { usage } = await execute(requestOf(plan, questions(1, 2_000)));
  expect(usage.tokens).toBeGreaterThan(2_000);
  expect(expected.tokens?.[1]).toBeGreaterThanOrEqual(usage.tokens);
});

const split = folders.make(
  { name: 'split' },
  { 'index.js': 'export default (text) => text.match(/.{1,400}/g);' },
);
const workflow = join(
  folders.make(
    {},
    {
      'each.ts': `import { workflow } from 'skein/workflow';
export default workflow('each', (ctx, { items }) => Promise.all(items.map((content) =>
  ctx.llm.complete({ model: 'small', messages: [{ role: 'user', content }] }))),
  { capabilities: ${JSON.stringify(grants)} });`,
    },
  ),
  'each.ts',
);
const variedItems = () => ({
  items: Array.from({ length: upTo(12) }, () => 'why '.repeat(upTo(300))),
});

it.each([
  [
    'a fan-out over its input',
    () => requestOf({ plan: 'varied', steps: [askEach('ask', '${input.items}')] }, variedItems()),
  ],
  [
    'a fan-out over the output of a step',
    () =>
      requestOf(
        {
          plan: 'chunks',
          steps: [
            { id: 'cut', skill: split, input: '${input.text}' },
            askEach('ask', '${steps.cut}'),
          ],
        },
        { text: 'why '.repeat(upTo(1_200)) },
      ),
  ],
  [
    'a workflow',
    () => ({ target: { kind: 'skill', skill: workflow }, grants, input: variedItems() }),
  ],
])(
  'p95 covers nine in ten of 100 varied runs of %s, and p50 is close',
  NIGHTLY,
  async (_, next) => {
    for (let run = 0; run < 39; run++) await execute(next());
    const covered = { tokens: 0, cost: 0, attempts: 0 };
    const errors: number[] = [];
    for (let run = 0; run < 100; run++) {
      const request = next();
      const { percentiles } = await forecastOf(request);
      const { usage, attempts } = await execute(request);
      for (const name of Object.keys(covered))
        if ({ ...usage, attempts }[name] <= percentiles[name].p95 * (1 + 1e-9)) covered[name]++;
      errors.push(Math.abs(percentiles.tokens.p50 / usage.tokens - 1));
    }
    const medianError = errors.sort((a, b) => a - b)[50];
    expect(Math.min(...Object.values(covered))).toBeGreaterThanOrEqual(90);
    expect(medianError).toBeLessThan(0.3);
  },
);
