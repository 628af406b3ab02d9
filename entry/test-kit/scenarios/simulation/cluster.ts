/** The simulated nodes on which a scenario runs. They execute the application's real bundles. */
import type { WorkflowSandbox } from '../../../../actors/index.ts';
import { portsOf } from '../../../../chaos/environment/index.ts';
import { CLUSTER, Fleet, type Machine, NodeProcess } from '../../../../chaos/index.ts';
import {
  type Activation,
  type Log,
  type NodeId,
  type Ports,
  type Random,
  type SkillPackage,
  sleep,
} from '../../../../contracts/index.ts';
import { NODE_FEATURES } from '../../../../features/index.ts';
import { startNodeWith } from '../../../../runtime/index.ts';
import { vmSandbox } from '../../workflows/vm-sandbox.ts';
import { fakeServices } from './fake-services.ts';
import type { OwnCode } from './own-code.ts';
import { type VmHostParts, vmHost } from './vm-host.ts';

export interface ClusterParts extends VmHostParts {
  readonly own: OwnCode;
  readonly random: Random;
  readonly nodeIds: readonly NodeId[];
  readonly threads: number;
  /** The only node is in no cluster. */
  readonly isStandalone: boolean;
  readonly builtIns: readonly SkillPackage[];
  readonly log: (node: NodeId) => Log;
  readonly onActivation: (activation: Omit<Activation, 'instance'>) => void;
  readonly onServiceHit: (what: string) => void;
  readonly onReady: (node: NodeProcess) => void;
}

/** The state loses no writes, as with three replicas. */
const VIRTUAL = { partitions: 2, terms: { isStateForgetful: false } };
const PARTITIONS = 4;
const LOAD_MS_MAX = 20;

export function scenarioFleet(parts: ClusterParts): Fleet<NodeProcess> {
  const { own, random, nodeIds, threads, onReady } = parts;
  return new Fleet({
    time: own.time,
    random,
    nodeIds,
    threads,
    hasDirectLinks: false,
    isStateForgetful: false,
    create: (machine) => boot(machine, parts),
    onReady,
  });
}

function boot(machine: Machine, parts: ClusterParts): NodeProcess {
  const { own, code, threads, isStandalone, builtIns, log, onActivation, onServiceHit } = parts;
  const process = new NodeProcess(machine);
  const sandbox = vmSandbox({
    compile: ({ source }) => code.scriptOf({ source, entry: 'workflow' }),
    newContext: () => code.newContext(),
  });
  const latency = portsOf(process.life, own.time, process.randomFor('sandbox'));
  void process.boot({
    start: (ports) =>
      startNodeWith(
        NODE_FEATURES,
        {
          dataDir: 'memory',
          threads,
          warmHosts: 0,
          sandbox: { level: 'process' },
          ...(!isStandalone && { cluster: { name: CLUSTER }, virtual: VIRTUAL }),
        },
        {
          ...ports,
          workflowSandbox: withLatency(sandbox, latency, onActivation),
          partitions: PARTITIONS,
        },
      ),
    packages: builtIns,
    host: () => vmHost(parts),
    http: () => fakeServices(own),
    log: () => log(machine.id),
    onServiceHit,
  });
  return process;
}

/** Loading code takes a varying time, so runs overtake each other as they do in real sandboxes. */
function withLatency(
  sandbox: WorkflowSandbox,
  { timers, random }: Ports,
  onActivation: ClusterParts['onActivation'],
): WorkflowSandbox {
  return {
    open: (program) => {
      const session = sandbox.open(program);
      return {
        activate: async (activation) => {
          onActivation(activation);
          const report = await session.activate(activation);
          const share = random.fork(`${activation.seed}/${activation.from}`).next();
          await sleep(timers, share * (activation.from === 0 ? LOAD_MS_MAX : 1));
          return report;
        },
        close: session.close,
      };
    },
  };
}
