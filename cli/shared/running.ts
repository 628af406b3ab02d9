/** Finds out from its control socket whether a node or a group is running on a data directory. */
import { join } from 'node:path';
import { ControlClient } from '../../api/control/client.ts';
import { clientWithFallback, type FallbackOptions } from '../../api/control/fallback-client.ts';
import { membersSeenBy, nodeNames, renameNodes } from '../../api/control/members.ts';
import type { SkeinError } from '../../contracts/index.ts';
import { NODE_FEATURES } from '../../features/index.ts';
import { notedIn, SUPERVISOR_FILE } from '../../host/pid-file.ts';
import type { GroupStatus } from '../../ops/index.ts';
import type { NamedMember, NodeStatus } from '../../runtime/index.ts';
import type { GroupNode } from '../../supervisor/index.ts';
import { printNote } from './output.ts';
import { remoteOf } from './remote.ts';

export interface Running {
  readonly pid: number;
  /** Undefined for a group. */
  readonly status: NodeStatus | undefined;
  /** The nodes of a group. Node `n1` has its data in `<data>/nodes/n1`. */
  readonly nodeNames: readonly string[] | undefined;
  readonly group: readonly GroupNode[] | undefined;
  readonly cluster: string | undefined;
  readonly nats: string | undefined;
  readonly natsCredsFile: string | undefined;
  readonly natsCaFile: string | undefined;
  /** The clients that the embedded nats-server disconnected, or null if there is no such server. */
  readonly slowConsumers: GroupStatus['slowConsumers'];
}

/** The fields read from a group's status. */
interface GroupAnswer {
  readonly pid: number;
  readonly nodes: readonly GroupNode[];
  readonly cluster: string;
  readonly nats: string;
  readonly slowConsumers?: GroupStatus['slowConsumers'];
}

/** Returns a client for the command's URL if it has one, or else for a data directory. */
export function controlOf(
  dataDir: string,
  onStandIn?: FallbackOptions['onStandIn'],
): ControlClient {
  const remote = remoteOf();
  if (remote) return ControlClient.through(remote);
  return onStandIn
    ? clientWithFallback(dataDir, { onStandIn, features: NODE_FEATURES })
    : new ControlClient(dataDir);
}

/**
 * Returns a client for a data directory. If a group's supervisor is unavailable, it falls back to
 * one of the nodes and prints a note.
 */
export function clientOf(dataDir: string): ControlClient {
  let lastNote = '';
  return controlOf(dataDir, (node, supervisor) => {
    const pid = notedIn(join(dataDir, SUPERVISOR_FILE));
    const why =
      supervisor === 'hung'
        ? `The supervisor (process ${pid}) is not responding, so ${node} answered. To replace it: skein up --take-over`
        : pid === undefined
          ? `The supervisor is not running, so ${node} answered. To start a new one: skein up`
          : `The group is starting or stopping, so ${node} answered.`;
    if (lastNote !== why) printNote(why);
    lastNote = why;
  });
}

/** Returns the nodes of a group, even without its supervisor. It is empty for a single node. */
export const nodesOf = async (dataDir: string): Promise<readonly GroupNode[]> =>
  (
    await findRunning(
      dataDir,
      controlOf(dataDir, () => undefined),
    )
  )?.group ?? [];

/** Lists the members of the cluster. It is empty if no node responds. */
export const membersOf = (dataDir: string): Promise<readonly NamedMember[]> =>
  membersSeenBy(controlOf(dataDir, () => undefined));

/** Returns the names that `skein status` shows, by node ID. It is empty if no node responds. */
export const nodeNamesOf = (dataDir: string): Promise<ReadonlyMap<string, string>> =>
  nodeNames(controlOf(dataDir, () => undefined));

/** Replaces the node IDs in a value with the nodes' names. */
export const withNodeNames = async <T>(value: T, dataDir: string): Promise<T> =>
  renameNodes(value, await nodeNamesOf(dataDir));

/** Returns the error if a node is running but unresponsive. */
export async function unresponsiveError(dataDir: string): Promise<SkeinError | undefined> {
  const answer = await controlOf(dataDir).get('/v1/status');
  return !answer.ok && answer.error.code === 'NODE_UNRESPONSIVE' ? answer.error : undefined;
}

/** Returns undefined if nothing responds. */
export async function findRunning(
  dataDir: string,
  client = controlOf(dataDir),
): Promise<Running | undefined> {
  const answer = await client.get<NodeStatus | GroupAnswer>('/v1/status');
  if (!answer.ok) return undefined;
  const { value } = answer;
  if ('nodes' in value) {
    const { pid, cluster, nats, slowConsumers = null } = value;
    const nodeNames = value.nodes.map(({ name }) => name);
    return {
      pid,
      status: undefined,
      nodeNames,
      group: value.nodes,
      cluster,
      nats,
      natsCredsFile: undefined,
      natsCaFile: undefined,
      slowConsumers,
    };
  }
  const { pid, cluster } = value;
  return {
    pid,
    status: value,
    nodeNames: undefined,
    group: undefined,
    cluster: cluster?.name,
    nats: cluster?.nats,
    natsCredsFile: cluster?.natsCredsFile ?? undefined,
    natsCaFile: cluster?.natsCaFile ?? undefined,
    slowConsumers: cluster?.slowConsumers ?? null,
  };
}
