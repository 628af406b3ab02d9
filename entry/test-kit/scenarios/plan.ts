/** Turns a scenario, a profile and a seed into a schedule of faults. */

import { seededRandom } from '../../../chaos/environment/index.ts';
import {
  FAULTS,
  type FaultEvent,
  type FaultPlan,
  type Layout,
  readFaultPlan,
  scheduleWith,
} from '../../../chaos/index.ts';
import {
  DEFAULT_TENANT,
  type FaultScope,
  failure,
  type Random,
  type Result,
  success,
} from '../../../contracts/index.ts';
import { definedNames, type Release } from './releases.ts';
import type { Scenario, ScenarioCode } from './types.ts';

/** The names in an application at which a fault can be aimed. */
export type ScopeNames = Readonly<Record<keyof FaultScope, readonly string[]>>;

export const DEFAULT_CLIENTS = 20;
export const DEFAULT_FOR_MS = 30_000;
const DEFAULT_FAULTS = [
  'slow-calls',
  'failing-calls',
  'hanging-calls',
  'lost-answers',
  'kill-replica',
  'freeze-replica',
  'duplicate-messages',
  'late-messages',
  'deploy',
  'roll-back',
  'surge',
  'crash-node',
];
/** Each seed uses only some of the faults, because one can hide the effect of another. */
const SWARM = { share: 0.5, everyMs: 1_500 };

export const tenantsOf = ({ tenants }: Scenario): readonly string[] =>
  tenants ? Object.keys(tenants) : [DEFAULT_TENANT];

export const namesIn = (
  scenario: Scenario,
  releases: readonly Release[],
  { tools = {} }: ScenarioCode,
): ScopeNames => ({
  ...definedNames(releases),
  tool: Object.keys(tools),
  tenant: tenantsOf(scenario),
});

/** Returns the highest number of a node that a plan names. */
export const nodesNamedIn = ({ faults = [] }: FaultPlan): number =>
  Math.max(
    0,
    ...faults
      .flatMap(({ target }) => (target && 'names' in target ? target.names : []))
      .flatMap((name) => name.match(/(?<=n-)\d+/g) ?? [])
      .map(Number),
  );

/** Returns the plan for a list of faults. Fails with FAULT_PLAN_INVALID. */
export function planOf(faults: Scenario['faults'], source = 'the scenario'): Result<FaultPlan> {
  const names = faults?.filter((each) => typeof each === 'string') ?? DEFAULT_FAULTS;
  const plan = {
    version: 1,
    title: faults ? "the scenario's faults" : 'faults of the application and its nodes',
    faults: faults?.filter((each) => typeof each !== 'string') ?? [],
    ...(names.length > 0 && { draw: { faults: names, ...(faults ? {} : SWARM) } }),
  };
  return readFaultPlan(JSON.stringify(plan), source);
}

/** Returns whether a plan has a fault of the nodes' network, shared state or disks. */
export const needsCluster = ({ faults = [], draw }: FaultPlan): boolean =>
  [...faults.map(({ fault }) => fault), ...(draw?.faults ?? [])].some((name) => {
    const { scopes, isProcessFault, target } = FAULTS[name] ?? {};
    return !scopes && !isProcessFault && target !== 'thread' && name !== 'noop';
  });

/** Fails with FAULT_PLAN_INVALID if the plan aims at something that the application lacks. */
export function checkScopes({ faults = [] }: FaultPlan, names: ScopeNames): Result<void> {
  for (const [at, planned] of faults.entries())
    for (const [field, known] of Object.entries(names)) {
      const found = planned[field as keyof FaultScope];
      if (found === undefined || known.includes(found)) continue;
      const expected = known.length > 0 ? `one of ${known.join(', ')}` : `no ${field}`;
      const pointer = `/faults/${at}/${field}`;
      return failure('FAULT_PLAN_INVALID', {
        file: 'the faults of the scenario or the command',
        pointer,
        found,
        expected,
      });
    }
  return success(undefined);
}

/** Returns the plan's schedule, with many of the drawn faults aimed at one tool, actor kind or tenant. */
export function scenarioSchedule(
  plan: FaultPlan,
  layout: Layout,
  seed: number,
  names: ScopeNames,
): readonly FaultEvent[] {
  const random = seededRandom(plan.seed ?? seed).fork('scopes');
  const planned = new Set(plan.faults?.map(({ fault }) => fault));
  return scheduleWith(plan, layout, seed).map((event) => {
    const scope = planned.has(event.fault) ? {} : drawScope(event.fault, names, random);
    return Object.keys(scope).length > 0 ? { ...event, scope } : event;
  });
}

function drawScope(fault: string, names: ScopeNames, { next }: Random): FaultScope {
  const { scopes = [] } = FAULTS[fault] ?? {};
  const draw = (field: keyof FaultScope, chance: number): FaultScope | undefined => {
    const name = names[field][Math.floor(next() * names[field].length)];
    const isDrawn = name !== undefined && scopes.includes(field) && next() < chance;
    return isDrawn ? { [field]: name } : undefined;
  };
  // An actor's method throws only because of its own code, so callers need not expect that of every call.
  const ofActor = fault === 'failing-calls' ? undefined : draw('actorKind', 0.15);
  const isOfCalls = scopes.includes('workflow');
  return {
    ...(ofActor ?? (isOfCalls ? draw('tool', 0.5) : undefined)),
    ...(names.tenant.length > 1 && draw('tenant', 0.5)),
  };
}
