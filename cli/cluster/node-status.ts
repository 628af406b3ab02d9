/** Formats a node's status and its active halt orders. */

import type { ControlClient } from '../../api/control/client.ts';
import { skeinError } from '../../contracts/index.ts';
import type { HaltStatus, NodeStatus } from '../../runtime/index.ts';
import type { HaltOrder, SandboxLevel } from '../../sandbox/index.ts';
import { describeScope } from '../../sandbox/kill-switch/describe-scope.ts';
import { bold, folded, milliseconds, red, shortTime } from '../shared/output.ts';
import { treeLines } from './supervision-tree.ts';

/**
 * Summarises the isolation level. Missing layers are listed separately, and `--json` has all of
 * them.
 */
const wallOf = ({ enclosure, namespaces }: SandboxLevel): string =>
  enclosure === 'none'
    ? 'isolated by process only'
    : `isolated by ${enclosure} (${namespaces.join(' ')})`;

export function nodeLines(status: NodeStatus): string[] {
  const lines: string[] = [];
  const work = status.work === 'ready' ? '' : ` (${status.work})`;
  const say = (line: string): void => void lines.push(line);
  say(
    `${bold(`node ${status.node}`)}  pid ${status.pid}, up ${milliseconds(status.uptimeMs)}, journal ${status.durability}`,
  );
  for (const order of status.halts.standing) say(`  ${orderLine(order)}`);
  if (status.halts.channel === 'away') say('  the cluster control channel is unavailable');
  for (const { name, life } of status.threads) say(`  thread ${name}  incarnation ${life}`);
  for (const { thread, level, living, warm } of status.sandboxes) {
    say(`  sandbox on ${thread}  ${living} hosts, ${warm} warm, ${wallOf(level)}`);
    for (const { layer, how } of level.missing) say(`    without ${layer}: ${how}`);
  }
  for (const each of status.faults ?? []) say(`  ${red(each)}`);
  const { isReady, reasons, degraded } = status.readiness;
  if (degraded !== undefined) say(`  ${folded(degraded, 4)}`);
  if (!isReady) say(`  not ready: ${reasons.join(', ')}`);
  say(
    `  ${status.skills} skills, ${status.actors} actors, ${status.activeRuns} runs${work}, ${status.deadLetters} dead letters`,
  );
  for (const each of status.quarantined ?? [])
    say(`  ${red('QUARANTINED')} ${folded(skeinError('SKILL_QUARANTINED', each).message, 14)}`);
  const { supervision, cluster, policy } = status;
  say(
    `  policy ${policy.file ?? policy.decidedBy}${policy.hash ? ` ${policy.hash.slice(0, 12)}` : ''}, ${policy.denials} denials`,
  );
  if (policy.ceiling !== null) say(`    resource limits ${policy.ceiling}`);
  if (policy.problem !== null) say(`    ${policy.problem}`);
  if (cluster) {
    const state = cluster.isConnected ? 'connected' : 'away';
    say(`  cluster ${cluster.name}  NATS ${state} at ${cluster.nats}`);
    if (cluster.natsCredsFile) say(`    credentials in ${cluster.natsCredsFile}`);
    const slow = cluster.slowConsumers;
    if (slow?.lastAtMs) {
      const last = new Date(slow.lastAtMs).toISOString();
      say(`    ${slow.count} slow consumers disconnected, last at ${last}`);
    }
    const doubt = cluster.doubt ? `, local health penalty ${cluster.doubt} of 8` : '';
    say(`    ${cluster.members.length} members${doubt}`);
    for (const { node, status: seen, facts } of cluster.members) {
      const isSelf = node === status.node ? ' (this node)' : '';
      const labels = Object.entries(facts.labels).map(([name, value]) => `, ${name}=${value}`);
      const work = facts.state === 'ready' ? '' : `, ${facts.state}`;
      const health = healthOf(node, cluster.health);
      say(
        `    member ${node}${isSelf}  ${seen}${work}, load ${facts.load}${labels.join('')}${health}`,
      );
    }
    if (cluster.delegation) say(`    ${delegationLine(cluster.delegation)}`);
    for (const line of cluster.delegation ? auditLines(cluster.delegation) : []) say(`    ${line}`);
    say(`    key ${cluster.key}`);
    for (const reason of Object.values(cluster.mismatches)) say(`    ${reason}`);
    for (const [reason, count] of Object.entries(cluster.refused))
      say(`    ${count} packets rejected: ${reason}`);
    for (const { from, node, thread, path, backlogBytes } of cluster.peers)
      say(`    ${from} > ${node}/${thread}  via ${path}, ${backlogBytes} B queued`);
  }
  // A node of an earlier release reports no tree.
  for (const line of status.tree ? treeLines(status.tree) : []) say(`  ${line}`);
  if (supervision) say(`  ${supervision.totalRestarts} thread restarts`);
  for (const { child, reason, action } of supervision?.failures ?? [])
    say(`    ${child}: ${reason}; ${action}`);
  return lines;
}

function healthOf(node: string, health: NonNullable<NodeStatus['cluster']>['health']): string {
  const found = health.find((each) => each.node === node);
  if (!found) return '';
  const { score, roundTripMs, heardMsAgo } = found;
  const trip = roundTripMs === null ? '' : ` in ${milliseconds(roundTripMs)}`;
  return `, probe success ${Math.round(score * 100)} %${trip}, last seen ${milliseconds(heardMsAgo)} ago`;
}

type DelegationStatus = NonNullable<NonNullable<NodeStatus['cluster']>['delegation']>;

const delegationLine = (counts: DelegationStatus) =>
  `calls delegated: ${counts.completed} done, ${counts.lost} lost, ${counts.failed} failed; ` +
  `accepted: ${counts.acceptedForOthers}, ${counts.activeForOthers} active`;

const auditLines = (counts: DelegationStatus): readonly string[] => [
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
  const said = answer.ok ? answer.value : { nodes: [] };
  // Without a supervisor, a single node responds with its own status.
  const standing =
    'nodes' in said ? said.nodes.flatMap(({ halts }) => halts?.standing ?? []) : said.standing;
  return [...new Map(standing.map((order) => [order.id, orderLine(order)])).values()];
}

export function orderLine({ id, scope, reach, by, atMs, reason }: HaltOrder): string {
  const where = reach === 'local' ? ' on this node' : '';
  const at = atMs > 0 ? `, ${shortTime(atMs)}` : '';
  const said = `${describeScope(scope)}${where} by order ${id} from ${by}${at}: ${reason}`;
  return `${red('HALTED')} ${folded(said, 9)}`;
}
