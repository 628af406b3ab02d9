/** Which `AsyncLocalStorage` stores the program's code sees while several callers use one node. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { valueIn } from '../../../contracts/index.ts';
import { defineDurableActor } from '../../../entry/actor.ts';
import {
  createLog,
  defineActor,
  defineVirtualActor,
  realPorts,
  type SkeinNode,
} from '../../../entry/index.ts';
import { mapBackend } from '../../support/map-backend.ts';
import {
  runWorkflow,
  startWorkflow,
  untilState,
  workflowFiles,
  workflowNode,
} from '../../support/workflows.ts';

const request = new AsyncLocalStorage<string>();
const seen = () => request.getStore() ?? 'empty';
const CALLERS = ['north', 'south', 'east'];
const asEach = (work) => Promise.all(CALLERS.map((name) => request.run(name, () => work(name))));

const files = workflowFiles();
const seenByHooks = { phase: new Set(), backend: new Set() };
const file = files.make(
  `
  if (input === 'child') return ctx.call('seen');
  if (input === 'parent') return ctx.child('./report.ts', 'child');
  const before = await ctx.call('seen');
  await ctx.signal('go');
  return [before, await ctx.call('seen')];`,
  { name: 'report' },
);
let node: SkeinNode;

beforeAll(async () => {
  const own = mapBackend();
  own.collections = async () => {
    seenByHooks.backend.add(seen());
    return [];
  };
  node = await request.run('starter', () =>
    workflowNode({
      tools: { seen },
      onPhase: () => seenByHooks.phase.add(seen()),
      memoryBackends: { own },
      effects: { memoryBackend: 'own' },
    }),
  );
});
afterAll(async () => {
  await node.close();
  files.remove();
});

const signal = (runId: string) =>
  request.run('operator', () => node.runs.signal(runId, 'go', { by: 'test' }));

it("gives a tool its own caller's context, also after another caller has woken the run", async () => {
  const runs = await asEach(() => startWorkflow(node, file));
  for (const { runId } of runs) await untilState(node, runId, 'waiting');
  await Promise.all(runs.map(({ runId }) => signal(runId)));
  const outcomes = await Promise.all(runs.map(({ outcome }) => outcome));
  expect(outcomes.map(valueIn)).toEqual(CALLERS.map((name) => [name, name]));
});

it('gives the tools of a child run an empty context', async () => {
  const outcomes = await asEach(() => runWorkflow(node, file, { input: 'parent' }));
  expect(outcomes.map(valueIn)).toEqual(['empty', 'empty', 'empty']);
});

it('gives each follower of a run its own context', async () => {
  const { runId } = await request.run('owner', () => startWorkflow(node, file));
  const followed = asEach(async () => {
    const contexts = new Set();
    await node.runs.follow(runId, () => contexts.add(seen()));
    return [...contexts];
  });
  await untilState(node, runId, 'waiting');
  await signal(runId);
  expect(await followed).toEqual(CALLERS.map((name) => [name]));
});

it("gives the tools, schemas and listener of submitted code their caller's context", async () => {
  const found = await asEach(async (idempotencyKey) => {
    const contexts = new Set();
    const tools = { both: { input: z.string().transform(seen), run: (first) => [first, seen()] } };
    const onEvent = () => contexts.add(seen());
    const outcome = await node.runCode('return tools.both("")', { tools, onEvent, idempotencyKey });
    return [...valueIn(outcome), ...contexts];
  });
  expect(found).toEqual(CALLERS.map((name) => [name, name, name]));
});

it("calls a tool's abort listener in the tool's context", async () => {
  const [called, aborted] = [Promise.withResolvers(), Promise.withResolvers()];
  const wait = (_, { runId, signal }) => {
    signal.addEventListener('abort', () => aborted.resolve(seen()));
    called.resolve(runId);
    return aborted.promise;
  };
  const outcome = request.run('north', () =>
    node.runCode('await tools.wait()', { tools: { wait } }),
  );
  await request.run('operator', async () => node.runs.cancel(await called.promise, 'test'));
  expect(await aborted.promise).toBe('north');
  await outcome;
});

it('gives plain, virtual and trusted actors an empty context', async () => {
  const initial = () => ({ first: seen() });
  const receive = { read: ({ first }) => [first, seen()] };
  const plain = node.system.spawn(defineActor({ kind: 'plain', initial, receive }), undefined);
  const virtual = defineVirtualActor({ kind: 'virtual', initial, receive });
  const trusted = defineDurableActor({ kind: 'trusted', state: initial, methods: receive });
  await request.run('operator', async () => {
    valueIn(await node.virtual.register(virtual));
    valueIn(await node.actors.register(trusted));
  });
  const found = await asEach(async (key) => [
    (await node.system.ask(plain, 'read', undefined)).value,
    (await node.virtual.get(virtual, key).ask('read', null)).value,
    await node.actors.actor('trusted', key).call.read(),
  ]);
  expect(found.flat(2)).toEqual(Array(18).fill('empty'));
});

it('gives hooks, memory backends and log sinks an empty context', async () => {
  const contexts = [];
  const record = async () => void contexts.push(seen());
  await request.run('operator', async () => {
    const { clock } = realPorts;
    createLog({ level: 'info', format: 'json', clock, bindings: {}, sink: { write: record } }).info(
      'a line',
    );
    await node.memories.agents();
    node.onDrain(record);
    valueIn(await node.drain({ timeoutMs: 60_000 }));
    node.resume();
  });
  expect([...contexts, ...seenByHooks.phase, ...seenByHooks.backend]).toEqual(
    Array(4).fill('empty'),
  );
});

it.each(['--async-context-frame', '--no-async-context-frame'])(
  'has an empty context although Skein was imported during a request, with %s',
  (flag) => {
    const module = new URL('../../../host/async-context.ts', import.meta.url).pathname;
    const program = `
      const request = new (require('node:async_hooks').AsyncLocalStorage)();
      request.run('north', () => {
        const { inEmptyContext } = require(${JSON.stringify(module)});
        console.log(JSON.stringify([inEmptyContext(() => request.getStore()), request.getStore()]));
      });`;
    const output = execFileSync(process.execPath, [flag, '-e', program], { encoding: 'utf8' });
    expect(JSON.parse(output)).toEqual([null, 'north']);
  },
);
