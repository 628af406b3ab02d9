/** How tenants share the hosts, the memory and the CPU of one node. */
import { describe, expect, it } from 'vitest';
import {
  kvActor,
  processesOf,
  SKILL_ACTOR,
  skillActor,
  skillPoolActor,
  WorkflowLanes,
} from '../../../actors/index.ts';
import {
  SimulatedLife,
  type SimulatedSkill,
  seededRandom,
  simulatedHost,
  simulatedProcesses,
} from '../../../chaos/environment/index.ts';
import { LIMITS, sleep } from '../../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import { settled, testCluster } from '../../../entry/testing.ts';
import { provideModule } from '../../../kernel/index.ts';
import { WAIT } from '../../../sandbox/capabilities/call-table.ts';
import { memoryKeyValue } from '../../../store/index.ts';
import { runRequest } from '../../support/sandbox.ts';
import { FULL } from '../../support/tiers.ts';

provideModule(SKILL_ACTOR.url, { default: skillActor });

const MIB = 2 ** 20;
const SLOTS = 4;
/** The host with which a sandbox tests its confinement can serve a skill, but no lane. */
const PROBE = 1;
const { skill } = runRequest('source');
const contract = { resources: { ...DEFAULT_RESOURCES, cpuMs: 60_000 }, grants: {} };
const tenantsOf = (count: number) => Array.from({ length: count }, (_, at) => `t${at}`);

/** Starts a pool on virtual time. `codeOfHost` is called for each host, which may keep state. */
function startPool(
  codeOfHost: () => SimulatedSkill,
  limits = { slotsPerThread: SLOTS },
  mibAfter = (_calls) => 64,
) {
  const cluster = testCluster({ nodes: 1, seed: 1 });
  const { system } = cluster.node('n-1');
  const hosts = { started: 0 };
  const main = (process) => {
    hosts.started++;
    simulatedHost(new Map([[skill.source, codeOfHost()]]))(process);
  };
  const owner = new SimulatedLife();
  const processes = simulatedProcesses({
    time: cluster.time,
    random: seededRandom(1),
    owner,
    main,
  });
  const start = (spec) => {
    let calls = 0;
    return { ...processes.start(spec), memoryBytes: () => mibAfter(++calls) * MIB };
  };
  processesOf(system, { start });
  const kv = system.spawn(kvActor, memoryKeyValue(system.clock));
  const args = {
    kv,
    warmHosts: 0,
    capacity: () => ({
      overflowBytes: 0,
      cores: 2,
      slotsPerThread: Infinity,
      memoryBytes: Infinity,
      hosts: Infinity,
      ...limits,
    }),
    policy: 'grants',
    weightOf: (tenant) => (tenant === 'gold' ? 3 : 1),
  };
  const pool = system.spawn(skillPoolActor, args);
  const send = (tenant: string, more = {}, timeoutMs = 600_000) => {
    const invocation = {
      skill,
      tenant,
      ...contract,
      input: null,
      seed: '',
      startWallMs: 0,
      attempt: 1,
      ...more,
    };
    return system.ask(pool, 'invoke', invocation, { timeoutMs });
  };
  const call = async (tenant: string, more = {}) => {
    expect((await send(tenant, more)).value.result).toMatchObject({ ok: true });
  };
  const status = async () => (await system.ask(pool, 'counts')).value.hosts;
  const finish = (work) => settled(cluster, Promise.all(work), { withinMs: 300_000 });
  return {
    cluster,
    system,
    hosts,
    send,
    call,
    status,
    finish,
    lanes: new WorkflowLanes(system, pool, { hosts: SLOTS }),
  };
}

const shortCalls =
  (): SimulatedSkill =>
  (_input, { work }) =>
    work(2).then(() => null);

/** Keeps the number of inputs of each instance, and reports a missing one as a real host does. */
const workflowHost = (replayMs: number) => (): SimulatedSkill => {
  const inputsOf = new Map();
  return async ({ activations }, { work }) => {
    await work(activations[0].isReplay ? replayMs : 2);
    return activations.map(({ instance, from, inputs }) => {
      if (from > 0 && inputsOf.get(instance) !== from) return null;
      inputsOf.set(instance, from + inputs.length);
      return { commands: [], logs: [], status: '' };
    });
  };
};

/** Delivers four inputs with a pause after each, and returns how often the instance was lost. */
async function runWorkflow({ lanes, system }, tenant: string, pauseMs: number) {
  const session = lanes.open({ skill, tenant, contract });
  let losses = 0;
  for (let handled = 0, from = 0; handled < 4;) {
    const isReplay = from < handled;
    const inputs = Array.from({ length: isReplay ? handled : 1 }, () => [0, '{}']);
    const report = await session.activate({ from, inputs, isReplay });
    expect(report.ok).toBe(true);
    from = report.value ? from + inputs.length : 0;
    if (!report.value) losses++;
    if (from <= handled) continue;
    handled = from;
    await sleep(system.timers, pauseMs);
  }
  session.close();
  return losses;
}

it.each([12, 50])('short workflows of %i tenants need one host for each tenant', async (count) => {
  const pool = startPool(workflowHost(2));
  const runs = tenantsOf(count).flatMap((tenant) =>
    [1, 2, 3].map(() => runWorkflow(pool, tenant, 20)),
  );
  expect(new Set(await pool.finish(runs))).toEqual(new Set([0]));
  expect(pool.hosts.started).toBe(count + PROBE);
});

it.each([
  ['short', 2],
  ['longer than the minimum residency', 3_000],
])(
  'a workflow gets past a replay that is %s before its host is evicted',
  async (_name, replayMs) => {
    const pool = startPool(workflowHost(replayMs));
    const losses = await pool.finish(
      tenantsOf(12).map((tenant) => runWorkflow(pool, tenant, 1_000)),
    );
    // At worst, each input but the first finds a new host.
    expect(Math.max(...losses)).toBeGreaterThan(0);
    expect(Math.max(...losses)).toBeLessThanOrEqual(3);
  },
);

it.each([
  ['one caller', 1],
  ['a backlog', 4],
])('tenants with %s each take turns, with one host start for each turn', async (_name, callers) => {
  const { system, hosts, call, finish } = startPool(
    () =>
      (_input, { work }) =>
        work(50).then(() => null),
  );
  const { clock } = system;
  const [forMs, sliceMs, tenants] = [20_000, 2_000, tenantsOf(12)];
  const endMs = clock.monotonicMs() + forMs;
  const served = new Map();
  let longestMs = 0;
  const keepCalling = async (tenant: string) => {
    while (clock.monotonicMs() < endMs) {
      const sinceMs = clock.monotonicMs();
      await call(tenant);
      longestMs = Math.max(longestMs, clock.monotonicMs() - sinceMs);
      served.set(tenant, (served.get(tenant) ?? 0) + 1);
    }
  };
  await finish(
    tenants.flatMap((tenant) => Array.from({ length: callers }, () => keepCalling(tenant))),
  );
  // The overflow slot counts too, and each tenant needs a host for its last call.
  expect(hosts.started).toBeLessThanOrEqual(((SLOTS + 1) * forMs) / sliceMs + tenants.length);
  expect(longestMs).toBeLessThan((tenants.length / SLOTS) * sliceMs);
  expect(Math.min(...served.values())).toBeGreaterThan(Math.max(...served.values()) / 2);
});

it('a slot that is no longer used is evicted before its minimum residency', async () => {
  const { system, call, finish } = startPool(shortCalls);
  const sinceMs = system.clock.monotonicMs();
  await finish(tenantsOf(3 * SLOTS).map(call));
  expect(system.clock.monotonicMs() - sinceMs).toBeLessThan(2_000);
});

it('refuses a call that names no tenant', async () => {
  const { send, finish } = startPool(shortCalls);
  for (const { value } of await finish([send(undefined), send('')]))
    expect(value.result.error).toMatchObject({
      code: 'ARGUMENT_INVALID',
      details: { argument: 'tenant' },
    });
});

it('a tenant without a slot evicts only one', async () => {
  const { hosts, call, finish } = startPool(shortCalls);
  const [first, ...others] = tenantsOf(SLOTS);
  for (const tenant of [first, ...others, 'new', ...others]) await finish([call(tenant)]);
  expect(hosts.started).toBe(SLOTS + 1);
});

/** A simulated host counts as 64 MiB while it is idle, and as 128 MiB while it has a call. */
const budgetOf = (mib: number) => ({ memoryBytes: mib * MIB });

/** Each call computes for as many milliseconds as its input says. */
function computingPool(limits = {}) {
  const computing = { now: 0, most: 0 };
  const code = async (input, { work }) => {
    computing.most = Math.max(computing.most, ++computing.now);
    await work(input ?? 2);
    computing.now--;
    return null;
  };
  return { ...startPool(() => code, limits), computing };
}

it('100 tenants with slow tools start one host each, which leaves only after ten idle minutes', async () => {
  const pool = startPool(workflowHost(2), {});
  const losses = await pool.finish(tenantsOf(100).map((each) => runWorkflow(pool, each, 3_000)));
  expect(new Set(losses)).toEqual(new Set([0]));
  expect(pool.hosts.started).toBe(100 + PROBE);
  await pool.cluster.advance(9 * 60_000);
  expect(await pool.status()).toMatchObject({ resident: 100, starts: 100, evictions: 0 });
  await pool.cluster.advance(2 * 60_000);
  expect(await pool.status()).toMatchObject({ resident: 0, evictions: 0, memoryBytes: 0 });
});

it('resident hosts do not all compute at once', async () => {
  const { call, finish, computing } = computingPool();
  await finish(tenantsOf(30).map((each) => call(each)));
  await finish(tenantsOf(30).map((each) => call(each, { input: 20 })));
  expect(computing.most).toBe(8);
});

it('what running calls may allocate stays within the memory budget', async () => {
  const { call, finish, computing, status } = computingPool(budgetOf(512));
  const reserved = await finish(
    tenantsOf(20).map(async (each) => {
      for (let count = 0; count < 3; count++) await call(each, { input: 50 });
      return (await status()).reservedBytes;
    }),
  );
  expect(Math.max(...reserved)).toBeLessThanOrEqual(512 * MIB);
  expect(computing.most).toBeLessThanOrEqual(4);
  expect((await status()).evictions).toBeGreaterThan(10);
});

it('a call whose limit exceeds the budget runs, although others keep arriving', async () => {
  const { call, finish, cluster } = computingPool(budgetOf(512));
  let isOver = false;
  const others = tenantsOf(3).map(async (each) => {
    while (!isOver) await call(each, { input: 20 });
  });
  await cluster.advance(1_000);
  const resources = { ...contract.resources, memoryMiB: 1_024 };
  const manifest = { ...skill.manifest, resources };
  const large = call('large', { resources, skill: { ...skill, manifest } });
  await settled(cluster, large, { withinMs: 10_000 });
  isOver = true;
  await finish(others);
});

it('the limit on processes bounds the hosts', async () => {
  const { call, finish, status } = computingPool({ hosts: 3 });
  await finish(tenantsOf(10).map((each) => call(each)));
  expect(await status()).toMatchObject({ resident: 3, evictions: 7 });
});

it('tenants that call once do not displace one that calls often', async () => {
  const { call, finish, hosts, cluster } = computingPool(budgetOf(512));
  for (let count = 0; count < 20; count++) await finish([call('regular')]);
  for (const tenant of tenantsOf(20)) {
    await finish([call(tenant)]);
    await cluster.advance(1_000);
  }
  await finish([call('regular')]);
  expect(hosts.started).toBe(21);
});

it('calls that only wait give up their hosts, and continue in new ones', async () => {
  const waiting = (_input, { call }) => call(WAIT, 20_000);
  const { call, finish, system } = startPool(() => waiting, budgetOf(512));
  const sinceMs = system.clock.monotonicMs();
  const resources = { ...contract.resources, wallMs: 21_000 };
  await finish(tenantsOf(20).map((each) => call(each, { resources })));
  // Four hosts at a time would need 100 s.
  expect(system.clock.monotonicMs() - sinceMs).toBeLessThan(30_000);
});

it('tenants get equal CPU time, whatever the length of their calls', async () => {
  const { call, finish, system } = computingPool({ cores: 1 });
  await finish(tenantsOf(8).map((each) => call(each, { lane: 'one' })));
  const endMs = system.clock.monotonicMs() + 4_000;
  const usedMs = await finish(
    tenantsOf(8).map(async (tenant, at) => {
      const input = at % 2 === 0 ? 10 : 80;
      let sum = 0;
      const caller = async () => {
        for (; system.clock.monotonicMs() < endMs; sum += input)
          await call(tenant, { input, lane: 'one' });
      };
      await Promise.all([caller(), caller()]);
      return sum;
    }),
  );
  expect(Math.min(...usedMs)).toBeGreaterThan(0.7 * Math.max(...usedMs));
});

it('tenants get CPU time in proportion to their weights', async () => {
  const { call, finish, system } = computingPool({ cores: 1 });
  const tenants = ['gold', ...tenantsOf(15)];
  await finish(tenants.map((each) => call(each, { lane: 'one' })));
  const endMs = system.clock.monotonicMs() + 4_000;
  const [gold, other] = await finish(
    tenants.map(async (tenant) => {
      let calls = 0;
      const caller = async () => {
        for (; system.clock.monotonicMs() < endMs; calls++)
          await call(tenant, { input: 10, lane: 'one' });
      };
      await Promise.all([caller(), caller()]);
      return calls;
    }),
  );
  expect(gold / other).toBeCloseTo(3, 0);
});

it.each([
  { tenants: ['gold', 't0'], ratio: 3 },
  { tenants: ['t1', 't0'], ratio: 1 },
])('$tenants share the cores $ratio to 1, although permits are free', async (each) => {
  const { call, finish, system } = computingPool({ cores: 1, slotsPerThread: 2 });
  await finish(each.tenants.map((tenant) => call(tenant, { lane: 'one' })));
  const endMs = system.clock.monotonicMs() + 4_000;
  const [first, second] = await finish(
    each.tenants.map(async (tenant) => {
      let calls = 0;
      const caller = async () => {
        for (; system.clock.monotonicMs() < endMs; calls++)
          await call(tenant, { input: 10, lane: 'one' });
      };
      await Promise.all([caller(), caller(), caller()]);
      return calls;
    }),
  );
  expect(first).toBeGreaterThan(350);
  expect(first / second).toBeCloseTo(each.ratio, 0);
});

it('a new tenant does not wait for the host starts of one with many workloads', async () => {
  const { call, finish, hosts, cluster } = computingPool();
  const flood = tenantsOf(40).map((lane) => call('many', { lane }));
  await cluster.advance(1);
  await finish([call('new')]);
  expect(hosts.started).toBeLessThan(10);
  await finish(flood);
});

it('a quiet tenant does not queue behind tenants that spin', async () => {
  const { call, finish, cluster } = computingPool();
  await finish([call('quiet')]);
  const spinning = tenantsOf(10).flatMap((each) =>
    [1, 2, 3].map(() => call(each, { input: 20_000 })),
  );
  await cluster.advance(5_000);
  await settled(cluster, call('quiet'), { withinMs: 20 });
  await finish(spinning);
});

it('a call leaves the queue when its caller has timed out', async () => {
  const { send, finish, status, cluster, hosts } = computingPool({ slotsPerThread: 1 });
  const answers = await finish(tenantsOf(100).map((each) => send(each, {}, 500)));
  expect(answers.at(-1).error.code).toBe('ASK_TIMEOUT');
  await cluster.advance(200);
  expect(await status()).toMatchObject({ queuedCalls: 0 });
  await cluster.advance(60_000);
  expect(hosts.started).toBeLessThan(5);
});

it('the activation of a run that has ended leaves the queue', async () => {
  const { lanes, finish, hosts } = startPool(workflowHost(2), { slotsPerThread: 1 });
  const sessions = tenantsOf(20).map((tenant) => lanes.open({ skill, tenant, contract }));
  const reports = sessions.map((each) => each.activate({ from: 0, inputs: [[0, '{}']] }));
  for (const session of sessions.slice(1)) session.close();
  expect((await finish(reports)).filter(({ ok }) => ok)).toHaveLength(1);
  expect(hosts.started).toBe(1 + PROBE);
});

it('two tenants that fill the queue do not lock out a third', async () => {
  const { send, call, finish, cluster, status } = computingPool();
  for (const tenant of tenantsOf(2))
    for (let count = 0; count < LIMITS.waitingCalls / 2; count++) void send(tenant, { input: 50 });
  await cluster.advance(0);
  expect(await status()).toMatchObject({ queuedCalls: LIMITS.waitingCalls });
  await finish([call('quiet')]);
});

it.each([256, 330, 460])(
  'with %i MiB, each new host advances its workflow before another displaces it',
  async (mib) => {
    // A host is small until it has replayed its instance.
    const pool = startPool(workflowHost(50), budgetOf(mib), (calls) => (calls > 1 ? 100 : 16));
    const losses = await pool.finish(tenantsOf(16).map((each) => runWorkflow(pool, each, 300)));
    expect(Math.max(...losses)).toBeLessThanOrEqual(3);
  },
);

/** Runs random workflows and calls that compute, wait or exceed their limit, within random limits. */
async function runMixture(seed: number) {
  const random = seededRandom(seed);
  const oneOf = (...values) => values[Math.floor(random.next() * values.length)];
  const limits = {
    ...budgetOf(oneOf(256, 400, 1_024, 4_096)),
    overflowBytes: oneOf(0, 256 * MIB),
    slotsPerThread: oneOf(1, 3, Infinity),
    cores: oneOf(1, 2, 8),
  };
  const codeOfHost = () => {
    const workflow = workflowHost(oneOf(2, 150, 2_500))();
    return async (input, ctx) => {
      if (input.activations) return workflow(input, ctx);
      if (input.waitMs) await ctx.call(WAIT, input.waitMs);
      return ctx.work(input.cpuMs).then(() => null);
    };
  };
  const pool = startPool(codeOfHost, limits, () => oneOf(16, 40, 120));
  const resources = { ...contract.resources, cpuMs: 2_000 };
  const jobs = Array.from({ length: 30 }, async () => {
    const tenant = oneOf(...tenantsOf(oneOf(2, 12)));
    await sleep(pool.system.timers, oneOf(0, 300, 5_000));
    if (oneOf(true, false, false))
      return expect(await runWorkflow(pool, tenant, oneOf(1, 300, 3_000))).toBeLessThan(8);
    const input = { cpuMs: oneOf(1, 1, 50, 800, 9_000), waitMs: oneOf(0, 0, 20, 5_000) };
    const { result } = (await pool.send(tenant, { input, resources })).value;
    expect(result.error?.code).toBe(input.cpuMs > 2_000 ? 'SKILL_CPU_EXCEEDED' : undefined);
    const { reservedBytes } = await pool.status();
    expect(reservedBytes).toBeLessThanOrEqual(limits.memoryBytes + limits.overflowBytes);
  });
  await pool.finish(jobs);
  await pool.cluster.advance(11 * 60_000);
  expect(await pool.status()).toMatchObject({ resident: 0, queuedCalls: 0 });
}

for (let seed = 1; seed <= 60; seed++)
  it(`mixed work finishes within the budget, with seed ${seed}`, seed > 3 ? FULL : {}, () =>
    runMixture(seed),
  );

it('a new run gets past a run of its workflow that keeps computing', async () => {
  const pool = startPool(workflowHost(30_000));
  const slow = pool.lanes.open({ skill, tenant: 't0', contract });
  void slow.activate({ from: 0, inputs: [[0, '{}']], isReplay: true });
  await pool.cluster.advance(1_000);
  expect(await settled(pool.cluster, runWorkflow(pool, 't0', 1), { withinMs: 1_000 })).toBe(0);
});

it('a burst waits for the memory of brief calls, and evicts no host that fits', async () => {
  // The budget fits the idle hosts, two calls and two starts.
  const { call, finish, status } = computingPool(budgetOf(20 * 64 + 4 * 64));
  for (let round = 0; round < 3; round++)
    await finish(tenantsOf(20).map((each) => call(each, { input: 200 })));
  expect(await status()).toMatchObject({ starts: 20, evictions: 0 });
});

describe('while scheduled work of 200 tenants waits for hosts', () => {
  const activation = { from: 0, inputs: [[0, '{}']] };

  it('a call of a client gets one of the next hosts, and the scheduled calls keep half of the starts', async () => {
    const { call, finish } = startPool(shortCalls, {});
    const done = [];
    const send = (tenant, isBackground) =>
      call(tenant, { isBackground }).then(() => done.push(isBackground));
    await finish([
      ...tenantsOf(200).map((tenant) => send(tenant, true)),
      ...tenantsOf(20).map((tenant) => send(`client-${tenant}`, false)),
    ]);
    expect(done.indexOf(false)).toBeLessThan(5);
    expect(done.lastIndexOf(false)).toBeLessThan(50);
    expect(done.lastIndexOf(false)).toBeGreaterThan(30);
  });

  it('a run of a client does not wait behind a scheduled run in its own lane', async () => {
    const { lanes, finish, cluster } = startPool(workflowHost(2), {});
    const done = [];
    const run = (tenant, isBackground) =>
      lanes
        .open({ skill, tenant, contract }, undefined, isBackground)
        .activate(activation)
        .then(() => done.push(isBackground));
    const scheduled = tenantsOf(200).map((tenant) => run(tenant, true));
    await cluster.advance(0);
    await finish([...scheduled, run('t199', false)]);
    expect(done.indexOf(false)).toBeLessThan(10);
  });
});

describe('the actors of one deployment', () => {
  const KINDS = ['a', 'b', 'c'];
  const deployment = {
    name: 'shop',
    version: '1',
    workflows: [],
    grants: { actor: { kinds: KINDS } },
  };
  const turnOf = (name, input = {}, version = '1') => ({
    skill: {
      ...skill,
      manifest: { ...skill.manifest, name },
      deployment: { ...deployment, version },
    },
    entry: { kind: 'actor' },
    resources: { ...DEFAULT_RESOURCES, cpuMs: 5_000 },
    input,
  });
  const turns =
    (): SimulatedSkill =>
    async ({ cpuMs = 2, waitMs }, { work, call }) => {
      await work(cpuMs);
      return waitMs ? call(WAIT, waitMs) : null;
    };
  const open = (mibAfter?) => startPool(turns, {}, mibAfter);

  it('share one host under light load, but not with another version or tenant', async () => {
    const { call, status, finish, system } = open();
    const rounds = async () => {
      for (let round = 0; round < 20; round++) {
        await Promise.all([...KINDS, ...KINDS].map((kind) => call('t', turnOf(kind))));
        await sleep(system.timers, 500);
      }
      const { starts } = await status();
      await call('u', turnOf('a'));
      await call('t', turnOf('d', {}, '2'));
      return [starts, (await status()).starts];
    };
    expect(await finish([rounds()])).toEqual([[1, 3]]);
  });

  it('move to the host of the next version, also if their code is unchanged', async () => {
    const { call, status, finish } = open();
    const startsAfter = async (kinds, version) => {
      for (const kind of kinds) await call('t', turnOf(kind, {}, version));
      return (await status()).starts;
    };
    const scenario = async () => [
      await startsAfter(KINDS, '1'),
      await startsAfter(KINDS, '2'),
      await startsAfter(['d'], '2'),
    ];
    expect(await finish([scenario()])).toEqual([[1, 2, 2]]);
  });

  it('do not share a host if two executions of a turn could exceed its time limit', async () => {
    const { call, status, finish } = open();
    const scenario = async () => {
      await call('t', turnOf('a'));
      await call('t', { ...turnOf('b'), resources: { ...DEFAULT_RESOURCES, cpuMs: 15_000 } });
      return (await status()).starts;
    };
    expect(await finish([scenario()])).toEqual([2]);
  });

  it.each([{ cpuMs: 4_000 }, { waitMs: 4_000 }])(
    'leave their host to a turn with %j, and share the next',
    async (slow) => {
      const { call, status, finish, system } = open();
      const scenario = async () => {
        for (const kind of KINDS) await call('t', turnOf(kind));
        const long = call('t', turnOf('a', slow));
        const sinceMs = system.clock.monotonicMs();
        await Promise.all(['b', 'c'].map((kind) => call('t', turnOf(kind))));
        expect(system.clock.monotonicMs() - sinceMs).toBeLessThan(500);
        await long;
        for (const kind of KINDS) await call('t', turnOf(kind));
        return (await status()).starts;
      };
      expect(await finish([scenario()])).toEqual([2]);
    },
  );

  it('stay together on a slow machine that has no memory for another host', async () => {
    const { call, status, finish } = startPool(turns, budgetOf(200));
    const scenario = async () => {
      for (let round = 0; round < 5; round++)
        await Promise.all(KINDS.map((kind) => call('t', turnOf(kind, { cpuMs: 800 }))));
      return status();
    };
    expect(await finish([scenario()])).toMatchObject([{ starts: 1, evictions: 0 }]);
  });

  it('stay together if only their first calls are slow', async () => {
    const { call, status, finish } = open();
    const scenario = async () => {
      await Promise.all(KINDS.map((kind) => call('t', turnOf(kind, { cpuMs: 800 }))));
      return (await status()).starts;
    };
    expect(await finish([scenario()])).toEqual([1]);
  });

  it('get a host each when they keep one busy', async () => {
    const { call, status, finish } = open();
    const load = async (kind) => {
      for (let turn = 0; turn < 300; turn++) await call('t', turnOf(kind, { cpuMs: 10 }));
      return (await status()).resident;
    };
    expect(await finish([load('a'), load('b')])).toEqual([2, 2]);
  });

  it('count with what their host uses once it is idle', async () => {
    const { call, status, finish, system } = open((readings) => (readings === 1 ? 30 : 15));
    const scenario = async () => {
      await call('t', turnOf('a'));
      const busy = await status();
      await sleep(system.timers, 20_000);
      return [busy.memoryBytes / MIB, (await status()).memoryBytes / MIB];
    };
    expect(await finish([scenario()])).toEqual([[30, 15]]);
  });
});
