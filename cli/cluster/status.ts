/** `skein status`: shows a node, a group or a cluster, once or refreshed every second. */

import { ControlClient } from '../../api/control/client.ts';
import { clusterNodesOf, memberState, nodeNames } from '../../api/control/members.ts';
import { counted, sleep } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { VERSION } from '../../host/package-file.ts';
import type { GroupStatus } from '../../ops/index.ts';
import type { ClusterNode, NodeStatus } from '../../runtime/index.ts';
import { addressed } from '../shared/hints.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  printJson,
  printLine,
  red,
  reportError,
  wrap,
} from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { clientOf } from '../shared/running.ts';
import { drawLines, refreshUntilStopped } from '../shared/screen.ts';
import { table } from '../shared/table.ts';
import {
  formatUptime,
  labelLines,
  memberLines,
  problemLines,
  shownMemberState,
  shownState,
  tint,
} from './member-table.ts';
import {
  differenceLines,
  groupOrderLines,
  nodeLines,
  orderLine,
  partitionLines,
  replicationLines,
} from './node-status.ts';

export interface StatusOptions extends GlobalOptions {
  readonly watch?: boolean;
  /** In milliseconds. */
  readonly wait?: number;
}

type Status = NodeStatus | (GroupStatus & { readonly waitingRuns: number });

const REFRESH_MS = 1_000;
const POLL_MS = 250;
const STARTING = 'the node is starting';
/** Waiting does not help against these. */
const REFUSALS: ReadonlySet<string> = new Set(['API_KEY_REFUSED', 'ROLE_MISSING']);

/** With `node`, shows the details of that member. */
export async function statusCommand(options: StatusOptions, node?: string): Promise<number> {
  const client = clientOf(options.data);
  const path = node === undefined ? '/v1/status' : statusPath(node);
  const show = async (): Promise<number> => {
    const status = await client.get<Status>(path);
    if (!status.ok) return reportError(status.error, options.json);
    if (options.json) {
      printJson(node === undefined ? await jsonOf(client, status.value) : status.value);
      return 0;
    }
    const lines =
      node === undefined
        ? await linesOf(client, status.value)
        : nodeLines(status.value as NodeStatus, await nodeNames(client));
    if (options.watch) drawLines(lines);
    else printLine(lines.join('\n'));
    return 0;
  };
  const isReady = options.wait === undefined || (await readyWithin(client, path, options.wait));
  const exitCode = (await show()) || (isReady ? 0 : 1);
  if (!options.watch || exitCode !== 0) return exitCode;
  // While watching, an unreachable node is reported and polled again.
  await refreshUntilStopped(REFRESH_MS, show);
  return 0;
}

/**
 * Waits until the node is ready, or until every node of the group is ready and sees the others, and
 * until every partition has an owner, every stream has a leader and the other members respond.
 * Returns false on timeout.
 */
async function readyWithin(client: ControlClient, path: string, waitMs: number): Promise<boolean> {
  const endMs = realPorts.clock.monotonicMs() + waitMs;
  for (;;) {
    const status = await client.get<Status>(path);
    const isReady = status.ok && (await isReadyNow(status.value, (node) => statusOf(client, node)));
    const isLate = realPorts.clock.monotonicMs() >= endMs;
    const isSettled = isReady && (isLate || !mayBeRestarting(status.value));
    if (isSettled && (await doMembersRespond(client))) return true;
    if (isLate || (!status.ok && REFUSALS.has(status.error.code))) return false;
    await sleep(realPorts.timers, POLL_MS);
  }
}

/**
 * Behind a load balancer, another node answers while the restarted one is still down. A member that has just
 * left may also never return, so the wait for it ends without a failure.
 */
const mayBeRestarting = (status: Status): boolean =>
  remoteOf() !== undefined && !('nodes' in status) && Boolean(status.cluster?.justLeft?.length);

/** A dead member does not count, because it may never return. */
const doMembersRespond = async (client: ControlClient): Promise<boolean> =>
  (await clusterNodesOf(client)).every(
    (member) =>
      memberState(member) !== 'unresponsive' && !member.overview?.troubles.includes(STARTING),
  );

/**
 * Returns whether `--wait` is satisfied. After an outage, nodes are ready before membership has
 * recovered, and a member that is still suspected may yet be declared dead.
 */
export async function isReadyNow(
  status: Status,
  viewOf: (node: Node) => Promise<NodeStatus | undefined>,
): Promise<boolean> {
  if (!('nodes' in status)) return status.readiness.isReady && isStorageReady(status);
  const { nodes, parts = [] } = status;
  if (parts.length > 1 || nodes.some((node) => stateOf(node) !== 'ready')) return false;
  const views = await Promise.all(nodes.map(viewOf));
  return views.every(
    (view) =>
      view !== undefined &&
      isStorageReady(view) &&
      nodes.every(({ node }) =>
        view.cluster?.members.some((each) => each.node === node && each.status === 'alive'),
      ),
  );
}

/** A node that is in no cluster has no partitions. A stream without a copy in sync has no leader yet. */
const isStorageReady = ({ partitions, cluster }: NodeStatus): boolean =>
  !partitions ||
  (partitions.count > 0 && partitions.unowned.length === 0 && cluster?.replication?.current !== 0);

async function linesOf(client: ControlClient, status: Status): Promise<readonly string[]> {
  const [members, names] = await Promise.all([clusterNodesOf(client), nodeNames(client)]);
  if (!('nodes' in status))
    return members.length > 1 ? clusterLines(status, members, names) : nodeLines(status, names);
  const { cluster, partitions, differences } = (await clusterSeenBy(client, status.nodes)) ?? {};
  return [
    ...groupLines(status, members),
    ...partitionLines(partitions, 2, names),
    ...replicationLines(cluster?.replication, 2),
    ...differenceLines(differences, 2),
    ...(await groupOrderLines(client)).map((line) => `  ${line}`),
  ];
}

/** Formats a cluster of several data directories, as the answering node sees it. */
function clusterLines(
  { node, cluster, partitions, halts, differences }: NodeStatus,
  members: readonly ClusterNode[],
  names: ReadonlyMap<string, string>,
): readonly string[] {
  const states = members.map(shownMemberState);
  const ready = states.filter((state) => state === 'ready').length;
  const guests = states.filter((state) => state === 'guest').length;
  const counts = `${ready} of ${counted(members.length - guests, 'node')} ready`;
  const isCutOff = !cluster?.isConnected;
  const connection = isCutOff ? red(' is disconnected') : '';
  // Behind a load balancer, the members may come from another node than the status. Without NATS, only that one has an overview.
  const [viewer, ...others] = members.filter(({ overview }) => overview);
  const name = isCutOff && viewer && others.length === 0 ? viewer.name : (names.get(node) ?? node);
  return [
    `${bold(`cluster ${cluster?.name}`)}  ${counts}${guests > 0 ? `, ${counted(guests, 'guest')}` : ''}`,
    `  ${wrap(`seen from ${name}, NATS at ${cluster?.nats}${connection}`, 4)}`,
    ...memberLines(members, isCutOff),
    ...partitionLines(partitions, 2, names),
    ...replicationLines(cluster?.replication, 2),
    ...differenceLines(differences, 2),
    ...halts.standing.map((order) => `  ${orderLine(order)}`),
    dim(addressed(`  For the details of one node: skein status ${name}`)),
  ];
}

async function jsonOf(client: ControlClient, status: Status): Promise<object> {
  const members = (await clusterNodesOf(client)).map((member) => {
    const { name, node, status: seen, labels, overview, problem } = member;
    const { activeRuns = null, version = null } = overview?.activity ?? {};
    const problems = [overview?.troubles ?? [], problem ?? []].flat();
    const state = shownMemberState(member);
    return { name, node, status: seen, state, problems, labels, activeRuns, version };
  });
  if (!('nodes' in status)) return { ...status, members };
  const seen = await clusterSeenBy(client, status.nodes);
  const { cluster, partitions = null, differences = [] } = seen ?? {};
  return { ...status, replication: cluster?.replication ?? null, partitions, differences, members };
}

/** The supervisor does not know the replicas or the storage, so a node is asked. */
async function clusterSeenBy(
  client: ControlClient,
  nodes: readonly Node[],
): Promise<NodeStatus | undefined> {
  // The node that reported last is the least likely to be hung.
  const [witness] = nodes
    .filter(({ state }) => state === 'ready')
    .sort((one, other) => (one.heardMsAgo ?? 0) - (other.heardMsAgo ?? 0));
  return witness && statusOf(client, witness);
}

const statusPath = (node: string): string => `/v1/nodes/${encodeURIComponent(node)}/status`;

/** Returns the own status of a group's node, or undefined if it does not respond. */
async function statusOf(client: ControlClient, node: Node): Promise<NodeStatus | undefined> {
  // A supervisor of an earlier release does not forward this request.
  const status = await (remoteOf()
    ? client.get<NodeStatus>(statusPath(node.name))
    : new ControlClient(node.dataDir).get<NodeStatus>('/v1/status'));
  return status.ok ? status.value : undefined;
}

const HEADER = ['name', 'node', 'pid', 'state', 'seen', 'up', 'load', 'runs', 'restarts'];

/** Formats a group's status. Each row shows how long ago its node last reported. */
export function groupLines(
  status: GroupStatus & { readonly waitingRuns?: number },
  others: readonly ClusterNode[] = [],
): string[] {
  const {
    cluster,
    nats,
    pid,
    uptimeMs,
    nodes,
    parts = [],
    isRedeploying,
    waitingRuns = 0,
  } = status;
  const ready = nodes.filter((node) => stateOf(node) === 'ready').length;
  const rows = nodes.map((node) => {
    const { facts, heardMsAgo, uptimeMs: upMs } = node;
    return [
      node.name,
      node.node ?? '-',
      String(node.pid ?? '-'),
      tint(stateOf(node)),
      heardMsAgo === null ? '-' : `${(heardMsAgo / 1_000).toFixed(1)} s`,
      upMs > 0 ? formatUptime(upMs) : '-',
      facts?.load.toFixed(2) ?? '-',
      String(facts?.activeRuns ?? '-'),
      String(node.restarts),
    ];
  });

  const doing = isRedeploying ? ', redeploy in progress' : '';
  const waiting = waitingRuns > 0 ? `, ${counted(waitingRuns, 'run')} waiting for a node` : '';
  return [
    `${bold(`cluster ${cluster}`)}  ${ready} of ${nodes.length} nodes ready${doing}${waiting}`,
    `  ${pid === 0 ? red('no supervisor (skein up starts one)') : `supervisor ${pid}, up ${formatUptime(uptimeMs)}`}, NATS at ${nats}${status.isNatsAnswering === false ? red(' is not responding') : ''}`,
    ...otherRelease(status),
    ...table(rows, { header: HEADER, indent: 2, gap: 1 }),
    ...labelLines(nodes),
    ...problemLines(nodes.map(problemsOf)),
    ...(parts.length > 1 && status.isNatsAnswering !== false
      ? [red(`  nodes do not all see each other: ${parts.join(' | ')}`)]
      : []),
    ...(others.length > 0
      ? ['  also in the cluster, from other data directories:', ...memberLines(others)]
      : []),
  ];
}

/** The versions differ after an interrupted upgrade, or an upgrade of another data directory. */
const otherRelease = ({ release }: GroupStatus): readonly string[] =>
  release && release.version !== VERSION
    ? [`  the supervisor runs version ${release.version}, but this command is ${VERSION}`]
    : [];

type Node = GroupStatus['nodes'][number];

/** Returns the state to display for a node of a group. */
export const stateOf = ({ state, facts }: Node): string => shownState(state, facts?.troubles);

function problemsOf({ name, state, error, facts }: Node) {
  const isDown = !['ready', 'draining', 'drained'].includes(state);
  const known = facts ? [...facts.troubles, ...facts.warnings] : [];
  return { name, problems: isDown ? [error?.message ?? []].flat() : known };
}
