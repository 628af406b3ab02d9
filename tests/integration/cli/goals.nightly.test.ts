/** `skein run --goal` and `skein plan --profile`, with and without a running node. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { startNode } from '../../../entry/start.ts';
import { startModelServer } from '../../../entry/testing.ts';
import { encodePackage } from '../../../skills/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { signedPackage, signerKey, signerLine, signersFile } from '../../support/packages.ts';
import { skein } from '../../support/skein-command.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-goals-'));
const data = join(folder, 'data');
process.env.XDG_STATE_HOME = join(folder, 'state');
const CODE = 'return (await tools.hello({ name: input })).greeting';
const model = await startModelServer(() => `\`\`\`ts\n${CODE}\n\`\`\``);
const effects = { llm: { small: { url: model.url, privateAddresses: true } } };
afterAll(async () => {
  await model.close();
  rmSync(folder, { recursive: true, force: true });
});

function fileWith(name: string, content: object): string {
  writeFileSync(join(folder, name), JSON.stringify(content));
  return join(folder, name);
}

const AGENT = 'examples/goals/agent.yaml';
const coder = fileWith('coder.json', {
  name: 'coder',
  planner: { name: 'model', model: 'small', writes: 'code' },
  skills: ['hello'],
});

it('runs a goal under the example profile', async () => {
  const ran = await skein(['run', '--goal', 'greet Ada', '--profile', AGENT, '--quiet'], data);
  expect([ran.code, JSON.parse(ran.stdout)]).toEqual([0, { greeting: 'Hello, Ada!' }]);
});

it('prints the code that a model writes after reading the history of a stopped node', async () => {
  await skein(['run', 'hello', '--input', '{"name":"Ada"}', '--tenant', 'north'], data);
  const flags = ['--effects', fileWith('effects.json', effects), '--tenant', 'north', '--yes'];
  const planned = await skein(['plan', 'greet', '--profile', coder, ...flags], data);
  expect(planned).toMatchObject({ code: 0, stdout: `${CODE}\n` });
  expect(planned.stderr).toMatch(/Planning used 1 run, \d+ tokens/);
  expect(model.asked.at(-1)?.text).toContain('{"skill":"hello","steps":1,');
});

it('plans and runs code on a running node, and reports both as JSON', async () => {
  const dataDir = join(folder, 'running');
  const node = valueIn(await startNode({ dataDir, effects }));
  onTestFinished(() => node.close());
  const flags = ['--profile', coder, '--input', '"Ada"', '--yes', '--json'];
  const { stdout } = await skein(['run', '--goal', 'greet', ...flags], dataDir);
  expect(JSON.parse(stdout)).toMatchObject({
    value: 'Hello, Ada!',
    proposal: { kind: 'code', source: CODE },
    planning: { attempts: 1 },
  });
});

it('offers the current version of a skill, and none that is yanked', async () => {
  const [dataDir, signers, key] = [join(folder, 'versions'), join(folder, 'signers'), signerKey(1)];
  writeFileSync(signers, signersFile(signerLine('ann', key)));
  const node = valueIn(await startNode({ dataDir, signersFile: signers }));
  onTestFinished(() => node.close());
  const publish = async (version: string) => {
    const signed = signedPackage(key, 'juggle', version, 'export default () => 1;');
    valueIn(await node.publish(Buffer.from(encodePackage(signed)).toString()));
  };
  const planned = async () => (await skeinInProcess(['plan', 'juggle'], dataDir)).stdout;
  await publish('1.0.0');
  expect(await planned()).toContain('juggle@1.0.0');
  valueIn(await node.yank('juggle', '1.0.0', 'It drops the balls.'));
  expect(await planned()).toBe('');
  await publish('2.0.0');
  expect(await planned()).toContain('juggle@2.0.0');
});

it('gives a printed plan the grants and the budget of the profile', async () => {
  const { stdout } = await skeinInProcess(
    ['plan', 'greet Ada', '--profile', AGENT, '--json'],
    data,
  );
  expect(JSON.parse(stdout)).toMatchObject({
    input: { name: 'Ada' },
    grants: { memory: { agents: ['assistant'] } },
    budget: { attempts: 20 },
  });
});

const goalWith = (name: string, profile: object) => [
  ...['run', '--goal', 'greet Ada', '--profile'],
  fileWith(`${name}.json`, { name, ...profile }),
];

it.each([
  [goalWith('unknown', { planner: 'magic' }), 'expected one of rules, model, skill'],
  [goalWith('limited', { skills: ['summarize'] }), 'no workflow or skill matches greet Ada'],
  [goalWith('external', { grants: { secret: { names: ['bank'] } } }), 'uses the secrets bank'],
  [['run'], "missing required argument 'target'"],
  [['run', 'hello', '--goal', 'greet Ada'], '--goal replaces the target'],
  [['run', '--goal', 'greet Ada', '--each', 'x'], 'cannot be used with'],
  [['run', 'hello', '--profile', AGENT], 'This field needs --goal'],
  [['plan', 'x', '--profile', AGENT, '--model', 'small'], 'a profile that selects a planner'],
  [['plan', 'examples/plans/hello.yaml', '--profile', AGENT], 'a goal in plain words'],
])('refuses bad usage, case %#', async (args, message) => {
  const { code, stderr } = await skein(args, data);
  expect([code, stderr]).toEqual([2, expect.stringContaining(message)]);
});
