/**
 * Nodes that forward their tenants' code to each other on virtual time. Lanes, pools and delegates are
 * real. Sandbox hosts are simulated, and each takes 100 MiB of a budget of 1 GiB.
 */
import { callPool } from '../../actors/durable/pool-call.ts';
import {
  contractOf,
  delegateActor,
  kvActor,
  processesOf,
  SKILL_ACTOR,
  skillActor,
  skillPoolActor,
  TenantAffinity,
  WorkflowLanes,
} from '../../actors/index.ts';
import {
  SimulatedLife,
  seededRandom,
  simulatedHost,
  simulatedProcesses,
} from '../../chaos/environment/index.ts';
import { skeinError, sleep, valueIn } from '../../contracts/index.ts';
import { settled, testCluster } from '../../entry/testing.ts';
import { defineActor, provideModule } from '../../kernel/index.ts';
import { packageOf } from '../../skills/index.ts';
import { memoryKeyValue } from '../../store/index.ts';

provideModule(SKILL_ACTOR.url, { default: skillActor });

const MIB = 2 ** 20;
const TURN_MS = 29_000;
const HALTED = skeinError('HALTED', { order: 'o', scope: 'a tenant', reason: '', by: '', atMs: 0 });

export const packageWith = (source: 'workflow' | 'actor', more = {}) =>
  packageOf(
    { name: source, version: '1.0.0', description: source, input: true, output: true, ...more },
    source,
  );
const [WORKFLOW, ACTOR] = [packageWith('workflow'), packageWith('actor')];
/** These are the grants of a deployment. */
const grants = { log: true, kv: true, random: true, clock: true };
const contract = valueIn(
  contractOf({ ...ACTOR.manifest, resources: { cpuMs: 5_000 } }, { grants, ceilings: [] }),
);

/** The delegate of a release that cannot execute calls for their owners. */
const earlierDelegate = defineActor({
  kind: 'delegate',
  initial: () => null,
  receive: { skills: () => [] },
});

/** The code reports the node that executes it. An input that is a number computes for that many milliseconds. */
function codeOn(node: string, onCall: () => void) {
  const instances = new Map();
  const workflow = async ({ activations, released }, { work }) => {
    onCall();
    for (const instance of released) instances.delete(instance);
    await work(Number(activations[0].inputs.at(-1)[1]) || 1);
    return activations.map(({ instance, from, inputs }) => {
      if (inputs.at(-1)[1] === 'grow') return 'heap';
      const earlier = from === 0 ? [] : instances.get(instance);
      if (earlier?.length !== from) return null;
      instances.set(instance, [...earlier, ...inputs.map(([, input]) => input)]);
      return { commands: instances.get(instance), logs: [], status: node };
    });
  };
  const actor = async (input, { work }) => {
    onCall();
    await work(Number(input) || 1);
    if (input === 'throw') throw new Error(`thrown on ${node}`);
    return { node, input };
  };
  // The package that stands for a deployment has no source.
  return new Map(Object.entries({ workflow, actor, '': workflow }));
}

export function affinityHarness({ earlier = [] }: { readonly earlier?: readonly string[] } = {}) {
  const cluster = testCluster({ nodes: 4, seed: 1 });
  const members = cluster.names.map((node) => ({ node, facts: { state: 'ready' } }));
  const start = (name: string) => {
    const { system } = cluster.node(name);
    const state = { terms: 'the same', takesWork: true, operator: 'one', halted: '', calls: 0 };
    const hostsLife = new SimulatedLife();
    const processes = simulatedProcesses({
      time: cluster.time,
      random: seededRandom(name),
      owner: hostsLife,
      main: (process) => simulatedHost(codeOn(name, () => state.calls++))(process),
    });
    processesOf(system, {
      start: (spec) => ({ ...processes.start(spec), memoryBytes: () => 100 * MIB }),
    });
    const halted = ({ tenant }) => (tenant === state.halted ? HALTED : undefined);
    const pool = system.spawn(skillPoolActor, {
      kv: system.spawn(kvActor, memoryKeyValue(system.clock)),
      warmHosts: 0,
      capacity: () => ({
        cores: 2,
        memoryBytes: 1_024 * MIB,
        overflowBytes: 0,
        slotsPerThread: Infinity,
        hosts: Infinity,
      }),
      policy: 'grants',
      halted,
    });
    const affinity = new TenantAffinity({
      system,
      pool,
      halted,
      members: () => members,
      terms: async () => state.terms,
      takesWork: () => state.takesWork,
      isOwn: (other) => nodes[other].state.operator === state.operator,
    });
    const delegate = earlier.includes(name) ? earlierDelegate : delegateActor;
    system.spawn(delegate, { executor: affinity.executor }, { name: 'delegate' });
    const lanes = new WorkflowLanes(system, pool, { affinity });

    /** Opens a run, which replays its inputs whenever its instance is lost. */
    const open = (tenant: string, skill = WORKFLOW) => {
      const session = lanes.open({ skill, tenant, contract });
      const inputs = [];
      const deliver = async (from: number) => {
        const report = await session.activate({ from, inputs: inputs.slice(from) });
        if (!report.ok) return { error: report.error.code };
        if (!report.value) return deliver(0);
        return { node: report.value.status, inputs: report.value.commands };
      };
      return { close: session.close, send: (input) => deliver(inputs.push([0, input]) - 1) };
    };
    const run = async (tenant: string, input = 'start') => {
      const { send, close } = open(tenant);
      return send(input).finally(close);
    };
    const turn = async (tenant: string, input = 'add', more = {}) => {
      const call = { skill: ACTOR, tenant, task: 't', input, entry: { kind: 'actor' }, ...more };
      const options = { timeoutMs: TURN_MS, onUsage: (usage) => usages.push(usage) };
      const executed = await callPool(call, contract, { system, pool, affinity }, options);
      const { result } = valueIn(executed).execution;
      return result.ok ? result.value : { error: result.error.code, message: result.error.message };
    };
    const usages = [];
    const hosts = async () => (await system.ask(pool, 'counts')).value.hosts;
    return { name, system, hostsLife, state, affinity, usages, open, run, turn, hosts };
  };
  const nodes = Object.fromEntries(cluster.names.map((name) => [name, start(name)]));
  const finish = <T>(work: Promise<T>): Promise<T> => settled(cluster, work, { withinMs: 600_000 });

  /** Runs each tenant once on each owner, and returns the nodes that executed each tenant. */
  const round = (tenants: readonly string[], owners = cluster.names) => {
    const work = async () => {
      const used = [];
      for (const tenant of tenants) {
        const runs = await Promise.all(owners.map((owner) => nodes[owner].run(tenant)));
        used.push([...new Set(runs.map(({ node }) => node))].sort());
        await sleep(cluster.time.timers, 400);
      }
      return used;
    };
    return finish(work());
  };
  return { cluster, nodes, finish, round };
}
