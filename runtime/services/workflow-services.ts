/** Connects workflow code to the node's sandbox, tools and actors. */
import {
  type ApplicationFaults,
  LocalCalls,
  readTools,
  reservedBytesFor,
  type TenantAffinity,
  ToolRegistry,
  WorkflowLanes,
} from '../../actors/index.ts';
import { failure, LIMITS, valueIn } from '../../contracts/index.ts';
import {
  ConnectedTools,
  DeployedTools,
  type NodeRuns,
  type PartitionedRuns,
  type RunTable,
  type WorkflowParts,
} from '../../runs/index.ts';
import type { NodeCallLimits } from './call-limits.ts';
import type { NodeActors } from './durable-actors.ts';
import type { NodeBase, NodeServices } from './node-services.ts';

interface WorkflowServices extends NodeServices {
  readonly affinity: TenantAffinity | undefined;
}

/** `actors` returns undefined until the node is ready. */
export function openWorkflows(
  { options, ports, opened, main: { system, names } }: NodeBase,
  { pool, rules, halts, hostCapacity, affinity }: WorkflowServices,
  actors: () => NodeActors | undefined,
  stopping: AbortSignal,
  faults: ApplicationFaults,
): Omit<WorkflowParts, 'deliveries' | 'events' | 'limiter'> {
  const calls = new LocalCalls({
    system,
    policy: rules.poolArgs.policy,
    policyGeneration: rules.poolArgs.policyGeneration,
    halted: halts.judge,
    faults,
    askActor: async (message, trace, version, run) =>
      actors()?.askAs({ trace, isStep: true, caller: { kind: 'code', version }, run }, message) ??
      failure('OVERLOADED', { reason: 'the node is starting' }),
  });
  const tools = new ToolRegistry(valueIn(readTools(options.tools)));
  const { cores, memoryBytes, slotsPerThread } = hostCapacity();
  const busyHosts = Math.min(
    names.length * slotsPerThread,
    memoryBytes / reservedBytesFor(LIMITS.workflowMemoryMiB),
  );
  const sharesHosts = options.sandbox?.level !== 'strict';
  const lanes = {
    cores,
    hosts: busyHosts,
    sharesHosts,
    jitless: options.sandbox?.jitless,
    affinity,
  };
  return {
    sandbox: ports.workflowSandbox ?? new WorkflowLanes(system, pool, lanes),
    tools,
    toolConcurrency: options.toolConcurrency,
    values: opened.values,
    // A temporary node serves one command, which must not wait for a deploy.
    deployedTools:
      options.resumesRuns === false
        ? undefined
        : new DeployedTools(opened.values, system.timers, stopping),
    calls,
  };
}

interface EngineParts {
  readonly runs: NodeRuns;
  readonly index: Pick<RunTable, 'find' | 'pausedForTool'>;
  readonly partitioned: PartitionedRuns | undefined;
  readonly stopping: AbortController;
  readonly limits: Pick<NodeCallLimits, 'limiter'>;
  readonly faults: { readonly application: ApplicationFaults };
}

/** `engine.runs` is read only once a replica has connected. */
export function openConnectedTools(
  { opened, main: { system } }: NodeBase,
  engine: EngineParts,
): ConnectedTools {
  const { index, partitioned } = engine;
  return new ConnectedTools({
    system,
    values: opened.values,
    limiter: engine.limits.limiter,
    stopping: engine.stopping.signal,
    faults: engine.faults.application,
    others: () => partitioned?.others() ?? [],
    callOther: partitioned?.callNode ?? (async (peer) => failure('PEER_AWAY', { peer })),
    isCutOff: () => partitioned?.isIsolated === true || partitioned?.outage() !== undefined,
    onConnected: async () => {
      const paused = await index.pausedForTool();
      if (paused.ok) engine.runs.resume(paused.value);
    },
    wake: async (runId) => {
      engine.runs.resume([runId]);
      const found = await index.find(runId);
      return found.ok && (found.value?.state === 'waiting' || found.value?.state === 'running');
    },
  });
}
