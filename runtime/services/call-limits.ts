/** Connects the limits of tools and hosts to the node's runs, replicas and cluster. */
import type { HostPermits } from '../../actors/index.ts';
import type { VirtualActors } from '../../cluster/index.ts';
import {
  DEFAULT_TENANT,
  failure,
  limitsIn,
  type Result,
  type RunId,
  success,
} from '../../contracts/index.ts';
import {
  CallLimiter,
  type ConnectedTools,
  type Dependency,
  DependencyControl,
  NodeHostPermits,
  type NodeRuns,
  type PartitionedRuns,
  PermitCounters,
  type RunTable,
  type WorkflowParts,
} from '../../runs/index.ts';
import type { NodeBase } from './node-services.ts';

/** The parts of a node that the limits use. Most are built later, and are read only once calls are made. */
interface EngineParts {
  readonly runs: NodeRuns;
  readonly index: Pick<RunTable, 'find'>;
  readonly partitioned: PartitionedRuns | undefined;
  readonly stopping: AbortController;
  readonly virtual: { readonly actors: VirtualActors } | undefined;
  readonly connected: ConnectedTools;
  readonly workflows: Pick<WorkflowParts, 'tools'>;
}

export interface NodeCallLimits {
  readonly limiter: CallLimiter;
  readonly control: DependencyControl;
  readonly hosts: HostPermits;
}

/** `isStopped` returns whether the runs of a tenant cannot execute, so that they would waste their permits. */
export function openCallLimits(
  { options, opened, main: { system } }: NodeBase,
  engine: EngineParts,
  isStopped: (tenant: string) => boolean,
): NodeCallLimits {
  const { index, partitioned } = engine;
  const { hosts = {} } = options.effects ?? {};
  const wake = async (runId: RunId): Promise<boolean> => {
    engine.runs.resume([runId]);
    const found = await index.find(runId);
    if (!found.ok || !found.value || partitioned?.placement.isOwned(runId) === false) return false;
    const { state, tenant } = found.value;
    return (state === 'waiting' || state === 'running') && !isStopped(tenant);
  };
  const ofNode = (): readonly Dependency[] => [
    ...engine.workflows.tools.names().map((name) => ({
      owner: DEFAULT_TENANT,
      name,
      limits: limitsIn(engine.workflows.tools.find(name) ?? {}),
    })),
    ...Object.keys(hosts).map((host) => limiter.hostDependency(host)),
  ];
  const known = async (owner: string): Promise<Result<readonly Dependency[]>> => {
    const served = await engine.connected.toolsOf(owner);
    return served.ok && owner === DEFAULT_TENANT ? success([...served.value, ...ofNode()]) : served;
  };
  const limiter: CallLimiter = new CallLimiter({
    system,
    values: opened.values,
    hosts,
    report: new PermitCounters(() => engine.virtual?.actors).report,
    wake,
    announce: (owner) => void control.announce(owner),
    stopping: engine.stopping.signal,
  });
  const control = new DependencyControl({
    limiter,
    known,
    awaitingReplicas: (tenant) => engine.connected.queue.countsOf(tenant),
    others: () => partitioned?.others() ?? [],
    callOther: partitioned?.callNode ?? (async (peer) => failure('PEER_AWAY', { peer })),
  });
  return { limiter, control, hosts: new NodeHostPermits(limiter, system.timers) };
}
