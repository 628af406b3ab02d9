/** `skein status`: shows a node or a group, once or refreshed every second. */

import { ControlClient } from '../../api/control/client.ts';
import { counted, printable, sleep } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { VERSION } from '../../host/package-file.ts';
import type { GroupStatus } from '../../ops/index.ts';
import type { NodeStatus } from '../../runtime/index.ts';
import {
  bold,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  red,
  reportError,
  wrap,
} from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';
import { drawLines, refreshUntilStopped } from '../shared/screen.ts';
import { table } from '../shared/table.ts';
import {
  groupOrderLines,
  nodeLines,
  partitionLines,
  replicationLines,
  unreachableLines,
} from './node-status.ts';

export interface StatusOptions extends GlobalOptions {
  readonly watch?: boolean;
  /** In milliseconds. */
  readonly wait?: number;
}

type Status = NodeStatus | (GroupStatus & { readonly waitingRuns: number });

const REFRESH_MS = 1_000;
const POLL_MS = 250;

export async function statusCommand(options: StatusOptions): Promise<number> {
  const client = clientOf(options.data);
  const show = async (): Promise<number> => {
    const status = await client.get<Status>('/v1/status');
    if (!status.ok) return reportError(status.error, options.json);
    if (options.json) printJson(await jsonOf(status.value));
    else if (options.watch) drawLines(await linesOf(client, status.value));
    else printLine((await linesOf(client, status.value)).join('\n'));
    return 0;
  };
  const isReady = options.wait === undefined || (await readyWithin(client, options.wait));
  const exitCode = (await show()) || (isReady ? 0 : 1);
  if (!options.watch || exitCode !== 0) return exitCode;
  // While watching, an unreachable node is reported and polled again.
  await refreshUntilStopped(REFRESH_MS, show);
  return 0;
}

/**
 * Waits until the node is ready, or until every node of the group is ready and sees the others, and
 * until every partition has an owner and every stream a leader. Returns false on timeout.
 */
async function readyWithin(client: ControlClient, waitMs: number): Promise<boolean> {
  const endMs = realPorts.clock.monotonicMs() + waitMs;
  for (;;) {
    const status = await client.get<Status>('/v1/status');
    if (status.ok && (await isReadyNow(status.value, statusOf))) return true;
    if (realPorts.clock.monotonicMs() >= endMs) return false;
    await sleep(realPorts.timers, POLL_MS);
  }
}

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
  if (!('nodes' in status)) return nodeLines(status);
  const { cluster, partitions } = (await clusterSeenBy(status.nodes)) ?? {};
  const names = new Map(status.nodes.map(({ node, name }) => [node, name]));
  return [
    ...groupLines(status, cluster?.members),
    ...unreachableLines(cluster?.unreachable?.filter((node) => !names.has(node))),
    ...partitionLines(partitions, 2, names),
    ...replicationLines(cluster?.replication, 2),
    ...(await groupOrderLines(client)).map((line) => `  ${line}`),
  ];
}

async function jsonOf(status: Status): Promise<object> {
  if (!('nodes' in status)) return status;
  const { cluster, partitions = null } = (await clusterSeenBy(status.nodes)) ?? {};
  return { ...status, replication: cluster?.replication ?? null, partitions };
}

type Member = NonNullable<NodeStatus['cluster']>['members'][number];

/**
 * The supervisor does not know the replicas, the storage or much about members outside the group,
 * so a node is asked.
 */
async function clusterSeenBy(nodes: readonly Node[]): Promise<NodeStatus | undefined> {
  // The node that reported last is the least likely to be hung.
  const ready = nodes
    .filter(({ state }) => state === 'ready')
    .sort((one, other) => (one.heardMsAgo ?? 0) - (other.heardMsAgo ?? 0));
  const witness = ready.find((node) => otherIds(nodes, [node]).length > 0) ?? ready[0];
  return witness && statusOf(witness);
}

/** Returns a node's own status, or undefined if it does not respond. */
async function statusOf({ dataDir }: Node): Promise<NodeStatus | undefined> {
  const status = await new ControlClient(dataDir).get<NodeStatus>('/v1/status');
  return status.ok ? status.value : undefined;
}

const HEADER = ['name', 'node', 'pid', 'state', 'seen', 'up', 'load', 'runs', 'restarts'];

/** Formats a group's status. Each row shows how long ago its node last reported. */
export function groupLines(
  status: GroupStatus & { readonly waitingRuns?: number },
  members: readonly Member[] = [],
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
    ...problemLines(nodes),
    ...(parts.length > 1 && status.isNatsAnswering !== false
      ? [red(`  nodes do not all see each other: ${parts.join(' | ')}`)]
      : []),
    ...otherMembers(nodes, members),
  ];
}

/** The versions differ after an interrupted upgrade, or an upgrade of another data directory. */
const otherRelease = ({ release }: GroupStatus): readonly string[] =>
  release && release.version !== VERSION
    ? [`  the supervisor runs version ${release.version}, but this command is ${VERSION}`]
    : [];

/** Nodes of earlier releases use the first wording. */
const HALTED = /^(it|the node) is halted/;

type Node = GroupStatus['nodes'][number];

/** Returns the state to display. A node that responds but accepts no work is not shown as ready. */
export function stateOf({ state, facts }: Node): string {
  if (state !== 'ready' || !facts || facts.troubles.length === 0) return state;
  return facts.troubles.some((each) => HALTED.test(each)) ? 'halted' : 'unhealthy';
}

/** Lists problems, with one line for all nodes that share one. */
function problemLines(nodes: readonly Node[]): readonly string[] {
  const names = new Map<string, string[]>();
  for (const { name, state, error, facts } of nodes) {
    const isDown = !['ready', 'draining', 'drained'].includes(state);
    const known = facts ? [...facts.troubles, ...facts.warnings] : [];
    const troubles = isDown ? (error ? [error.message] : []) : known;
    for (const each of troubles) names.set(each, [...(names.get(each) ?? []), name]);
  }
  return [...names].map(([why, who]) => `  ${wrap(`${who.join(', ')}: ${why}`, 4)}`);
}

const formatLabels = (labels: Node['labels'] = {}): string =>
  printable(
    Object.entries(labels)
      .map(([name, value]) => `${name}=${value}`)
      .join(', '),
  );

/** Labels get their own lines, because the table of nodes already fills 80 columns. */
const labelLines = (nodes: readonly Node[]): readonly string[] =>
  nodes
    .filter(({ labels }) => formatLabels(labels) !== '')
    .map(({ name, labels }) => `  ${wrap(`labels of ${name}: ${formatLabels(labels)}`, 4)}`);

/** Returns the IDs of the members outside the group that the ready ones among `witnesses` see. */
function otherIds(nodes: readonly Node[], witnesses: readonly Node[]): readonly string[] {
  const own = new Set<string | null>(nodes.map(({ node }) => node));
  const seen = new Set(
    witnesses.flatMap(({ state, facts }) => (state === 'ready' && facts?.members) || []),
  );
  return [...seen].filter((id) => !own.has(id)).sort();
}

/** Lists the cluster members outside this group. One that `members` lacks shows only its ID. */
function otherMembers(nodes: readonly Node[], members: readonly Member[]): readonly string[] {
  const rows = otherIds(nodes, nodes).map((id) => {
    const { status = '-', facts } = members.find(({ node }) => node === id) ?? {};
    return [id, status, tint(facts?.state ?? '-'), formatLabels(facts?.labels) || '-'];
  });
  if (rows.length === 0) return [];
  const header = ['node', 'status', 'state', 'labels'];
  return [
    '  also in the cluster, from other data directories:',
    ...table(rows, { header, indent: 2, gap: 1, fit: 'wrap' }),
  ];
}

function formatUptime(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  if (minutes < 1) return `${Math.floor(ms / 1_000)} s`;
  if (minutes < 60) return `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? `${hours} h` : `${Math.floor(hours / 24)} days`;
}

function tint(state: string): string {
  if (state === 'ready') return green(state);
  return BAD.has(state) ? red(state) : state;
}

const BAD: ReadonlySet<string> = new Set([
  'failed',
  'waiting',
  'unresponsive',
  'halted',
  'unhealthy',
]);
