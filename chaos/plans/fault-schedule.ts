/**
 * A fault schedule is computed from the seed before anything runs, so it can be printed, replayed
 * and shrunk. It comes from a fault plan or from swarm testing, where each seed enables a random
 * subset of the faults.
 */
import {
  type FaultScope,
  type NodeId,
  type Random,
  SCOPE_NAMES,
  type ThreadName,
} from '../../contracts/index.ts';
import { seededRandom } from '../environment/index.ts';
import { type Attributes, disablesNode, type Fault } from '../faults/fault.ts';
import { FAULTS } from '../faults/fault-table.ts';
import type { FaultPlan, PlannedFault } from './fault-plan.ts';

/** One fault of a schedule. */
export interface FaultEvent {
  readonly atMs: number;
  readonly fault: string;
  /** `cluster`, `n-1`, `n-1/t1` or `n-1>n-2`. */
  readonly target: string;
  readonly attributes: Attributes;
  /** Limits a service fault to this host. */
  readonly service?: string;
  /** The system actor that `kill-actor` kills. */
  readonly actor?: string;
  /** Limits the fault to a part of an application. */
  readonly scope?: FaultScope;
  /** How long the fault lasts; 0 for an instantaneous fault. */
  readonly forMs: number;
}

/** The nodes and threads from which a schedule chooses its targets. */
export interface Layout {
  readonly nodeIds: readonly NodeId[];
  /** The threads of each node. */
  readonly threads: readonly ThreadName[];
  /** Nodes that are never chosen at random for a fault that disables a whole node. */
  readonly spared?: readonly NodeId[];
  /** The length of the fault phase. */
  readonly forMs: number;
}

const MEAN_MS = 2_500;
const SWARM_SHARE = 0.35;
const EVENTS_MAX = 10_000;

/** Describes a scheduled fault in one line. */
export const describeEvent = (event: FaultEvent): string => {
  const { atMs, fault, target, attributes, service, actor, scope, forMs } = event;
  const details = Object.entries(attributes).map(([name, value]) => `${name} ${value}`);
  if (service !== undefined) details.unshift(service);
  if (actor !== undefined) details.unshift(actor);
  const lasts = forMs > 0 ? [`for ${forMs} ms`] : [];
  const subject = scope && target === 'cluster' ? [] : [target];
  return `${fault} at ${atMs} ms: ${[...subject, ...describeScope(scope), ...details, ...lasts].join(', ')}`;
};

/** Describes each field of a scope, such as `tool charge`. */
export const describeScope = (scope: FaultScope = {}): readonly string[] =>
  Object.entries(scope).map(([name, value]) => `${name === 'actorKind' ? 'actor' : name} ${value}`);

/** Returns the scope of a planned fault, or undefined if it names none. */
export function scopeOf(planned: FaultScope): FaultScope | undefined {
  const named = SCOPE_NAMES.filter((name) => planned[name] !== undefined);
  return named.length > 0
    ? Object.fromEntries(named.map((name) => [name, planned[name]]))
    : undefined;
}

/**
 * Returns the faults in `names`. By default, picks each fault that is not rare with a probability
 * of about one third.
 */
export function drawFaults(random: Random, names?: readonly string[]): readonly Fault[] {
  if (names) return names.flatMap((name) => FAULTS[name] ?? []);
  return Object.values(FAULTS).filter(({ isRare }) => !isRare && random.next() < SWARM_SHARE);
}

export function drawSchedule(
  faults: readonly Fault[],
  layout: Layout,
  random: Random,
  meanMs = MEAN_MS,
): readonly FaultEvent[] {
  const events: FaultEvent[] = [];
  if (faults.length === 0) return events;
  for (let atMs = random.next() * meanMs; atMs < layout.forMs;) {
    const fault = pick(faults, random) as Fault;
    const drawn = pick(targetsOf(fault, layout), random);
    const target = followedTarget(fault, atMs, events) ?? drawn;
    const [min, max] = fault.lastsMs ?? [0, 0];
    const forMs = Math.round(min + random.next() * (max - min));
    const attributes = fault.draw(random);
    if (target !== undefined)
      events.push({ atMs: Math.round(atMs), fault: fault.name, target, attributes, forMs });
    atMs -= Math.log(1 - random.next()) * meanMs;
  }
  return events;
}

/** Returns the target of the active fault that this one `follows`, if there is one. */
const followedTarget = (
  { follows }: Fault,
  nowMs: number,
  events: readonly FaultEvent[],
): string | undefined =>
  events.findLast(
    ({ fault, atMs, forMs }) => fault === follows && atMs <= nowMs && nowMs < atMs + forMs,
  )?.target;

/**
 * Returns the schedule for a plan and a seed. Simulations and live experiments get the same one.
 */
export const scheduleWith = (
  plan: FaultPlan,
  layout: Layout,
  seed: number,
): readonly FaultEvent[] =>
  scheduleOf(
    plan,
    layout,
    plan.seed === undefined ? seededRandom(seed).fork('swarm') : seededRandom(plan.seed),
  );

/** Resolves the plan's target selectors and drops the events that would exceed its blast radius. */
export function scheduleOf(plan: FaultPlan, layout: Layout, random: Random): readonly FaultEvent[] {
  const planned = plan.faults ?? [];
  const events = planned.flatMap((each) => eventsOf(each, layout, random));
  if (plan.draw) {
    const { faults, share = 1, everyMs } = plan.draw;
    const drawn = drawFaults(random, faults).filter(() => random.next() < share);
    events.push(...drawSchedule(drawn, layout, random, everyMs));
  }
  const inTime = events.sort((a, b) => a.atMs - b.atMs).slice(0, EVENTS_MAX);
  return withinRadius(inTime, plan.blastRadius?.nodes ?? layout.nodeIds.length);
}

function eventsOf(planned: PlannedFault, layout: Layout, random: Random): readonly FaultEvent[] {
  const { fault: name, atMs = 0, everyMs, forMs = 0, probability = 1, service, actor } = planned;
  const fault = FAULTS[name] as Fault;
  const scope = scopeOf(planned);
  const events: FaultEvent[] = [];
  for (let at = atMs; at < layout.forMs; at += everyMs ?? Number.POSITIVE_INFINITY) {
    if (random.next() >= probability) continue;
    const attributes = { ...requiredAttributes(fault, fault.draw(random)), ...planned.attributes };
    for (const target of selectTargets(planned, fault, layout, random)) {
      events.push({
        atMs: at,
        fault: name,
        target,
        attributes,
        forMs,
        ...(service !== undefined && { service }),
        ...(actor !== undefined && { actor }),
        ...(scope && { scope }),
      });
    }
  }
  return events;
}

/**
 * Keeps only the required attributes of a draw, because an omitted optional attribute means "all".
 */
function requiredAttributes(fault: Fault, drawn: Attributes): Attributes {
  const { required = [] } = fault.attributes as { readonly required?: readonly string[] };
  return Object.fromEntries(Object.entries(drawn).filter(([name]) => required.includes(name)));
}

/** Returns the named targets, or `any` random ones. The default is one random target. */
function selectTargets(
  { target }: PlannedFault,
  fault: Fault,
  layout: Layout,
  random: Random,
): readonly string[] {
  const all = [...targetsOf(fault, layout)];
  if (target === undefined) return all.splice(Math.floor(random.next() * all.length), 1);
  if ('names' in target) return target.names;
  const count = Math.min(target.any, all.length);
  return Array.from(
    { length: count },
    () => all.splice(random.next() * all.length, 1)[0] as string,
  );
}

function targetsOf(fault: Fault, { nodeIds, threads, spared = [] }: Layout): readonly string[] {
  switch (fault.target) {
    case 'cluster':
      return ['cluster'];
    case 'node':
      return disablesNode(fault) ? nodeIds.filter((node) => !spared.includes(node)) : nodeIds;
    case 'thread':
      return nodeIds.flatMap((node) => threads.map((thread) => `${node}/${thread}`));
    case 'link':
      return nodeIds.flatMap((node) =>
        nodeIds.filter((to) => to !== node).map((to) => `${node}>${to}`),
      );
  }
}

export const nodesIn = (target: string): readonly string[] =>
  target === 'cluster' ? [] : [target.split(/[/>]/, 1)[0] as string];

function withinRadius(events: readonly FaultEvent[], nodesMax: number): readonly FaultEvent[] {
  const kept: FaultEvent[] = [];
  for (const event of events) {
    const active = kept.filter(({ atMs, forMs }) => atMs + forMs >= event.atMs);
    const touched = new Set([...active, event].flatMap(({ target }) => nodesIn(target)));
    if (touched.size <= nodesMax) kept.push(event);
  }
  return kept;
}

const pick = <T>(from: readonly T[], random: Random): T | undefined =>
  from[Math.floor(random.next() * from.length)];
