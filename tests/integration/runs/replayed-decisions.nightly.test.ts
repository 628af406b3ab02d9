/** `skein replay` makes the retry decisions again, and recounts the tokens. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { realPorts, realProcesses } from '../../../host/index.ts';
import { Replay } from '../../../runs/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { startSandbox } from '../../../sandbox/index.ts';
import { skein } from '../../support/skein-command.ts';
import { skillFolders } from '../../support/skill-folder.ts';

const skills = skillFolders();
const dataDir = join(skills.root, 'data');
let isGarbled = false;
const server = createServer((_request, response) => {
  if (isGarbled) return void response.end('<html>');
  const choices = [{ message: { role: 'assistant', content: 'no' }, finish_reason: 'stop' }];
  response.setHeader('content-type', 'application/json');
  response.end(JSON.stringify({ choices, usage: { prompt_tokens: 30, completion_tokens: 10 } }));
});
const llm = { models: ['small'] };
const flaky = (fields = {}) =>
  skills.make(
    { name: 'flaky', capabilities: { llm }, ...fields },
    {
      'index.js': `export default async (_, ctx) => {
        await ctx.llm.complete({ model: 'small', messages: [{ role: 'user', content: 'Ready?' }] });
        throw Object.assign(new Error('not yet'), { retryable: true });
      }`,
    },
  );
const retry = { attempts: 3, minMs: 10, jitterRatio: 0.5 };
const runs = { plan: '', workflow: '', retried: '', garbled: '' };
let node: SkeinNode;

beforeAll(async () => {
  await new Promise<void>((ready) => server.listen(0, '127.0.0.1', ready));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1/chat/completions`;
  const small = { url, privateAddresses: true, price: { input: 100, output: 200 } };
  node = valueIn(await startNode({ dataDir, threads: 1, effects: { llm: { small } } }));
  const skill = flaky();
  const plan = { plan: 'p', grants: { llm }, steps: [{ id: 'ask', skill, retry }] };
  runs.plan = (await node.execute({ target: { kind: 'plan', plan } })).runId;
  runs.retried = (await node.execute({ target: { kind: 'plan', plan } })).runId;
  valueIn(await node.runs.retry(runs.retried, { by: 'ada' }));
  await node.runs.follow(runs.retried, () => undefined);
  valueIn(await node.register(valueIn(await node.describe(skill))));
  const code = `import { workflow } from 'skein/workflow';
    export default workflow('w', (ctx) => ctx.call('flaky', 1, { retry: ${JSON.stringify(retry)} }), { capabilities: ${JSON.stringify({ llm })} });`;
  const file = join(skills.make({}, { 'w.ts': code }), 'w.ts');
  runs.workflow = (
    await node.execute({ target: { kind: 'skill', skill: file }, grants: { llm } })
  ).runId;
  isGarbled = true;
  runs.garbled = (await node.execute({ target: { kind: 'plan', plan } })).runId;
  await node.close();
}, 120_000);
afterAll(() => {
  server.close();
  skills.remove();
});

it.each([
  ['plan', '3 retry decisions; 120 tokens, which cost 0.015'],
  ['workflow', '3 retry decisions; 120 tokens, which cost 0.015'],
  ['retried', '6 retry decisions; 240 tokens, which cost 0.03'],
] as const)('confirms the decisions of a %s run', { timeout: 60_000 }, async (kind, summary) => {
  const { code, stdout } = await skein(['replay', runs[kind]], dataDir);
  expect(stdout).toContain(`As recorded: ${summary}`);
  expect(code).toBe(0);
});

it('lists the tokens that no response reports as not compared', { timeout: 60_000 }, async () => {
  const { used } = JSON.parse(
    (await skein(['runs', 'show', runs.garbled, '--json'], dataDir)).stdout,
  );
  const { code, stdout } = await skein(['replay', runs.garbled], dataDir);
  expect(stdout).toContain(`a response had no usage: ${used.tokens} tokens`);
  expect(code).toBe(0);
});

it('reports that a new version would not be retried', { timeout: 60_000 }, async () => {
  const { code, stdout } = await skein(
    ['replay', runs.plan, '--with', flaky({ effects: 'once' })],
    dataDir,
  );
  expect(stdout).toMatch(
    /ask: different\n +recorded +a retry after 1\d(\.\d+)? ms\n +replayed +no retry/,
  );
  expect(stdout).toContain('2 different, 1 same');
  expect(code).toBe(1);
});

it('reports a delay or a charge that the history does not justify', {
  timeout: 60_000,
}, async () => {
  node = valueIn(await startNode({ dataDir, threads: 1 }));
  const query = { kind: 'recording', run: runs.plan } as const;
  expect(valueIn(await node.query(query))).not.toHaveProperty('decisions');
  const recording = valueIn(await node.query({ ...query, withDecisions: true }));
  await node.close();
  const [first, second, third] = recording.decisions ?? [];
  const decisions = [
    { ...first, retry: { ...first.retry, delayMs: 16 } },
    { ...second, charged: { tokens: 41, cost: 1 } },
    third,
  ];
  const sandbox = valueIn(await startSandbox({ ports: realPorts, processes: realProcesses }));
  const replay = new Replay({ ...recording, decisions }, sandbox);
  const replayed = await Promise.all(recording.calls.map((call) => replay.repeat(call)));
  replay.close();
  const overcharged = [{ ...third, charged: { ...third.charged, cost: 0.006 } }];
  const priced = new Replay({ ...recording, decisions: overcharged }, sandbox);
  const repriced = await priced.repeat(recording.calls[2]);
  priced.close();
  await sandbox.close();
  expect(repriced).toMatchObject({
    verdict: 'different',
    cost: { recorded: { tokens: 40, cost: 0.006 }, replayed: { tokens: 40, cost: 0.005 } },
  });
  expect(replayed).toMatchObject([
    { verdict: 'different', retry: { recorded: 16, replayed: [10, 15] } },
    { verdict: 'different', retry: { replayed: [20, 30] }, cost: { replayed: { tokens: 40 } } },
    { verdict: 'same', retry: { recorded: null, replayed: null } },
  ]);
});
