/** A forecast predicts what a plan would do without running it, and matches the real run. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startNode } from '../../../entry/start.ts';
import type { Forecast, SkeinNode } from '../../../runtime/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { manifestOf } from '../../support/packages.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-simulate-'));
let node: SkeinNode;
let server: Server;
let host = '';
let asked = 0;

const planWith = (more: object = {}) => ({
  plan: 'prices',
  grants: { http: { hosts: [host], privateAddresses: true } },
  steps: [
    {
      id: 'fetch',
      skill: join(folder, 'price'),
      forEach: { items: '${input.items}' },
      input: '${item}',
    },
    { id: 'greet', skill: 'hello', when: 'size(steps.fetch) > 1', input: { name: 'Ada' } },
  ],
  ...more,
});
const requestOf = (plan: object) =>
  ({ target: { kind: 'plan', plan }, input: { items: [1, 2, 3] } }) as const;
const forecastOf = async (plan: object): Promise<Forecast> =>
  valueIn(await node.query({ kind: 'simulate', request: requestOf(plan) }));
const verdicts = ({ steps }: Forecast) =>
  steps.flatMap(({ asks }) => asks.map(({ call, verdict }) => `${call}: ${verdict}`));

beforeAll(async () => {
  server = createServer((_request, response) => {
    asked++;
    response.end('ok');
  });
  await new Promise<void>((ready) => void server.listen(0, '127.0.0.1', ready));
  host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  mkdirSync(join(folder, 'price'));
  const capabilities = { http: { hosts: [host, 'other.test'] }, kv: true };
  const about = { name: 'price', version: '1.0.0', description: 'For a test.' };
  const manifest = { ...about, input: true, output: true, capabilities };
  writeFileSync(join(folder, 'price/skill.json'), JSON.stringify(manifest));
  writeFileSync(
    join(folder, 'price/index.js'),
    `export default async (item, ctx) => (await ctx.http.request({ url: 'http://${host}/' + item })).body;`,
  );
  node = valueIn(await startNode({ dataDir: 'memory', threads: 1, warmHosts: 0 }));
});
afterAll(async () => {
  await node.close();
  server.close();
  rmSync(folder, { recursive: true, force: true });
});

it('reports permissions and an insufficient budget without making a call', async () => {
  const forecast = await forecastOf(planWith({ budget: { attempts: 2, cpuMs: 10 } }));
  expect(forecast).toMatchObject({
    runs: 0,
    steps: [
      { step: 'fetch', calls: 3 },
      { step: 'greet', needs: ['fetch'], calls: null },
    ],
    short: [
      { figure: 'attempts', isCertain: true },
      { figure: 'cpuMs', isCertain: false },
    ],
  });
  expect(verdicts(forecast)).toEqual([
    'run: allowed',
    `http.request GET ${host}: allowed`,
    'http.request GET other.test: denied',
    'kv.get: denied',
    'kv.set: denied',
    'run: allowed',
  ]);
  expect(asked).toBe(0);
  expect(codeIn(await node.query({ kind: 'simulate', request: requestOf({}) }))).toBe(
    'PLAN_INVALID',
  );
});

it('predicts usage from earlier runs of the plan, and the next run is within the range', async () => {
  for (let run = 0; run < 3; run++)
    expect(await node.execute(requestOf(planWith()))).toMatchObject({ ok: true });
  expect(asked).toBe(9);
  const { runs, expected } = await forecastOf(planWith());
  expect(runs).toBe(3);
  const outcome = await node.execute(requestOf(planWith()));
  const [least, most] = expected.attempts ?? [0, 0];
  expect(outcome.attempts).toBeGreaterThanOrEqual(least);
  expect(outcome.attempts).toBeLessThanOrEqual(most);
  expect(expected.egressBytes?.[1]).toBeGreaterThanOrEqual(outcome.usage.egressBytes);
});

it('takes the percentiles of time from all runs of the day, and reads a stated cost', async () => {
  const skill = join(folder, 'paid');
  const manifest = { ...manifestOf('paid', '1.0.0'), cost: { amount: 0.25 } };
  mkdirSync(skill);
  writeFileSync(join(skill, 'skill.json'), JSON.stringify(manifest));
  writeFileSync(join(skill, 'index.js'), 'export default () => 1;');
  const plan = {
    plan: 'busy',
    steps: [{ id: 'a', skill, forEach: { items: '${input.items}' } }],
  };
  expect(await forecastOf(plan)).toMatchObject({ runs: 0, stated: { amount: 0.75 } });
  const times: number[] = [];
  for (let run = 0; run < 60; run++) times.push((await node.execute(requestOf(plan))).elapsedMs);
  const sorted = times.toSorted((a, b) => a - b);
  const { wallMs, attempts } = (await forecastOf(plan)).percentiles ?? {};
  expect(attempts).toEqual({ p50: 3, p95: 3, runs: 39 });
  expect(wallMs?.runs).toBe(60);
  expect([wallMs.p50 / sorted[29], wallMs.p95 / sorted[57]]).toEqual(
    Array(2).fill(expect.closeTo(1, 1)),
  );
});

it('detects a reference to an output that a sub-plan does not have', async () => {
  const inner = join(folder, 'inner.yaml');
  writeFileSync(
    inner,
    'plan: inner\nsteps: [{ id: a, skill: hello, input: { name: x } }]\noutput: { said: "${steps.a.greeting}" }\n',
  );
  const plan = (name: string) => ({
    plan: 'outer',
    steps: [{ id: 'both', skill: inner }],
    output: ['${input.items}', `\${steps.both.${name}}`],
  });
  const refused = await node.query({ kind: 'simulate', request: requestOf(plan('sayd')) });
  expect(refused).toMatchObject({
    error: {
      code: 'REFERENCE_UNRESOLVED',
      details: { reason: 'there is no sayd (did you mean said?)' },
    },
  });
  expect(await forecastOf(plan('said'))).toMatchObject({ plan: 'outer' });
});

it('does not report an optional capability as denied unless the step uses it', async () => {
  const plan = (input: object) => ({
    plan: 'remember',
    grants: { memory: { agents: ['clerk'] } },
    steps: [{ id: 'keep', skill: 'remember', input: { agent: 'clerk', text: 'tea', ...input } }],
  });
  const asks = async (input: object) =>
    verdicts(
      valueIn(
        await node.query({
          kind: 'simulate',
          request: { target: { kind: 'plan', plan: plan(input) } },
        }),
      ),
    );
  const memory = ['forget', 'recall', 'remember'].map((call) => `memory.${call} clerk: allowed`);
  expect((await asks({})).toSorted()).toEqual([...memory, 'run: allowed']);
  expect(await asks({ model: 'judge' })).toContain('llm.complete judge: denied');
});

it('forecasts the calls of a step that names an index', async () => {
  const input = { index: 'handbook', query: 'tea' };
  const plan = { plan: 'search', steps: [{ id: 'find', skill: 'vector_search', input }] };
  expect(verdicts(await forecastOf(plan)).toSorted()).toEqual([
    'memory.search handbook: denied',
    'run: allowed',
  ]);
});

it('forecasts no memory call for a search in given texts', async () => {
  const steps = [{ id: 'find', skill: 'vector_search', input: { texts: [], query: 'tea' } }];
  const plan = { plan: 'search', grants: { memory: { agents: ['clerk'] } }, steps };
  expect(verdicts(await forecastOf(plan)).join()).not.toContain('memory.');
});
