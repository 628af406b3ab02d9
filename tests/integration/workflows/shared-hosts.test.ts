/** Many workflows, tenants and runs on the sandbox hosts of one real node. */
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { limitConcurrency, valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { FULL, NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import {
  runWorkflow,
  startWorkflow,
  workflowFiles,
  workflowNode,
} from '../../support/workflows.ts';

const files = workflowFiles();
afterAll(() => files.remove());
const times = (length, make) => Promise.all(Array.from({ length }, (_, at) => make(at)));
const valuesOf = (outcomes) => outcomes.map(({ ok, value, error }) => (ok ? value : error.code));
const tools = { next: (n) => n + 1 };

async function open(options = {}) {
  const node = await workflowNode({ tools, ...options });
  onTestFinished(() => node.close());
  return { node, hosts: async () => (await node.status()).hosts };
}

async function runScripts(node, tenants: number) {
  const code = 'return tools.next(await tools.next(input));';
  // Each call reserves its memory limit, and on a slow machine all of them overlap.
  const inTurn = limitConcurrency(20);
  const outcomes = await times(tenants, (at) =>
    inTurn(() => node.runCode(code, { tools, input: at, tenant: `t${at}` })),
  );
  expect(valuesOf(outcomes)).toEqual(outcomes.map((_, at) => at + 2));
}

for (const [tenants, tier] of [
  [6, {}],
  [100, NIGHTLY],
])
  it(`the scripts of ${tenants} tenants start one host each`, tier, async () => {
    const { node, hosts } = await open({ hostMemoryMiB: 8_192 });
    for (let round = 0; round < 3; round++) await runScripts(node, tenants);
    expect(await hosts()).toMatchObject({ resident: tenants, starts: tenants, evictions: 0 });
  });

it('tenants that do not fit the memory budget take turns', NIGHTLY, async () => {
  const { node, hosts } = await open({ hostMemoryMiB: 300 });
  await runScripts(node, 20);
  const { memoryBytes, budgetBytes, evictions } = await hosts();
  expect(memoryBytes).toBeLessThan(budgetBytes);
  expect(evictions).toBeGreaterThan(0);
});

it('a backlog of signals shares neither the CPU limit nor the output limit', FULL, async () => {
  const { node } = await open({ tools: { size: (text) => text.length } });
  const file = files.make(
    `const calls = [];
    while (calls.length < 100) {
      await ctx.signal('item');
      let sum = 0;
      for (let n = 0; n < 3e6; n++) sum += Math.sqrt(n);
      calls.push(ctx.call('size', 'x'.repeat(sum && 30_000)));
    }
    return (await Promise.all(calls)).reduce((a, b) => a + b);`,
    { options: '{ limits: { cpuMs: 200, outputBytes: 65_536 } }' },
  );
  const { runId, events, outcome } = await startWorkflow(node, file);
  await until('the run is suspended', () => events.some(({ type }) => type === 'run.parked'));
  valueIn(await node.runs.pause(runId, 'test'));
  for (let count = 0; count < 100; count++)
    valueIn(await node.runs.signal(runId, 'item', { by: 'test' }));
  valueIn(await node.runs.resume(runId));
  expect(await outcome).toMatchObject({ ok: true, value: 3_000_000 });
});

it.each([
  ['buffers', 'new Float64Array(2e6).fill(1)'],
  ['arrays', 'new Array(2e6).fill(0.5)'],
])(
  'runs whose %s exceed one host together are spread over a few',
  NIGHTLY,
  async (_name, table) => {
    const all = Promise.withResolvers();
    let arrived = 0;
    const meet = () => (++arrived === 40 ? all.resolve() : all.promise);
    const { node, hosts } = await open({ tools: { meet }, hostMemoryMiB: 8_192 });
    const file = files.make(`const table = ${table};
    for (let step = 0; step < 5; step++) await ctx.call('meet');
    return table.length;`);
    expect(valuesOf(await times(40, () => runWorkflow(node, file)))).toEqual(Array(40).fill(2e6));
    expect((await hosts()).starts).toBeLessThan(30);
  },
);

it(
  'scripts succeed beside others of their tenant that keep exceeding limits',
  NIGHTLY,
  async () => {
    const { node } = await open();
    const scripts = [
      ['for (;;);', 'SKILL_CPU_EXCEEDED'],
      ['await tools.next(0); for (;;);', 'SKILL_CPU_EXCEEDED'],
      ['new Uint8Array(2 ** 30);', 'SKILL_HEAP_EXCEEDED'],
      ['let n = 0; while (n < 10) n = await tools.next(n); return n;', 10],
    ];
    const outcomes = await times(24, (at) =>
      // V8 collects the whole heap several times before it refuses memory, which must fit into the limit.
      node.runCode(scripts[at % 4][0], { tools, limits: { cpuMs: 1_000 } }),
    );
    expect(valuesOf(outcomes)).toEqual(outcomes.map((_, at) => scripts[at % 4][1]));
  },
);

it('the wait for a host does not use the time budget of a script', NIGHTLY, async () => {
  const { node } = await open({ slotsPerThread: 1 });
  // Each tenant keeps the only host for at least 250 ms.
  const outcomes = await times(20, (at) =>
    node.runCode('return 1;', { tenant: `t${at}`, budget: { wallMs: 4_000 } }),
  );
  expect(valuesOf(outcomes)).toEqual(Array(20).fill(1));
});

it.each([{ slotsPerThread: 1 }, { hostMemoryMiB: 256 }, { hostMemoryMiB: 1_024 }])(
  'resident actors of several tenants call each other within %o',
  NIGHTLY,
  async (limits) => {
    const kinds = ['first', 'second', 'third'];
    const timeoutMs = 60_000;
    const { node } = await open({ ...limits, actorGrants: { actor: { kinds } } });
    for (const [at, kind] of kinds.entries()) {
      // A call may wait for the hosts of all other tenants to start.
      const call = `call.depth(undefined, { timeoutMs: ${timeoutMs} })`;
      const rest = kinds[at + 1] ? `await getActor(ctx, '${kinds[at + 1]}', 'k').${call}` : 0;
      const file = files.write(
        `${kind}.ts`,
        `import { defineDurableActor, getActor } from 'skein/actor';
        export default defineDurableActor({
          kind: '${kind}',
          state: () => ({}),
          capabilities: { actor: { kinds: ${JSON.stringify(kinds)} } },
          methods: { depth: async (_state, _input, ctx) => 1 + ${rest} },
        });`,
      );
      valueIn(await node.register(valueIn(await node.describe(file))));
    }
    const ask = (at) =>
      node.actors.ask({
        skill: 'first',
        key: 'k',
        type: 'depth',
        tenant: `t${at}`,
        timeoutMs,
      });
    const tenants = limits.hostMemoryMiB > 256 ? 6 : 2;
    expect(valuesOf(await times(tenants, ask))).toEqual(Array(tenants).fill(3));
  },
);

it.each(['1GiB', 255, Number.NaN])('a memory budget of %s is refused', async (hostMemoryMiB) => {
  expect(await startNode({ dataDir: 'memory', hostMemoryMiB })).toMatchObject({
    error: { code: 'ARGUMENT_INVALID', details: { argument: 'hostMemoryMiB' } },
  });
});
