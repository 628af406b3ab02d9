/** Counts durable actors and their pending work, so that a deploy knows which code they still need. */
import type { Reminder } from './reminders.ts';
import { FIELD, withPrefix } from './storage/fields.ts';
import type { RowView } from './storage/row-view.ts';

/** The actors that have one state version. */
export interface CensusGroup {
  readonly stateVersion: number;
  readonly actors: number;
  /** The keys of a few of them. */
  readonly sample: readonly string[];
  /** The number of actors that each code has written last. */
  readonly writers: Counts;
  /** The number of pending reminders and of failed durable messages for each handler. */
  readonly reminders: Counts;
  readonly messages: Counts;
}

/** The actors of one kind, by their state version. */
export type Census = readonly CensusGroup[];

export interface CensusRequest {
  readonly prefix: string;
  readonly after: string;
  /** The reminder handlers to count by. `close` also stands for `close.1`. Any other reminder is left out. */
  readonly handlers: readonly string[];
}

export interface CensusPage {
  readonly groups: Census;
  /** The `after` of the next page, or null. */
  readonly next: string | null;
}

type Counts = readonly (readonly [name: string, count: number])[];

/** The record and the envelope of a durable actor, as far as they are read here. */
type StoredRecord = {
  readonly state?: { readonly stateVersion?: number; readonly $fields?: { readonly code: string } };
};
type StoredMessage = {
  readonly payload?: { readonly type?: string; readonly disconnected?: object };
};

/** A page ends at this much work, because the partition's other requests wait for it. */
const PAGE_ROWS = 1_000;
const PAGE_LENGTH = 2_000_000;
const SAMPLE_SIZE = 50;

export function countPage(
  keys: Iterable<string>,
  viewOf: (key: string) => RowView,
  handlers: readonly string[],
): CensusPage {
  const each: CensusGroup[] = [];
  let [rows, length] = [0, 0];
  const parse = <T>(text: string): T => {
    rows++;
    length += text.length;
    return JSON.parse(text);
  };
  const handlerOf = (name: string): string | undefined =>
    [name, name.split('.')[0]].find((known = '') => handlers.includes(known));
  for (const key of keys) {
    const view = viewOf(key);
    const countsOf = <T>(prefix: string, nameOf: (value: T) => string | undefined): Counts =>
      Array.from(view.range(withPrefix(prefix)), ([, text]) => nameOf(parse(text)))
        .filter((name) => name !== undefined)
        .map((name) => [name, 1]);
    const { stateVersion = 1, $fields } =
      parse<StoredRecord>(view.get(FIELD.state) ?? '{}').state ?? {};
    each.push({
      stateVersion,
      writers: $fields ? [[$fields.code, 1]] : [],
      actors: 1,
      sample: [key],
      reminders: countsOf<Reminder>(FIELD.reminder, ({ name }) => handlerOf(name)),
      // The end of a connection needs no method: code without `onDisconnect` ignores it.
      messages: countsOf<StoredMessage>(FIELD.failedMessage, ({ payload }) =>
        payload?.disconnected ? undefined : payload?.type,
      ),
    });
    if (rows >= PAGE_ROWS || length >= PAGE_LENGTH) return { groups: mergeCensus(each), next: key };
  }
  return { groups: mergeCensus(each), next: null };
}

/** Returns one group for each state version, in ascending order. */
export const mergeCensus = (groups: Census): Census =>
  Array.from(
    Map.groupBy(groups, ({ stateVersion }) => stateVersion),
    ([stateVersion, alike]): CensusGroup => ({
      stateVersion,
      actors: alike.reduce((sum, { actors }) => sum + actors, 0),
      sample: spreadOver(alike.flatMap(({ sample }) => sample).sort()),
      writers: summed(alike.flatMap(({ writers }) => writers)),
      reminders: summed(alike.flatMap(({ reminders }) => reminders)),
      messages: summed(alike.flatMap(({ messages }) => messages)),
    }),
  ).sort((a, b) => a.stateVersion - b.stateVersion);

/** Keys that are close to each other often have alike states, so the sample takes them from the whole range. */
function spreadOver(keys: readonly string[]): readonly string[] {
  const step = keys.length / SAMPLE_SIZE;
  return step <= 1
    ? keys
    : Array.from({ length: SAMPLE_SIZE }, (_, at) => keys[Math.floor(at * step)] ?? '');
}

function summed(counts: Counts): Counts {
  const sums = new Map<string, number>();
  for (const [name, count] of counts) sums.set(name, (sums.get(name) ?? 0) + count);
  return [...sums];
}
