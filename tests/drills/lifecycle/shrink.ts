/** Reduces a failing scenario until no single simplification keeps it failing. */
import type { Scenario } from './scenario.ts';

const OPTIONAL = ['priority', 'retries', 'hasHandlers', 'scheduledRunMs'];

/** Yields copies of a value that lack a part of a list, a needless branch or an optional field. Large cuts come first. */
function* reductions(value: unknown): Generator<unknown> {
  if (Array.isArray(value)) {
    for (let size = Math.ceil(value.length / 2); size > 0; size = Math.floor(size / 2))
      for (let at = value.length - size; at >= 0; at -= size) yield value.toSpliced(at, size);
    for (const [at, item] of value.entries())
      if (item.branches?.length === 1) yield value.toSpliced(at, 1, ...item.branches[0]);
    for (const [at, item] of value.entries())
      for (const smaller of reductions(item)) yield value.with(at, smaller);
  } else if (typeof value === 'object' && value !== null) {
    for (const [name, field] of Object.entries(value)) {
      if (OPTIONAL.includes(name) && field !== undefined) yield { ...value, [name]: undefined };
      for (const smaller of reductions(field)) yield { ...value, [name]: smaller };
    }
  }
}

/** What the scenarios of both families have. */
export type AnyScenario = Pick<Scenario, 'seed' | 'members' | 'operations'> &
  Partial<Pick<Scenario, 'hasInvoice'>>;

const simplificationsOf = <S extends AnyScenario>(scenario: S): S[] => [
  ...(scenario.members > 1 ? [{ ...scenario, members: 1 }] : []),
  ...(scenario.hasInvoice === false ? [{ ...scenario, hasInvoice: true }] : []),
  ...(reductions(scenario) as Generator<S>),
];

export async function shrink<S extends AnyScenario>(
  scenario: S,
  fails: (candidate: S) => Promise<boolean>,
): Promise<S> {
  let smallest = scenario;
  let candidates = simplificationsOf(smallest);
  for (let at = 0; at < candidates.length;) {
    if (await fails(candidates[at])) {
      smallest = candidates[at];
      candidates = simplificationsOf(smallest);
    } else at++;
  }
  return smallest === scenario ? scenario : shrink(smallest, fails);
}
