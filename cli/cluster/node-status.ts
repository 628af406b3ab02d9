/** Formats a node's status and its active halt orders. */

import type { ControlClient } from '../../api/control/client.ts';
import { counted, NATS_UPGRADE_ADVICE, printable, skeinError } from '../../contracts/index.ts';
import { DIFFERENCE_ADVICE, describeDifference } from '../../runs/cluster/access-rules.ts';
import { describeUsage, STORAGE_ADVICE, storageLevelOf } from '../../runs/history/storage-usage.ts';
import type { HaltStatus, NodeStatus } from '../../runtime/index.ts';
import { upgradeWarnings } from '../../runtime/upgrade/data-formats.ts';
import type { HaltOrder, SandboxLevel } from '../../sandbox/index.ts';
import { describeScope } from '../../sandbox/kill-switch/describe-scope.ts';
import { addressed } from '../shared/hints.ts';
import { bold, formatDuration, red, shortTime, wrap } from '../shared/output.ts';
import { treeLines } from './supervision-tree.ts';

/**
 * Summarises the isolation level. Missing layers are listed separately, and `--json` has all of
 * them.
 */
const describeIsolation = ({ enclosure, namespaces, systemCallFilter }: SandboxLevel): string =>
  enclosure === 'none'
    ? 'isolated by process only'
    : `isolated by ${enclosure} (${namespaces.join(' ')})${systemCallFilter ? ' and a system call filter' : ''}`;

function hostLines(hosts: NonNullable<NodeStatus['hosts']>): readonly string[] {
  const { resident, starts, evictions, queuedCalls, longestQueuedMs, calls, queuedMs } = hosts;
  const [used, reserved, budget] = [hosts.memoryBytes, hosts.reservedBytes, hosts.budgetBytes].map(
    (bytes) => `${Math.round(bytes / 2 ** 20)} MiB`,
  );
  const longest = queuedCalls > 0 ? `, the oldest for ${formatDuration(longestQueuedMs)}` : '';
  const mean = calls > 0 ? `, mean queue time ${formatDuration(queuedMs / calls)}` : '';
  return [
    `  ${counted(resident, 'resident host')}, ${counted(starts, 'start')}, ${counted(evictions, 'eviction')}`,
    `  host memory: ${used} used, ${reserved} reserved, ${budget} budget`,
    `  ${counted(queuedCalls, 'call')} queued for a host${longest}${mean}`,
  ];
}

const TENANTS_SHOWN = 5;

/** Shows which node executes the busiest tenants. `--json` lists more of them. */
function affinityLines(
  affinity: NonNullable<NodeStatus['affinity']>,
  named: (node: string) => string,
): readonly string[] {
  const { isForwarding, activeTenants, tenants, completed, repeated, executedForOthers } = affinity;
  if (!isForwarding && completed + repeated + executedForOthers === 0) return [];
  const where = isForwarding ? 'each on its own nodes' : 'all on this node';
  return [
    `  ${counted(activeTenants, 'active tenant')}, ${where}`,
    `    calls forwarded: ${completed} completed, ${repeated} repeated; ${executedForOthers} executed for other nodes`,
    ...tenants
      .slice(0, TENANTS_SHOWN)
      .map(({ tenant, node }) => `    tenant ${printable(tenant)} executes on ${named(node)}`),
  ];
}

/** `names` has the names of the members, by ID. */
export function nodeLines(
  status: NodeStatus,
  names: ReadonlyMap<string, string> = new Map(),
): string[] {
  const named = (node: string): string => {
    const name = names.get(node) ?? node;
    return name === node ? node : `${node} (${printable(name)})`;
  };
  const lines: string[] = [];
  const work = status.work === 'ready' ? '' : ` (${status.work})`;
  const addLine = (line: string): void => void lines.push(line);
  addLine(
    `${bold(`node ${named(status.node)}`)}  pid ${status.pid}, up ${formatDuration(status.uptimeMs)}, journal ${status.durability}`,
  );
  for (const order of status.halts.standing) addLine(`  ${orderLine(order)}`);
  if (status.halts.channel === 'away') addLine('  the cluster control channel is unavailable');
  for (const { name, life } of status.threads) addLine(`  thread ${name}  incarnation ${life}`);
  for (const { thread, level, living, warm } of status.sandboxes) {
    addLine(
      `  sandbox on ${thread}  ${counted(living, 'host')}, ${warm} warm, ${describeIsolation(level)}`,
    );
    for (const { layer, how } of level.missing) addLine(`    without ${layer}: ${how}`);
  }
  if (status.hosts) lines.push(...hostLines(status.hosts));
  if (status.affinity) lines.push(...affinityLines(status.affinity, named));
  for (const each of status.faults ?? []) addLine(`  ${red(each)}`);
  if (status.dataFormats)
    for (const each of upgradeWarnings(status.dataFormats)) addLine(`  ${each}`);
  const { isReady, reasons, degraded } = status.readiness;
  if (degraded !== undefined) addLine(`  ${wrap(degraded, 4)}`);
  if (!isReady) addLine(`  not ready: ${reasons.join(', ')}`);
  addLine(
    `  ${counted(status.skills, 'skill')}, ${counted(status.actors, 'actor')}, ${counted(status.activeRuns, 'run')}${work}, ${counted(status.deadLetters, 'dead letter')}`,
  );
  const { count = 0, longestMs = 0 } = status.queuedRuns ?? {};
  if (count > 0)
    addLine(`  ${counted(count, 'queued run')}, the oldest for ${formatDuration(longestMs)}`);
  for (const each of status.quarantined ?? [])
    addLine(`  ${red('QUARANTINED')} ${wrap(skeinError('SKILL_QUARANTINED', each).message, 14)}`);
  const { supervision, cluster, policy } = status;
  addLine(
    `  policy ${policy.file ?? policy.decidedBy}${policy.hash ? ` ${policy.hash.slice(0, 12)}` : ''}, ${counted(policy.denials, 'denial')}`,
  );
  if (policy.ceiling !== null) addLine(`    resource limits ${policy.ceiling}`);
  if (policy.problem !== null) addLine(`    ${policy.problem}`);
  if (cluster) {
    const state = cluster.isConnected ? 'connected' : 'disconnected';
    addLine(`  cluster ${cluster.name}  NATS ${state} at ${cluster.nats}`);
    if (cluster.natsCredsFile) addLine(`    credentials in ${cluster.natsCredsFile}`);
    for (const line of replicationLines(cluster.replication, 4)) addLine(line);
    for (const line of partitionLines(status.partitions, 4, names)) addLine(line);
    for (const line of differenceLines(status.differences, 4)) addLine(line);
    const slow = cluster.slowConsumers;
    if (slow?.lastAtMs) {
      const last = new Date(slow.lastAtMs).toISOString();
      addLine(`    ${counted(slow.count, 'slow consumer')} disconnected, last at ${last}`);
    }
    const doubt = cluster.doubt ? `, local health penalty ${cluster.doubt} of 8` : '';
    addLine(`    ${counted(cluster.members.length, 'member')}${doubt}`);
    for (const { node, status: seen, facts } of cluster.members) {
      const isSelf = node === status.node ? ' (this node)' : '';
      const labels = Object.entries(facts.labels).map(([name, value]) => `, ${name}=${value}`);
      const work = facts.state === 'ready' ? '' : `, ${facts.state}`;
      const health = healthOf(node, cluster.health);
      addLine(
        `    member ${isSelf ? node : named(node)}${isSelf}  ${seen}${work}, load ${facts.load}${labels.join('')}${health}`,
      );
    }
    for (const line of unreachableLines(cluster.unreachable?.map(named), 4)) addLine(line);
    if (cluster.delegation) addLine(`    ${delegationLine(cluster.delegation)}`);
    for (const line of cluster.delegation ? spotCheckLines(cluster.delegation) : [])
      addLine(`    ${line}`);
    addLine(`    key ${cluster.key}`);
    for (const reason of Object.values(cluster.mismatches)) addLine(`    ${reason}`);
    for (const [reason, count] of Object.entries(cluster.refused))
      addLine(`    ${counted(count, 'packet')} rejected: ${reason}`);
    for (const { from, node, thread, path, backlogBytes } of cluster.peers)
      addLine(`    ${from} > ${node}/${thread}  via ${path}, ${backlogBytes} B queued`);
  }
  // A node of an earlier release reports no tree.
  for (const line of status.tree ? treeLines(status.tree) : []) addLine(`  ${line}`);
  if (supervision) addLine(`  ${counted(supervision.totalRestarts, 'thread restart')}`);
  for (const { child, reason, action } of supervision?.failures ?? [])
    addLine(`    ${child}: ${reason}; ${action}`);
  return lines;
}

/** Lists the members that are declared dead. A node of an earlier release reports none. */
function unreachableLines(nodes: readonly string[] = [], indent = 2): readonly string[] {
  const advice = addressed('Remove a member that is gone for good with `skein members remove`.');
  const text = wrap(`unreachable: ${printable(nodes.join(', '))}. ${advice}`, indent + 2);
  return nodes.length > 0 ? [`${' '.repeat(indent)}${red(text)}`] : [];
}

/** Formats the access rules in which the nodes differ. A node of an earlier release reports none. */
export function differenceLines(
  differences: NodeStatus['differences'],
  indent: number,
): readonly string[] {
  if (!differences?.length) return [];
  return [
    red(wrap(`warning: the nodes differ. ${DIFFERENCE_ADVICE}.`, indent + 2)),
    ...differences.map((each) => `  ${wrap(describeDifference(each), indent + 4)}`),
  ].map((line) => `${' '.repeat(indent)}${line}`);
}

/** Formats the copies of the cluster's data. A node of an earlier release reports none. */
export function replicationLines(
  replication: NonNullable<NodeStatus['cluster']>['replication'] | undefined,
  indent: number,
): readonly string[] {
  if (!replication) return [];
  const { configured, current, warnings, powerLoss, unsafe } = replication;
  const detail = (text: string): string => `  ${wrap(printable(text), indent + 2)}`;
  return [
    `replicas: ${current} of ${configured ?? 'unknown'} in sync`,
    ...(unsafe === undefined
      ? []
      : [red(detail(`warning: ${printable(unsafe)}. ${NATS_UPGRADE_ADVICE}.`))]),
    ...warnings.map((warning) => red(detail(`warning: ${warning}`))),
    detail(powerLoss),
  ].map((line) => `${' '.repeat(indent)}${line}`);
}

/** Formats who owns the partitions and how full their storage is. `names` replaces node IDs. */
export function partitionLines(
  partitions: NodeStatus['partitions'],
  indent: number,
  names: ReadonlyMap<string | null, string> = new Map(),
): readonly string[] {
  if (!partitions || partitions.count === 0) return [];
  const { count, owners, unowned, storage, outage } = partitions;
  const shares = Object.entries(owners)
    .map(([node, held]) => `${names.get(node) ?? printable(node)} ${held}`)
    .sort();
  const level = storageLevelOf(storage);
  const line = (text: string): string => `${' '.repeat(indent)}${wrap(text, indent + 2)}`;
  const warning = level === 'full' ? 'new runs are refused' : 'it is filling up';
  // Without JetStream, the node knows only the leases that it last saw.
  if (outage !== null) return [red(line(`partitions: unavailable, because ${printable(outage)}`))];
  return [
    line(
      `partitions: ${count - unowned.length} of ${count} owned${shares.length > 0 ? ` (${shares.join(', ')})` : ''}`,
    ),
    ...(unowned.length > 0 ? [red(line(`without an owner: ${unowned.join(', ')}`))] : []),
    ...(storage ? [line(`storage: ${describeUsage(storage)}`)] : []),
    ...(level === 'ok' ? [] : [red(line(`warning: ${warning}. ${STORAGE_ADVICE}.`))]),
  ];
}

function healthOf(node: string, health: NonNullable<NodeStatus['cluster']>['health']): string {
  const found = health.find((each) => each.node === node);
  if (!found) return '';
  const { score, roundTripMs, heardMsAgo } = found;
  const trip = roundTripMs === null ? '' : ` in ${formatDuration(roundTripMs)}`;
  return `, probe success ${Math.round(score * 100)} %${trip}, last seen ${formatDuration(heardMsAgo)} ago`;
}

type DelegationStatus = NonNullable<NonNullable<NodeStatus['cluster']>['delegation']>;

const delegationLine = (counts: DelegationStatus) =>
  `calls delegated: ${counts.completed} done, ${counts.lost} lost, ${counts.failed} failed; ` +
  `accepted: ${counts.acceptedForOthers}, ${counts.activeForOthers} active`;

const spotCheckLines = (counts: DelegationStatus): readonly string[] => [
  ...(counts.checked > 0
    ? [`spot checks: ${counts.checked} results checked, ${counts.doubted} rejected`]
    : []),
  ...counts.wrong.map(({ node, skill }) =>
    red(`${node} returned a wrong result for ${skill} and no longer gets calls for it`),
  ),
];

export interface GroupHalts {
  readonly nodes: readonly { readonly name: string; readonly halts: HaltStatus | null }[];
}

/** Lists the halt orders active on any node of a group, without duplicates. */
export async function groupOrderLines(client: ControlClient): Promise<readonly string[]> {
  const answer = await client.get<GroupHalts | HaltStatus>('/v1/halts');
  const halts = answer.ok ? answer.value : { nodes: [] };
  // Without a supervisor, a single node responds with its own status.
  const standing =
    'nodes' in halts ? halts.nodes.flatMap((node) => node.halts?.standing ?? []) : halts.standing;
  return [...new Map(standing.map((order) => [order.id, orderLine(order)])).values()];
}

export function orderLine({ id, scope, reach, by, atMs, reason }: HaltOrder): string {
  const where = reach === 'local' ? ' on this node' : '';
  const at = atMs > 0 ? `, ${shortTime(atMs)}` : '';
  const text = `${describeScope(scope)}${where} by order ${id} from ${by}${at}: ${reason}`;
  return `${red('HALTED')} ${wrap(text, 9)}`;
}
