/** Nodes that are short of host memory send each tenant's code to that tenant's nodes. */
import { describe, expect, it } from 'vitest';
import { packageKeyOf } from '../../../actors/affinity/protocol.ts';
import { rankNodes } from '../../../actors/affinity/tenant-nodes.ts';
import { delegateOf } from '../../../actors/index.ts';
import { nodeLines } from '../../../cli/cluster/node-status.ts';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import { affinityHarness, packageWith } from '../../support/affinity-harness.ts';
import { workflowNode } from '../../support/workflows.ts';

const NODES = ['n-1', 'n-2', 'n-3', 'n-4'];
/** The hosts of nine tenants fit one node. */
const TENANTS = Array.from({ length: 12 }, (_, at) => `t${at}`);
const [FIRST, SECOND, , OWNER] = rankNodes('t0', NODES);

/** Returns a cluster that forwards. `owner` comes last in the order of tenant t0, and `first` first. */
async function underPressure(options = {}, prepare = (_nodes) => undefined) {
  const harness = affinityHarness(options);
  prepare(harness.nodes);
  await harness.round(TENANTS);
  return { ...harness, owner: harness.nodes[OWNER], first: harness.nodes[FIRST] };
}

describe('a cluster', () => {
  it.each([3, 7])('with %d tenants, which fit each node, sends no message', async (count) => {
    const { round, cluster } = affinityHarness();
    const tenants = TENANTS.slice(0, count);
    await round(tenants);
    expect(await round(tenants)).toEqual(tenants.map(() => NODES));
    expect(Object.values(cluster.packets).filter(Boolean)).toEqual([]);
  });

  it('keeps more tenants resident than fit one node, each in one host for all owners', async () => {
    const { round, nodes, finish, owner } = await underPressure();
    const starts = async () =>
      (await finish(Promise.all(NODES.map((name) => nodes[name].hosts())))).map((h) => h.starts);
    await round(TENANTS);
    const before = await starts();
    const expected = TENANTS.map((tenant) => ({ tenant, node: rankNodes(tenant, NODES)[0] }));
    expect(await round(TENANTS)).toEqual(expected.map(({ node }) => [node]));
    expect(await starts()).toEqual(before);
    const status = owner.affinity.status();
    expect(status).toMatchObject({ isForwarding: true, activeTenants: 12, repeated: 0 });
    expect(new Set(status.tenants)).toEqual(new Set(expected));
  });

  it('executes locally again once few tenants have been active for ten minutes', async () => {
    const { round, cluster } = await underPressure();
    await cluster.advance(630_000);
    const few = TENANTS.slice(0, 5);
    await round(few);
    expect(await round(few)).toEqual(few.map(() => NODES));
  });

  it('keeps the runs of different owners apart in a shared host', async () => {
    const { nodes, finish, first } = await underPressure();
    const runs = NODES.map((name) => nodes[name].open('t0'));
    await finish(Promise.all(runs.map((run, at) => run.send(NODES[at]))));
    const before = first.state.calls;
    expect(await finish(Promise.all(runs.map((run) => run.send('next'))))).toEqual(
      NODES.map((name) => ({ node: FIRST, inputs: [name, 'next'] })),
    );
    expect(first.state.calls - before).toBe(NODES.length);
  });

  it('forwards the lane that the workflows of a deployment share', async () => {
    const { owner, finish } = await underPressure();
    const deployment = { name: 'shop', version: '1', workflows: ['a', 'b'] };
    const runs = deployment.workflows.map((name) =>
      owner.open('t0', { ...packageWith('workflow', { name }), deployment }),
    );
    const { completed } = owner.affinity.status();
    const results = await finish(Promise.all(runs.map((run) => run.send('start'))));
    expect(results).toMatchObject([{ node: FIRST }, { node: FIRST }]);
    expect(owner.affinity.status().completed).toBe(completed + 1);
  });

  it('spreads a tenant whose CPU load grows, and concentrates it again afterwards', async () => {
    const { owner, finish, cluster } = await underPressure();
    const used = [];
    for (let turns = 0; turns < 12; turns++) used.push((await finish(owner.turn('t0', 400))).node);
    expect([used[0], used[3], used.at(-1)]).toEqual([FIRST, SECOND, OWNER]);
    await cluster.advance(30_000);
    expect(await finish(owner.turn('t0'))).toMatchObject({ node: FIRST });
  });

  it('spreads the new runs of a tenant whose open runs would fill a host, and moves no open one', async () => {
    const { owner, finish } = await underPressure();
    const runs = Array.from({ length: 60 }, () => owner.open('t0'));
    const used = (await finish(Promise.all(runs.map((run) => run.send('a'))))).map((r) => r.node);
    expect([used[0], used[20], used.at(-1)]).toEqual([FIRST, SECOND, OWNER]);
    expect(await finish(runs[0].send('b'))).toEqual({ node: FIRST, inputs: ['a', 'b'] });
  });

  it('uses the next node of a tenant while the first has a backlog', async () => {
    const { owner, first, finish, cluster } = await underPressure();
    const local = { storage: 1 };
    const backlog = Array.from({ length: 60 }, () => first.turn('noisy', 1_000, local));
    await cluster.advance(2_500);
    await finish(owner.run(TENANTS.find((tenant) => rankNodes(tenant, NODES)[0] !== FIRST)));
    await cluster.advance(100);
    expect(await finish(owner.run('t0'))).toMatchObject({ node: SECOND });
    await finish(Promise.all(backlog));
  });

  it('shows an operator where tenants execute', async () => {
    const { owner, finish } = await underPressure();
    await finish(owner.turn('t0', 50));
    const node = await workflowNode();
    const status = await node.status().finally(() => node.close());
    const lines = nodeLines({ ...status, affinity: owner.affinity.status() });
    expect(lines).toContain('  12 active tenants, each on its own nodes');
    expect(lines).toContain(`    tenant t0 executes on ${FIRST}`);
    expect(nodeLines(status).join()).not.toContain('active tenant');
  });
});

describe('a turn', () => {
  it('executes on the node of its tenant, and its owner gets the usage', async () => {
    const { owner, finish } = await underPressure();
    const large = 'é😀'.repeat(50_000);
    expect(await finish(owner.turn('t0', 20))).toEqual({ node: FIRST, input: 20 });
    expect(owner.usages).toMatchObject([{ cpuMs: 21 }]);
    expect(await finish(owner.turn('t0', large))).toEqual({ node: FIRST, input: large });
  });

  it('that throws is not executed again', async () => {
    const { owner, finish } = await underPressure();
    expect(await finish(owner.turn('t0', 'throw'))).toEqual({
      error: 'SKILL_THREW',
      message: expect.stringContaining(`thrown on ${FIRST}`),
    });
  });

  it.each([
    ['with a capability', { skill: packageWith('actor', { capabilities: { kv: true } }) }],
    ['with an open storage', { storage: 1 }],
    ['without the sandbox', { skill: packageWith('actor', { sandbox: false }) }],
  ])('%s stays on its owner', async (_name, more) => {
    const { owner, finish } = await underPressure();
    const { completed } = owner.affinity.status();
    expect(await finish(owner.turn('t0', 'add', more))).toMatchObject({ node: OWNER });
    expect(owner.affinity.status()).toMatchObject({ completed, repeated: 0 });
  });

  it('that is long has its whole limit on its owner, is charged once, and keeps its package there', async () => {
    const { owner, finish, round } = await underPressure();
    expect(await finish(owner.turn('t0', 4_000))).toEqual({ node: OWNER, input: 4_000 });
    expect(owner.usages).toMatchObject([{ cpuMs: 4_001 }]);
    for (let rounds = 0; rounds < 8; rounds++) await round(TENANTS.slice(1));
    expect(await finish(owner.turn('t0'))).toMatchObject({ node: OWNER });
    expect(await finish(owner.run('t0'))).toMatchObject({ node: FIRST });
  });
});

describe('when the executing node', () => {
  const FAULTS = {
    dies: ({ cluster }) => cluster.crash(FIRST),
    freezes: ({ cluster, first }) => [cluster.pause(FIRST), first.hostsLife.hang()],
    'is cut off': ({ cluster }) => cluster.partition(FIRST, OWNER),
  };
  const CHANGES = {
    drains: { takesWork: false },
    'gets another policy': { terms: 'other' },
    'is no longer of the same operator': { operator: 'other' },
  };

  it.each(Object.keys(FAULTS))('%s, the calls in flight finish within 4 s', async (fault) => {
    const harness = await underPressure();
    const { owner, finish, cluster } = harness;
    const run = owner.open('t0');
    expect(await finish(run.send('a'))).toMatchObject({ node: FIRST });
    const calls = Promise.all([run.send('100'), owner.turn('t0', 100)]);
    await cluster.advance(50);
    FAULTS[fault](harness);
    const sinceMs = cluster.time.clock.monotonicMs();
    expect(await finish(calls)).toEqual([
      { node: SECOND, inputs: ['a', '100'] },
      { node: OWNER, input: 100 },
    ]);
    expect(cluster.time.clock.monotonicMs() - sinceMs).toBeLessThan(4_000);
    expect(await finish(owner.turn('t0'))).toMatchObject({ node: SECOND });
  });

  it.each(Object.keys(CHANGES))('%s, it executes no further call', async (change) => {
    const { owner, first, finish } = await underPressure();
    const run = owner.open('t0');
    await finish(run.send('a'));
    const { calls } = Object.assign(first.state, CHANGES[change]);
    expect(await finish(run.send('b'))).toEqual({ node: SECOND, inputs: ['a', 'b'] });
    expect(first.state.calls).toBe(calls);
  });

  it('returns, it gets its tenants back', async () => {
    const { first, round } = await underPressure();
    first.state.takesWork = false;
    await round(TENANTS, [OWNER]);
    expect(await round(['t0'], [OWNER])).toEqual([[SECOND]]);
    first.state.takesWork = true;
    await round(TENANTS, [OWNER]);
    expect(await round(['t0'], [OWNER])).toEqual([[FIRST]]);
  });

  it('has a halt order of its own for the tenant, the owner executes the calls', async () => {
    const { owner, first, finish } = await underPressure();
    first.state.halted = 't0';
    const results = await finish(Promise.all([owner.run('t0'), owner.turn('t0')]));
    expect(results).toMatchObject([{ node: OWNER }, { node: OWNER }]);
  });

  it.each([
    ['is of an earlier release', { earlier: [FIRST] }, {}],
    ['has another sandbox', {}, { terms: 'weaker' }],
    ['has another operator', {}, { operator: 'other' }],
  ])('%s, it is sent no call', async (_name, options, state) => {
    const prepare = (nodes) => Object.assign(nodes[FIRST].state, state);
    const { owner, round } = await underPressure(options, prepare);
    const used = await round(TENANTS, [OWNER]);
    expect([used[0], used.flat().includes(FIRST)]).toEqual([[SECOND], false]);
    expect(owner.affinity.status().repeated).toBe(0);
  });
});

describe('the owner', () => {
  it('fails a run at a limit only after the run has exceeded it there', async () => {
    const { owner, finish } = await underPressure();
    const { calls } = owner.state;
    expect(await finish(owner.run('t0', '6000'))).toEqual({ error: 'SKILL_CPU_EXCEEDED' });
    expect(owner.state.calls).toBe(calls + 1);
  });

  it('keeps a workflow that has exhausted a shared host, which the other owners go on using', async () => {
    const { nodes, owner, finish } = await underPressure();
    expect(await finish(owner.run('t0', 'grow'))).toEqual({ error: 'SKILL_HEAP_EXCEEDED' });
    const runs = await finish(Promise.all([owner.run('t0'), nodes[SECOND].run('t0')]));
    expect(runs).toMatchObject([{ node: OWNER }, { node: FIRST }]);
  });

  it('applies its own halt order, also to a call that is in flight', async () => {
    const { owner, first, finish, cluster } = await underPressure();
    const inFlight = owner.turn('t0', 500);
    await cluster.advance(400);
    owner.state.halted = 't0';
    expect(await finish(inFlight)).toMatchObject({ error: 'HALTED' });
    const { calls } = first.state;
    expect(await finish(owner.run('t0'))).toEqual({ error: 'HALTED' });
    expect(first.state.calls).toBe(calls);
  });
});

describe('the executing node', () => {
  const callOf = (skill, more = {}) =>
    JSON.stringify({
      request: {
        tenant: 't0',
        entry: { kind: 'actor' },
        input: null,
        grants: {},
        resources: DEFAULT_RESOURCES,
        seed: 's',
        startWallMs: 0,
        attempt: 1,
        ...more,
      },
      keys: [packageKeyOf(skill)],
      code: [skill],
      startWithinMs: 5_000,
    });
  const actor = packageWith('actor');

  it.each([
    ['executes a turn that only computes', callOf(actor), 'executed'],
    ['refuses a grant with effects', callOf(actor, { grants: { kv: true } }), 'refused'],
    ['refuses the storage of its own actors', callOf(actor, { storage: 1 }), 'refused'],
    ['refuses a skill call', callOf(actor, { entry: { kind: 'skill' } }), 'refused'],
    ['refuses unsandboxed code', callOf(packageWith('actor', { sandbox: false })), 'refused'],
    ['refuses a text that is not JSON', '{', 'refused'],
  ])('%s', async (_name, call, kind) => {
    const { nodes, finish } = affinityHarness();
    const { system } = nodes[OWNER];
    const request = { kind: 'call', terms: 'the same', call };
    const answer = await finish(system.ask(delegateOf(system, FIRST), 'execute', request));
    expect([answer.value.kind, nodes[FIRST].state.calls]).toEqual([kind, +(kind === 'executed')]);
  });
});
