/** Reduces a failing scenario until no single simplification keeps it failing. */
import { minimize } from '../../../chaos/index.ts';
import type { Scenario } from './scenario.ts';

const OPTIONAL = ['priority', 'retries', 'hasHandlers', 'scheduledRunMs'];

type Fails<T> = (candidate: T) => Promise<boolean>;

/** Removes items, replaces each parallel step that has one branch by that branch, and then reduces the remaining items. */
async function reduceList(list: readonly unknown[], fails: Fails<unknown>): Promise<unknown> {
  let items = await minimize(list, fails);
  for (let at = 0; at < items.length; at++) {
    const { branches } = items[at] as { branches?: unknown[][] };
    const flat = branches?.length === 1 && items.toSpliced(at, 1, ...branches[0]);
    if (flat && (await fails(flat))) items = flat;
  }
  for (const [at, item] of items.entries())
    items = items.with(at, await reduce(item, (smaller) => fails(items.with(at, smaller))));
  return items;
}

/** Removes optional fields, and reduces the others. */
async function reduceObject(object: object, fails: Fails<unknown>): Promise<unknown> {
  let fields = object;
  for (const [name, field] of Object.entries(object)) {
    const failsWith: Fails<unknown> = (smaller) => fails({ ...fields, [name]: smaller });
    const isNeedless =
      OPTIONAL.includes(name) && field !== undefined && (await failsWith(undefined));
    fields = { ...fields, [name]: isNeedless ? undefined : await reduce(field, failsWith) };
  }
  return fields;
}

async function reduce(value: unknown, fails: Fails<unknown>): Promise<unknown> {
  if (Array.isArray(value)) return reduceList(value, fails);
  return typeof value === 'object' && value !== null ? reduceObject(value, fails) : value;
}

/** What the scenarios of both families have. */
export type AnyScenario = Pick<Scenario, 'seed' | 'members' | 'operations'> &
  Partial<Pick<Scenario, 'hasInvoice'>>;

export async function shrink<S extends AnyScenario>(scenario: S, fails: Fails<S>): Promise<S> {
  let smallest = scenario;
  const adopts: Fails<S> = async (candidate) => {
    const isFailing = await fails(candidate);
    if (isFailing) smallest = candidate;
    return isFailing;
  };
  if (smallest.members > 1) await adopts({ ...smallest, members: 1 });
  if (smallest.hasInvoice === false) await adopts({ ...smallest, hasInvoice: true });
  await reduce(smallest, adopts);
  return smallest === scenario ? scenario : shrink(smallest, fails);
}
