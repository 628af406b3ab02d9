/** Sorts failures into groups that have one cause. */
import { maskedMessage } from '../errors/masked-message.ts';
import { catalogEntryOf } from './diagnosis.ts';
import { areAlike, type Gist, gistOf } from './likeness.ts';

/** `message` groups messages that differ only in numbers, IDs and quoted text. `likeness` also groups other wordings. */
export const GROUPINGS = ['likeness', 'message'] as const;
/** How the messages of failures are grouped. */
export type Grouping = (typeof GROUPINGS)[number];

/** What grouping reads of a failure. */
export interface GroupedFacts {
  /** Failures in different places, such as two steps or two tenants, never share a group. */
  readonly place: string;
  readonly code: string;
  readonly message: string;
  /** The HTTP status of the error that was thrown. */
  readonly status?: number | undefined;
}

interface Group<T> {
  readonly items: T[];
  /** That of the first message. Others are compared only with it, so that a group cannot drift. */
  readonly gist: Gist;
}

const WORDINGS_MAX = 3;

/** Returns the groups in the order of their first items. An exact match is tried first, then the catalog, then likeness. */
export function groupFailures<T>(
  items: readonly T[],
  factsOf: (item: T) => GroupedFacts,
  grouping: Grouping,
): readonly (readonly [T, ...T[]])[] {
  const groups: Group<T>[] = [];
  const exact = new Map<string, Group<T>>();
  const byScope = new Map<string, Group<T>[]>();
  for (const item of items) {
    const { place, code, message, status } = factsOf(item);
    const [id, entry] = catalogEntryOf(code, message, status) ?? [];
    // The mask hides statuses and quoted responses, so the catalog has to keep those apart.
    const scope = JSON.stringify([place, code, id]);
    const key = scope + maskedMessage(message);
    let group = exact.get(key);
    if (!group) {
      const gist = gistOf(message);
      const near = byScope.getOrInsert(scope, []);
      const isOneCause = entry !== undefined && !entry.isBroad;
      if (grouping === 'likeness')
        group = near.find((each) => isOneCause || areAlike(each.gist, gist));
      if (!group) {
        group = { items: [], gist };
        near.push(group);
        groups.push(group);
      }
      exact.set(key, group);
    }
    group.items.push(item);
  }
  return groups.map((group) => group.items as [T, ...T[]]);
}

/** Returns a few messages of a group that are worded unlike its first, so that a wrong grouping hides nothing. */
export function otherWordings(messages: readonly string[]): readonly string[] {
  const distinct = Map.groupBy(messages.filter(Boolean), maskedMessage).values();
  return Array.from(distinct, ([first = '']) => first).slice(1, 1 + WORDINGS_MAX);
}
