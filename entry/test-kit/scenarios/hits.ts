/** Decides whether the faults of a plan have had an effect. An experiment whose fault hit nothing has shown nothing. */
import { describeScope, type FaultPlan, scopeOf } from '../../../chaos/index.ts';
import type { FaultScope } from '../../../contracts/index.ts';

/** Names a fault with its scope, such as `lost-answers (tool charge)`. */
export function hitName(fault: string, scope: FaultScope | undefined): string {
  const parts = describeScope(scope && scopeOf(scope));
  return parts.length > 0 ? `${fault} (${parts.join(', ')})` : fault;
}

/** Returns why the plan has had no effect, given the names of the faults that have hit something. */
export function faultsWithoutEffect(plan: FaultPlan, hits: ReadonlySet<string>): readonly string[] {
  const planned = new Set(plan.faults?.map((each) => hitName(each.fault, each)));
  const missed = [...planned.difference(hits)].map((name) => `the fault ${name} hit nothing`);
  const isDrawIdle = plan.draw !== undefined && hits.size === 0;
  return isDrawIdle ? [...missed, 'none of the drawn faults hit anything'] : missed;
}
