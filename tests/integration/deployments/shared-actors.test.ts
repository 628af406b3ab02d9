/** The workflows and actors of one deployment take turns in one sandbox host, and keep their own state and limits. */
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { workflowNode } from '../../support/workflows.ts';
import { ACTOR, built, folderWith, removeFolders, WORKFLOW } from './shop.ts';

const KINDS = ['a', 'b', 'c'];
const actor = (kind) => `${ACTOR}let turns = 0;
export default defineDurableActor({
  kind: '${kind}',
  state: () => ({ count: 0 }),
  limits: { cpuMs: 300 },
  capabilities: { actor: { kinds: ['a', 'b', 'c'] } },
  methods: {
    add: (state) => {
      globalThis.mark ??= '${kind}';
      return [globalThis.mark, ++state.count, ++turns].join(' ');
    },
    fill: (_state, mib) => new Uint8Array(mib * 2 ** 20).fill(1).length / 2 ** 20,
    spin: () => { for (;;); },
    relay: (_state, kind, ctx) => ctx.actor.ask(kind, 'key', 'add', null),
  },
});`;
const flow = `${WORKFLOW}export default workflow('flow', async (ctx, mib) => {
  const kept = new Uint8Array(mib * 2 ** 20).fill(1);
  await ctx.call('pause');
  return kept.length / 2 ** 20 + ' ' + typeof globalThis.mark;
});`;

let upload = {};
beforeAll(async () => {
  const files = Object.fromEntries(KINDS.map((kind) => [`${kind}.ts`, actor(kind)]));
  upload = await built(folderWith({ ...files, 'flow.ts': flow }));
}, 60_000);
afterAll(removeFolders);

async function open(options = {}) {
  let [gate, paused] = [Promise.resolve(), 0];
  const node = await workflowNode({ tools: { pause: () => ++paused && gate }, ...options });
  onTestFinished(() => node.close());
  const deploy = async (tenant) =>
    valueIn(await node.deployments.deploy(tenant, { ...upload, access: 'all' }));
  await deploy('default');
  const shown = (outcome) => (outcome.ok ? outcome.value : outcome.error.code);
  const ask = async (skill, type = 'add', payload = null, tenant = 'default') =>
    shown(await node.actors.ask({ skill, key: 'key', type, payload, tenant, timeoutMs: 30_000 }));
  const run = async (input = 0) =>
    shown(await node.execute({ target: { kind: 'skill', skill: 'flow' }, input }));
  /** Returns the result of a run that waits in its host during `meanwhile`. */
  const runAround = async (mib, meanwhile) => {
    const { promise, resolve } = Promise.withResolvers();
    [gate, paused] = [promise, 0];
    const result = run(mib);
    await until('the run has started', () => paused === 1);
    await meanwhile();
    resolve();
    return result;
  };
  const hosts = async () => (await node.status()).hosts;
  return { node, deploy, ask, run, runAround, hosts };
}

it('needs one host for a workflow and three kinds of actor, and another for the next tenant', async () => {
  const { deploy, ask, runAround, hosts } = await open();
  const result = await runAround(1, async () => {
    for (const round of [1, 2, 3])
      for (const kind of KINDS) expect(await ask(kind)).toBe(`${kind} ${round} ${round}`);
  });
  expect(result).toBe('1 undefined');
  expect(await hosts()).toMatchObject({ starts: 1, resident: 1 });
  await deploy('other');
  expect(await ask('a', 'add', null, 'other')).toBe('a 1 1');
  expect(await hosts()).toMatchObject({ starts: 2, resident: 2 });
});

it('applies the memory limit of an actor, whatever a workflow holds beside it', FULL, async () => {
  const { ask, runAround, hosts } = await open();
  const result = await runAround(100, async () => {
    expect(await ask('a', 'fill', 48)).toBe(48);
    expect(await ask('b')).toBe('b 1 1');
    expect(await ask('b')).toBe('b 2 2');
    expect(await hosts()).toMatchObject({ starts: 1 });
    expect(await ask('c', 'fill', 100)).toMatch(/^SKILL_(HEAP_EXCEEDED|THREW)$/);
  });
  expect(result).toBe('100 undefined');
});

it('fails only the turn that spins, and then keeps its kind apart', FULL, async () => {
  const { ask, runAround, hosts } = await open();
  const result = await runAround(1, async () => {
    expect(await ask('a')).toBe('a 1 1');
    expect(await ask('b', 'spin')).toBe('SKILL_CPU_EXCEEDED');
  });
  expect(result).toBe('1 undefined');
  expect(await ask('a')).toBe('a 2 1');
  expect(await ask('b', 'spin')).toBe('SKILL_CPU_EXCEEDED');
  const { starts } = await hosts();
  expect([await ask('a'), await ask('c')]).toEqual(['a 3 2', 'c 1 1']);
  expect(await hosts()).toMatchObject({ starts });
});

it('counts the CPU time of both executions of a turn that reaches its limit', FULL, async () => {
  const dataDir = folderWith({});
  const { node, ask } = await open({ dataDir, http: { port: 0 }, control: true });
  const created = await skeinInProcess(['keys', 'create', 'ops', '--role', 'admin'], dataDir);
  const key = created.stdout.trim();
  await using app = await connect({ url: node.httpUrl, key });
  expect(await ask('b', 'spin')).toBe('SKILL_CPU_EXCEEDED');
  expect((await app.usage()).cpuMs).toBeGreaterThanOrEqual(2 * 300);
});

it('answers a turn that waits for another kind in the same host', FULL, async () => {
  const { ask } = await open();
  expect([await ask('a'), await ask('b')]).toEqual(['a 1 1', 'b 1 1']);
  expect(await ask('a', 'relay', 'b')).toMatch(/^b 2 /);
  expect(await ask('a')).toMatch(/^a 2 /);
});

it('shares nothing at the level strict', FULL, async (test) => {
  const opened = await open({ sandbox: { level: 'strict' } }).catch((thrown) => {
    if (thrown.code !== 'SANDBOX_LEVEL_UNREACHED') throw thrown;
    return test.skip('this machine lacks a layer of the sandbox');
  });
  await opened.run();
  for (const kind of KINDS) await opened.ask(kind);
  expect(await opened.hosts()).toMatchObject({ starts: 4 });
});
