/** Finds the faults of an experiment that hit nothing, from the counters of the nodes. */
import {
  applicationHitName,
  DETAIL_PREFIX,
  type FaultHits,
  SCOPE_NAMES,
  serviceHitName,
} from '../../contracts/index.ts';
import type { FaultPlan, PlannedFault } from '../plans/fault-plan.ts';
import { describeScope, type FaultEvent } from '../plans/fault-schedule.ts';
import { PROCESS_HITS } from './environment.ts';

const CUT = 'packets cut';
const DELAYED = 'packets delayed';
const STATE_CUT = 'requests to the shared state cut off';

/** The counters that show the effect of each fault of the infrastructure. */
export const COUNTERS: Readonly<Record<string, readonly string[]>> = {
  ...Object.fromEntries(Object.entries(PROCESS_HITS).map(([fault, hit]) => [fault, [hit]])),
  bandwidth: [DELAYED],
  latency: [DELAYED],
  reorder: [DELAYED],
  loss: ['packets lost'],
  duplicate: ['packets repeated'],
  corrupt: ['packets corrupted'],
  'forged-packets': ['packets forged'],
  cut: [CUT],
  partition: [CUT],
  'long-partition': [CUT],
  'swizzle-clog': [CUT],
  isolate: [CUT, STATE_CUT],
  'cut-state': [STATE_CUT],
  'server-down': [PROCESS_HITS['pause-node']],
  'clock-drift': ['changes of the clock'],
  'clock-jump': ['changes of the clock'],
  'disk-full': ['writes refused by a full disk'],
  'disk-slow': ['flushes delayed'],
  'fill-memory': ['changes of free memory'],
  'hang-thread': ['standstills of threads'],
  'kill-thread': ['threads killed'],
  'kill-sandbox': ['sandbox hosts killed'],
  'kill-actor': ['system actors killed'],
  'slow-services': ['service calls delayed'],
  'failing-services': ['service calls refused'],
  'lying-services': ['answers of services replaced'],
};

function hasHit({ fault, service, scope }: FaultEvent, counters: ReadonlySet<string>): boolean {
  const names = COUNTERS[fault] ?? [applicationHitName(fault, scope)];
  const [effect = ''] = names;
  // Only service faults have detailed counters, and only on the nodes of this release.
  const hasDetails = counters.values().some((name) => name.startsWith(DETAIL_PREFIX + effect));
  return hasDetails
    ? counters.has(serviceHitName(effect, service, scope))
    : names.some((name) => counters.has(name));
}

const isEventOf = (planned: PlannedFault, { fault, service, scope = {} }: FaultEvent): boolean =>
  planned.fault === fault &&
  planned.service === service &&
  SCOPE_NAMES.every((name) => planned[name] === scope[name]);

function describe({ fault, service, scope }: FaultEvent): string {
  const limits = [...(service === undefined ? [] : [service]), ...describeScope(scope)];
  return limits.length > 0 ? `${fault} (${limits.join(', ')})` : fault;
}

/**
 * Describes each planned fault that was injected and hit nothing. The randomly drawn faults are
 * described together, and only if none of them hit.
 */
export function missedFaults(
  { faults: planned = [] }: FaultPlan,
  injected: readonly FaultEvent[],
  hits: readonly FaultHits[],
): readonly string[] {
  const counters = new Set(hits.flatMap((each) => Object.keys(each)));
  const { listed = [], drawn = [] } = Object.groupBy(
    injected.filter(({ fault }) => fault !== 'noop'),
    (event) => (planned.some((each) => isEventOf(each, event)) ? 'listed' : 'drawn'),
  );
  const missed = new Set(listed.filter((event) => !hasHit(event, counters)).map(describe));
  if (drawn.length > 0 && !drawn.some((event) => hasHit(event, counters)))
    missed.add(`the drawn faults (${[...new Set(drawn.map(describe))].join(', ')})`);
  return [...missed];
}
