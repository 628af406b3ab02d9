/** Formats the table of a cluster's members, and the words that it shares with that of a group. */
import { memberState } from '../../api/control/members.ts';
import { printable } from '../../contracts/index.ts';
import type { ClusterNode } from '../../runtime/index.ts';
import { addressed } from '../shared/hints.ts';
import { green, red, wrap } from '../shared/output.ts';
import { table } from '../shared/table.ts';

const HEADER = ['name', 'node', 'state', 'up', 'runs', 'memory', 'version'];
/** Nodes of earlier releases use the first wording. */
const HALTED = /^(it|the node) is halted/;
const BAD: ReadonlySet<string> = new Set([
  'failed',
  'waiting',
  'unresponsive',
  'halted',
  'unhealthy',
  'dead',
]);

/** A node that responds but accepts no work is not shown as ready. */
export function shownState(state: string, troubles: readonly string[] = []): string {
  if (state !== 'ready' || troubles.length === 0) return state;
  return troubles.some((each) => HALTED.test(each)) ? 'halted' : 'unhealthy';
}

export const shownMemberState = (member: ClusterNode): string =>
  shownState(memberState(member), member.overview?.troubles);

/** `isCutOff` says that the node which has listed them has no connection to NATS. */
export function memberLines(members: readonly ClusterNode[], isCutOff = false): readonly string[] {
  const unreachable = isCutOff
    ? 'may be running. A node cannot see the others without NATS'
    : addressed('unreachable. If it is gone for good, run `skein members remove`');
  const rows = members.map((member) => {
    const { uptimeMs, activity } = member.overview ?? {};
    return [
      printable(member.name === member.node ? '-' : member.name),
      member.node,
      tint(printable(shownMemberState(member))),
      uptimeMs === undefined ? '-' : formatUptime(uptimeMs),
      String(activity?.activeRuns ?? '-'),
      activity ? `${Math.round(activity.residentBytes / 2 ** 20)} MB` : '-',
      printable(activity?.version ?? '-'),
    ];
  });
  const problems = members.map(({ name, status, overview, problem }) => ({
    name,
    problems: overview
      ? [...overview.troubles, ...overview.warnings]
      : status === 'dead'
        ? [unreachable]
        : [problem ?? []].flat(),
  }));
  return [
    ...table(rows, { header: HEADER, indent: 2, gap: 1 }),
    ...labelLines(members),
    ...problemLines(problems),
  ];
}

/** Lists problems, with one line for all nodes that share one. */
export function problemLines(
  nodes: readonly { readonly name: string; readonly problems: readonly string[] }[],
): readonly string[] {
  const names = new Map<string, string[]>();
  for (const { name, problems } of nodes)
    for (const each of problems) names.set(each, [...(names.get(each) ?? []), name]);
  return [...names].map(([why, who]) => `  ${wrap(printable(`${who.join(', ')}: ${why}`), 4)}`);
}

/** Labels get their own lines, because a table of nodes already fills 80 columns. */
export const labelLines = (
  nodes: readonly { readonly name: string; readonly labels?: Readonly<Record<string, string>> }[],
): readonly string[] =>
  nodes.flatMap(({ name, labels = {} }) => {
    const text = Object.entries(labels).map(([label, value]) => `${label}=${value}`);
    return text.length > 0
      ? [`  ${wrap(printable(`labels of ${name}: ${text.join(', ')}`), 4)}`]
      : [];
  });

export function formatUptime(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  if (minutes < 1) return `${Math.floor(ms / 1_000)} s`;
  if (minutes < 60) return `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? `${hours} h` : `${Math.floor(hours / 24)} days`;
}

export function tint(state: string): string {
  if (state === 'ready') return green(state);
  return BAD.has(state) ? red(state) : state;
}
