/** The workflows of one deployment share sandbox hosts, and nothing else. */
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { until } from '../../support/until.ts';
import { workflowNode } from '../../support/workflows.ts';
import { built, folderWith, removeFolders, WORKFLOW } from './shop.ts';

const NAMES = ['a', 'b', 'c'];
const cause = { reason: 'a test', by: 'a test' };
const source = (name) => `${WORKFLOW}let runs = 0;
export default workflow('${name}', async (ctx, input) => {
  console.log('started ${name}');
  globalThis.mark = Object.prototype.mark = (globalThis.mark ?? '') + '${name}';
  await ctx.call('pause');
  while (input === 'spin');
  if (input === 'grow') globalThis.kept = new Uint8Array(1e9);
  return '${name} ' + ++runs + ' ' + mark;
}, { limits: { cpuMs: 1000 } });`;

let upload = {};
beforeAll(async () => {
  upload = await built(folderWith(Object.fromEntries(NAMES.map((n) => [`${n}.ts`, source(n)]))));
}, 60_000);
afterAll(removeFolders);

/** `together` lets runs continue only once all have started, so that they meet in a host. */
async function open(options = {}) {
  let [gate, paused] = [Promise.resolve(), 0];
  const pause = () => ++paused && gate;
  const node = await workflowNode({ tools: { pause }, ...options });
  onTestFinished(() => node.close());
  const deploy = async (tenant) =>
    valueIn(await node.deployments.deploy(tenant, { ...upload, access: 'all' }));
  await deploy('default');
  const lines = [];
  const run = async (skill, input = null, tenant = 'default') => {
    const request = { target: { kind: 'skill', skill }, input, tenant };
    const outcome = await node.execute(request, ({ type, message }) => {
      if (type === 'skill.logged') lines.push(message);
    });
    return outcome.ok ? outcome.value : outcome.error.code;
  };
  const together = async (runs, meanwhile = () => undefined) => {
    const { promise, resolve } = Promise.withResolvers();
    [gate, paused] = [promise, 0];
    const results = Promise.all(runs.map((each) => run(...each)));
    await until('all runs have started', () => paused === runs.length);
    await meanwhile();
    resolve();
    return results;
  };
  const starts = async () => (await node.status()).hosts.starts;
  return { node, deploy, run, together, starts, lines };
}

it('runs them in one host for each tenant, each with its own variables and globals', async () => {
  const { deploy, run, together, starts } = await open();
  const results = await together([...NAMES, ...NAMES].map((name) => [name]));
  expect(results).toEqual(['a 1 a', 'b 1 b', 'c 1 c', 'a 1 a', 'b 1 b', 'c 1 c']);
  expect(await starts()).toBe(1);
  await deploy('other');
  expect([await run('a', null, 'other'), await starts()]).toEqual(['a 1 a', 2]);
});

it('gives a workflow that must run without compilers a host of its own', async () => {
  const { run, starts } = await open({ sandbox: { jitless: ['b'] } });
  expect([await run('a'), await run('c'), await starts()]).toEqual(['a 1 a', 'c 1 c', 1]);
  expect([await run('b'), await starts()]).toEqual(['b 1 b', 2]);
});

it('applies the policy to each workflow of a batch', async () => {
  const policy = `permit (principal, action, resource);
    forbid (principal == Skill::"default/b", action == Action::"run", resource);
    forbid (principal == Skill::"default/c", action == Action::"log", resource);`;
  const { run, lines } = await open({ dataDir: folderWith({ 'policy.cedar': policy }) });
  const results = await Promise.all([...NAMES, ...NAMES].map((name) => run(name)));
  expect(results).toEqual(['a 1 a', 'POLICY_DENIED', 'c 1 c', 'a 1 a', 'POLICY_DENIED', 'c 1 c']);
  expect(lines).toEqual(['started a', 'started a']);
});

it.each([
  ['spin', 'SKILL_CPU_EXCEEDED'],
  ['grow', 'SKILL_HEAP_EXCEEDED'],
])(
  'fails only the run that is told to %s, and then keeps its workflow apart',
  async (input, code) => {
    const { run, together, starts } = await open();
    expect(await together([['a'], ['b', input], ['c']])).toEqual(['a 1 a', code, 'c 1 c']);
    await run('a');
    const before = await starts();
    expect([await run('c'), await starts()]).toEqual(['c 1 c', before]);
    expect([await run('b'), await starts()]).toEqual(['b 1 b', before + 1]);
  },
);

it('halts one workflow, and finishes the others', async () => {
  const { node, run, together } = await open();
  const order = { scope: { kind: 'skill', name: 'b' }, reach: 'local', ...cause };
  const halt = async () => valueIn(await node.halts.order(order, 20_000));
  expect(await together([['a'], ['b'], ['c']], halt)).toEqual(['a 1 a', 'HALTED', 'c 1 c']);
  expect(await Promise.all(NAMES.map((name) => run(name)))).toEqual(['a 1 a', 'HALTED', 'c 1 c']);
});

it('sends the code again after its host has been evicted', async () => {
  const { deploy, together } = await open({ slotsPerThread: 1 });
  await deploy('other');
  const runs = ['default', 'other'].flatMap((tenant) => NAMES.map((name) => [name, null, tenant]));
  expect(await together(runs)).toEqual(runs.map(([name]) => `${name} 1 ${name}`));
});
