/** Chooses the nodes to which a call is offered, and their order. This module is pure. */
import { hash } from 'node:crypto';
import {
  isGone,
  type MemberReport,
  type NodeLabels,
  place,
  weightUnderLoad,
} from '../../cluster/index.ts';
import type { NodeId, StepPlace } from '../../contracts/index.ts';
import { CONTESTED, OWN_OPERATOR } from '../../transport/index.ts';
import type { Invocation } from '../execution.ts';

export interface CallSite {
  readonly self: NodeId;
  /** The members, including this node. */
  readonly members: readonly MemberReport[];
  /** The task name, which spreads calls over equally eligible nodes. */
  readonly task: string;
  /** The step's placement constraints, if it has any. */
  readonly place: StepPlace | undefined;
  readonly canRunHere: boolean;
  /** This node is at capacity. */
  readonly isBusyHere: boolean;
  /** Nodes to avoid if another is available. */
  readonly avoid: readonly NodeId[];
}

/** A node with at least this load is not offered work just because this node is busy. */
const BUSY_LOAD = 0.75;

/** Returns the eligible nodes, best first, including this one if it may run the call. */
export function nodesFor(site: CallSite): readonly NodeId[] {
  const { self, members, canRunHere, isBusyHere, avoid } = site;
  const { labels = {}, elsewhere = false } = site.place ?? {};
  const fit = members.filter((member) => !isGone(member) && hasLabels(member, site.place));
  const isFitHere =
    canRunHere &&
    !elsewhere &&
    (fit.some(({ node }) => node === self) || Object.keys(labels).length === 0);
  if (isFitHere && !isBusyHere) return [self];
  const others = ranked(
    fit.filter(({ node, facts }) => node !== self && facts.state === 'ready'),
    site.task,
  );
  if (!isFitHere) return moveToEnd(others, avoid);
  const free = others.filter((node) => loadOf(members, node) < BUSY_LOAD);
  return [...moveToEnd(free, avoid), self];
}

/**
 * Returns whether only checkpoints keep a crash from doubling a call's asks and conditional writes.
 * A delegated call takes none, so such a call stays on a busy node.
 */
export function needsCheckpoints({ skill, checkpointTo }: Invocation): boolean {
  const { effects, capabilities: { kv, actor } = {} } = skill.manifest;
  return checkpointTo !== undefined && effects === undefined && Boolean(kv || actor);
}

/** Returns another node that could run a call if it took work. */
export const restingNodeFor = (
  wanted: StepPlace | undefined,
  members: readonly MemberReport[],
  self: NodeId,
): NodeId | undefined =>
  members.find(
    (member) =>
      member.node !== self &&
      !isGone(member) &&
      member.facts.state !== 'ready' &&
      hasLabels(member, wanted),
  )?.node;

/** Returns a node whose recorded labels match, and that is not among the live members. */
export const absentNodeFor = (
  { labels: wanted = {} }: StepPlace,
  recorded: NodeLabels,
  members: readonly MemberReport[],
): NodeId | undefined =>
  [...recorded].find(
    ([node, labels]) =>
      !members.some((member) => member.node === node && !isGone(member)) &&
      Object.entries(wanted).every(([name, value]) => labels[name] === value),
  )?.[0];

/** Returns whether a member has every label that a step's `place` requires. */
export const hasLabels = ({ facts }: MemberReport, { labels = {} }: StepPlace = {}): boolean =>
  Object.entries(labels).every(([name, value]) => facts.labels[name] === value);

export interface ReplicaSite extends Pick<CallSite, 'self' | 'canRunHere'> {
  /** The node that made the original execution. */
  readonly worker: NodeId;
  readonly replica: number;
  /** A random seed that is the same for all replicas of a call, and known only to this node. */
  readonly lot: string;
  readonly operatorOf: (node: NodeId) => string | undefined;
}

/**
 * Returns the eligible nodes that may run a replica. Each other operator gets at most one vote, and
 * the worker's operator has already had it.
 */
export function nodesForReplica(nodes: readonly NodeId[], site: ReplicaSite): readonly NodeId[] {
  const { self, worker, replica, lot, canRunHere } = site;
  const operatorOf = (node: NodeId) => (node === self ? OWN_OPERATOR : site.operatorOf(node));
  const others = new Set(nodes.map(operatorOf));
  others.delete(OWN_OPERATOR);
  if (others.size === 0) return nodes;
  if (operatorOf(worker) === CONTESTED) others.clear();
  for (const operator of [operatorOf(worker), CONTESTED]) others.delete(operator);
  const ticketOf = (operator: string | undefined) => hash('sha256', `${lot} ${operator}`);
  const ticket = [...others].map(ticketOf).sort()[replica];
  const drawn = nodes.filter((node) => ticketOf(operatorOf(node)) === ticket);
  const own = nodes.filter((node) => operatorOf(node) === OWN_OPERATOR);
  return [...new Set([...drawn, ...own, ...(canRunHere ? [self] : [])])];
}

/** Ranks nodes by rendezvous hashing, weighted by load. Suspected nodes come last. */
function ranked(members: readonly MemberReport[], task: string): readonly NodeId[] {
  const of = (status: MemberReport['status']) =>
    place(
      task,
      members
        .filter((member) => member.status === status)
        .map(({ node, facts: { labels, load } }) => ({
          node,
          labels,
          weight: weightUnderLoad({ capacity: 1, loadRatio: load }),
        })),
    ).map(({ node }) => node as NodeId);
  return [...of('alive'), ...of('suspect')];
}

const moveToEnd = (nodes: readonly NodeId[], last: readonly NodeId[]): readonly NodeId[] => [
  ...nodes.filter((node) => !last.includes(node)),
  ...nodes.filter((node) => last.includes(node)),
];

const loadOf = (members: readonly MemberReport[], node: NodeId): number =>
  members.find((member) => member.node === node)?.facts.load ?? 1;
