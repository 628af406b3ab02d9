/** The simulated ports of one incarnation of a node. Unlike the simulator's, they execute workflow code. */
import { httpClientOf, processesOf, type WorkflowSandbox } from '../../../actors/index.ts';
import {
  openSimulatedJournal,
  portsOf,
  prefixedState,
  type SimulatedBus,
  type SimulatedDisk,
  type SimulatedLife,
  type SimulatedSkill,
  type SimulatedState,
  type SimulatedThreads,
  type SimulatedTime,
  simulatedHost,
  simulatedIdentity,
  simulatedProcesses,
  simulatedThreads,
} from '../../../chaos/environment/index.ts';
import { joinedBy, NO_STREAMS } from '../../../chaos/simulator/node-process.ts';
import { GOSSIP_MAIN_URL, runGossipThread } from '../../../cluster/index.ts';
import {
  type KeyValue,
  type Log,
  type NodeId,
  type Ports,
  type Random,
  type SkillPackage,
  sleep,
  success,
  valueIn,
} from '../../../contracts/index.ts';
import { withHandledRejections } from '../../../entry/test-kit/workflows/vm-sandbox.ts';
import type { ThreadStart } from '../../../host/index.ts';
import { type ActorSystem, joinBus } from '../../../kernel/index.ts';
import { type Cluster, cannotInvite, type NodePorts } from '../../../runtime/index.ts';
import { memoryPackageStore, SkillRegistry } from '../../../skills/index.ts';
import type { Objects } from '../../../store/index.ts';
import { runWorkerThread } from '../../../supervisor/index.ts';
import { NO_TRACING } from '../../../telemetry/index.ts';
import { OWN_OPERATOR } from '../../../transport/index.ts';

/** What the members of a cluster share. */
export interface Network {
  readonly bus: SimulatedBus;
  readonly state: SimulatedState;
  readonly objects: Objects;
}

export interface Machine {
  readonly id: NodeId;
  readonly incarnation: number;
  readonly life: SimulatedLife;
  readonly time: SimulatedTime;
  readonly random: Random;
  readonly disk: SimulatedDisk;
  /** Like the disk, it outlives the incarnation. */
  readonly keyValue: KeyValue;
  readonly network: Network | undefined;
  readonly packages: readonly SkillPackage[];
  readonly sandbox: WorkflowSandbox;
  /** The code that the sandbox hosts can execute, by its source text. */
  readonly hosted?: ReadonlyMap<string, SimulatedSkill>;
  readonly log: Log;
}

export const CLUSTER = 'sim';
const KEY_SEED = Buffer.alloc(32, 1);
const LOAD_MS_MAX = 60;
const unused = (): never => {
  throw new Error('the lifecycle model makes no HTTP request');
};
const NO_HTTP = { resolve: unused, send: unused };

export function nodePortsOf(machine: Machine): NodePorts {
  const { id, life, time, random, disk } = machine;
  const ports = portsOf(life, time, random.fork('main'));
  const { clock, timers } = ports;
  return {
    ...ports,
    openKey: () =>
      success({ key: simulatedIdentity(id).key, seed: KEY_SEED, life: machine.incarnation }),
    openStores: async () => {
      const { journal } = valueIn(await openSimulatedJournal({ disk, clock, timers }));
      return success({
        journal,
        keyValue: { ...machine.keyValue, close: async () => undefined },
        journalProblem: () => undefined,
        recovered: [],
      });
    },
    openRegistry: async (_options, trust) => {
      const registry = valueIn(await SkillRegistry.open(memoryPackageStore(), trust));
      for (const skill of machine.packages) valueIn(registry.hold(skill));
      return success(registry);
    },
    openCluster: async () => success(clusterOf(machine)),
    threads: ({ main }) => threadsOf(machine, main === GOSSIP_MAIN_URL ? 'gossip' : 't1'),
    http: NO_HTTP,
    createLog: () => machine.log,
    startTracing: () => NO_TRACING,
    equip: (system) => equip(machine, system, life),
    workflowSandbox: withLatency(machine.sandbox, portsOf(life, time, random.fork('sandbox'))),
    partitions: 4,
  };
}

/** Loading code takes a varying time, so runs overtake each other as they do in real sandboxes. */
function withLatency(sandbox: WorkflowSandbox, { timers, random }: Ports): WorkflowSandbox {
  return {
    open: (program) => {
      const session = sandbox.open(program);
      let isClosed = false;
      return {
        activate: async (activation) => {
          const report = isClosed
            ? success(null)
            : withHandledRejections(() => session.activate(activation));
          await sleep(timers, random.next() * (activation.from === 0 ? LOAD_MS_MAX : 1));
          return report;
        },
        close: () => {
          if (!isClosed) session.close();
          isClosed = true;
        },
      };
    },
  };
}

function threadsOf(machine: Machine, name: 'gossip' | 't1'): SimulatedThreads {
  const { id, time, network, log } = machine;
  const main = (start: ThreadStart): Promise<void> => {
    const life = threads.life(name);
    if (name === 'gossip')
      return runGossipThread(start, {
        log,
        bus: network.bus.join(id, life),
        identity: simulatedIdentity(id),
      });
    return runWorkerThread(start, {
      log,
      tracing: NO_TRACING,
      join: async (system) => {
        equip(machine, system, life);
        return network && join(machine, system, life);
      },
    });
  };
  const threads = simulatedThreads({
    time,
    life: machine.life,
    random: machine.random.fork(name),
    main,
    hopMsMax: 0.1,
    streams: NO_STREAMS,
  });
  return threads;
}

function equip({ time, random, hosted }: Machine, system: ActorSystem, owner: SimulatedLife): void {
  const main = simulatedHost(hosted ?? new Map());
  processesOf(system, simulatedProcesses({ time, random: random.fork('hosts'), owner, main }));
  httpClientOf(system, NO_HTTP);
}

function join({ id, network }: Machine, system: ActorSystem, life: SimulatedLife) {
  const bus = network.bus.join(id, life);
  return joinedBy(joinBus(system, { cluster: CLUSTER, bus, identity: simulatedIdentity(id) }));
}

function clusterOf(machine: Machine): Cluster {
  const { id, life, incarnation } = machine;
  const { state, objects } = machine.network;
  const bucket = (name: string) => prefixedState(state.join(id, life), `${name}.`);
  return {
    options: {
      name: CLUSTER,
      natsUrl: 'nats://simulated',
      memberKeysFile: '',
      keySeed: KEY_SEED,
      life: incarnation,
    },
    book: simulatedIdentity(id).book,
    operatorOf: () => OWN_OPERATOR,
    join: async (system) => success(join(machine, system, life)),
    openState: async (name) => success(bucket(name)),
    openLogs: async () => success(state.joinLogs(id, life)),
    openPackages: async () => success({ state: bucket('skills'), objects }),
    refused: () => ({}),
    invite: () => cannotInvite('a simulated node'),
    close: async () => undefined,
  };
}
