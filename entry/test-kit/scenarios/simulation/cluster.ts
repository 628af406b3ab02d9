/** Boots the simulated nodes on which a scenario runs. They execute workflow code. */
import type { WorkflowSandbox } from '../../../../actors/index.ts';
import { portsOf } from '../../../../chaos/environment/index.ts';
import { CLUSTER, type Machine, NodeProcess, type NodeProgram } from '../../../../chaos/index.ts';
import {
  type Activation,
  type Log,
  type Ports,
  type Result,
  sleep,
} from '../../../../contracts/index.ts';
import type { NodeOptions, NodePorts, SkeinNode } from '../../../../runtime/index.ts';

/** What one incarnation of a node executes. */
export interface Program extends Omit<NodeProgram, 'start' | 'log'> {
  /** Starts the node. It may add to the options, and replace ports. */
  readonly start: (options: NodeOptions, ports: NodePorts) => Promise<Result<SkeinNode>>;
  readonly sandbox: WorkflowSandbox;
  /** The longest time that loading a workflow's code takes. */
  readonly loadMsMax?: number;
  readonly onActivation?: (activation: Omit<Activation, 'instance'>) => void;
}

export interface ClusterParts {
  readonly threads: number;
  /** The only node is in no cluster. */
  readonly isStandalone: boolean;
  readonly program: (process: NodeProcess) => Program;
}

/** The state loses no writes, as with three replicas. */
const VIRTUAL = { partitions: 2, terms: { isStateForgetful: false } };
const PARTITIONS = 4;
const LOAD_MS_MAX = 20;

export function boot(machine: Machine, parts: ClusterParts, log: Log): NodeProcess {
  const { threads, isStandalone } = parts;
  const process = new NodeProcess(machine);
  const program = parts.program(process);
  const latency = portsOf(process.life, machine.time, process.randomFor('sandbox'));
  void process.boot({
    ...program,
    start: (ports) =>
      program.start(
        {
          dataDir: 'memory',
          threads,
          warmHosts: 0,
          sandbox: { level: 'process' },
          ...(!isStandalone && { cluster: { name: CLUSTER }, virtual: VIRTUAL }),
        },
        { ...ports, workflowSandbox: withLatency(program, latency), partitions: PARTITIONS },
      ),
    log: () => log,
  });
  return process;
}

/** Loading code takes a varying time, so runs overtake each other as they do in real sandboxes. */
function withLatency(
  { sandbox, onActivation, loadMsMax = LOAD_MS_MAX }: Program,
  { timers, random }: Ports,
): WorkflowSandbox {
  return {
    open: (program) => {
      const session = sandbox.open(program);
      return {
        activate: async (activation) => {
          onActivation?.(activation);
          const report = await session.activate(activation);
          const share = random.fork(`${activation.seed}/${activation.from}`).next();
          await sleep(timers, share * (activation.from === 0 ? loadMsMax : 1));
          return report;
        },
        close: session.close,
      };
    },
  };
}
