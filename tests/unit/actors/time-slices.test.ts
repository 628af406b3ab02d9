/** Progress when more skills, tenants and lanes are in steady use than the pool has slots. */
import { expect, it } from 'vitest';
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
import { sleep } from '../../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import { provideModule } from '../../../kernel/index.ts';
import { memoryKeyValue } from '../../../store/index.ts';
import { settled, testCluster } from '../../../testing.ts';
import { runRequest } from '../../support/sandbox.ts';

provideModule(SKILL_ACTOR.url, { default: skillActor });

const SLOTS = 4;
const { skill } = runRequest('source');
const contract = { resources: { ...DEFAULT_RESOURCES, cpuMs: 60_000 }, grants: {} };
const tenantsOf = (count: number) => Array.from({ length: count }, (_, at) => `t${at}`);

/** Starts a pool on virtual time. `codeOfHost` is called for each host, which may keep state. */
function startPool(codeOfHost: () => SimulatedSkill) {
  const cluster = testCluster({ nodes: 1, seed: 1 });
  const { system } = cluster.node('n-1');
  const hosts = { started: 0 };
  const main = (process) => {
    hosts.started++;
    simulatedHost(new Map([[skill.source, codeOfHost()]]))(process);
  };
  const owner = new SimulatedLife();
  processesOf(
    system,
    simulatedProcesses({ time: cluster.time, random: seededRandom(1), owner, main }),
  );
  const kv = system.spawn(kvActor, memoryKeyValue(system.clock));
  const args = { kv, warmHosts: 0, slotsPerThread: SLOTS, policy: 'grants' };
  const pool = system.spawn(skillPoolActor, args);
  const call = async (tenant: string) => {
    const invocation = {
      skill,
      tenant,
      ...contract,
      input: null,
      seed: '',
      startWallMs: 0,
      attempt: 1,
    };
    const answer = await system.ask(pool, 'invoke', invocation, { timeoutMs: 600_000 });
    expect(answer.value.result.ok).toBe(true);
  };
  const finish = (work) => settled(cluster, Promise.all(work), { withinMs: 300_000 });
  return { system, hosts, call, finish, lanes: new WorkflowLanes(system, pool, 1, SLOTS) };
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
  for (let handled = 0, from = 0; handled < 4; ) {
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
  expect(pool.hosts.started).toBe(count);
});

it.each([
  ['short', 2],
  ['longer than a time slice', 3_000],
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
])(
  'tenants with %s each take turns, with one host start for each slice',
  async (_name, callers) => {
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
  },
);

it('a slot that is no longer used does not keep its whole time slice', async () => {
  const { system, call, finish } = startPool(shortCalls);
  const sinceMs = system.clock.monotonicMs();
  await finish(tenantsOf(3 * SLOTS).map(call));
  expect(system.clock.monotonicMs() - sinceMs).toBeLessThan(2_000);
});

it('a tenant without a slot evicts only one', async () => {
  const { hosts, call, finish } = startPool(shortCalls);
  const [first, ...others] = tenantsOf(SLOTS);
  for (const tenant of [first, ...others, 'new', ...others]) await finish([call(tenant)]);
  expect(hosts.started).toBe(SLOTS + 1);
});
