/** Finds the nodes that an experiment can reach from a data directory. */
import type { LiveNode } from '../../chaos/index.ts';
import {
  failure,
  MAIN_THREAD,
  type Result,
  success,
  type ThreadName,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { GroupStatus } from '../../ops/index.ts';
import type { NodeStatus } from '../../runtime/index.ts';
import { ControlClient } from '../control/client.ts';
import { clientWithFallback } from '../control/fallback-client.ts';
import { despiteStalls } from './despite-stalls.ts';
import { FaultRelayClient } from './fault-relay-client.ts';
import { type RemoteNodes, remoteNodes } from './remote-nodes.ts';
import { isBarredHere } from './stop-faults.ts';

const POLL_MS = 500;
/** Without the list, a busy node would pass for a standalone one. */
const MEMBERS_MS = 15_000;

/** The targets of an experiment. */
export interface LiveNodes extends RemoteNodes {
  /** The data directory belongs to a node group. */
  readonly isGroup: boolean;
}

/**
 * Returns the cluster's nodes as fault targets, without its guests. Their state is refreshed until
 * `signal` aborts. Fails with NODE_UNREACHABLE, NODE_UNRESPONSIVE or NODE_AWAY.
 */
export async function liveNodes(dataDir: string, signal?: AbortSignal): Promise<Result<LiveNodes>> {
  const local = await localNodes(dataDir, signal);
  if (!local.ok) return local;
  const { isGroup } = local.value;
  const relay = new FaultRelayClient(dataDir);
  const members = (await relay.members(MEMBERS_MS)) ?? [];
  const remote = await remoteNodes(relay, relay.remoteAmong(members), signal);
  const isEntryPoint = !isGroup && remote.nodes.length > 0;
  const own = local.value.nodes.map((node) => ({
    ...node,
    name: members.find((member) => member.node === node.id)?.name ?? node.name,
    isEntryPoint,
  }));
  // The members' order is the same on every node, so a seed picks the same targets from anywhere.
  const rankOf = ({ id }: LiveNode): number => members.findIndex(({ node }) => node === id);
  const nodes =
    remote.nodes.length > 0
      ? [...own, ...remote.nodes].sort((one, other) => rankOf(one) - rankOf(other))
      : isGroup
        ? local.value.nodes
        : own;
  const isBarred = remote.isBarred || isBarredHere(dataDir);
  return success({ nodes, isGroup, notes: remote.notes, isBarred });
}

async function localNodes(
  dataDir: string,
  signal?: AbortSignal,
): Promise<Result<Pick<LiveNodes, 'nodes' | 'isGroup'>>> {
  const client = clientWithFallback(dataDir);
  const statusNow = () => client.get<GroupStatus | NodeStatus>('/v1/status');
  const status = await despiteStalls(statusNow);
  if (!status.ok && status.error.code === 'NODE_UNRESPONSIVE') return status;
  if (!status.ok)
    return failure('NODE_UNREACHABLE', {
      endpoint: dataDir,
      reason: 'fault injection needs running nodes',
    });
  const { value } = status;
  const all = 'nodes' in value ? value.nodes : [{ name: value.node, dataDir }];
  const pids = new Map<string, number | null>();
  const refreshPids = async (): Promise<void> => {
    const now = await statusNow();
    const running = now.ok ? now.value : undefined;
    if (running && 'nodes' in running)
      for (const { name, pid } of running.nodes) pids.set(name, pid);
    else if (running) pids.set(running.node, running.pid);
    if (!signal?.aborted) realPorts.timers.after(POLL_MS, () => void refreshPids());
  };
  await refreshPids();
  const nodes: LiveNode[] = [];
  for (const { name, dataDir: own } of all) {
    const node = new ControlClient(own);
    const seen = await despiteStalls(() => node.get<NodeStatus>('/v1/status'));
    if (!seen.ok)
      return failure('NODE_AWAY', { reason: `${name} is not responding: ${seen.error.message}` });
    const { node: id, threads } = seen.value;
    nodes.push({
      name,
      id,
      threads: [MAIN_THREAD, ...threads.map((each) => each.name as ThreadName)],
      pid: () => pids.get(name) ?? undefined,
      inject: (request) => node.post('/v1/nodes/self/faults', request),
      reach: (others, timeoutMs) => node.post('/v1/nodes/self/reach', { nodes: others, timeoutMs }),
      turns: (request) => node.post('/v1/nodes/self/turn-counts', request),
      hold: (forMs) => client.post(`/v1/nodes/${name}/hold`, { forMs }),
    });
  }
  return success({ nodes, isGroup: 'nodes' in value });
}
