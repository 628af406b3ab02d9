/** A scenario of one tenant's deployments. It is plain data, so that it can be printed, shrunk and replayed. */
import type { AnyScenario } from '../shrink.ts';

/** Describes the code of a version. A handler is renamed by giving it another name than the version before. */
export interface Version {
  readonly number: number;
  /** The version has the migrations from 1 up to this state version. */
  readonly stateVersion: number;
  /** The state versions from which it has a down migration. */
  readonly waysBack: readonly number[];
  /** Its last migration throws for the actors with this key. */
  readonly failsOn?: string;
  /** The fields of the initial state. The default of each is its name. */
  readonly fields: readonly string[];
  /** Every version has `cart`. */
  readonly kinds: readonly string[];
  /** The methods beside those of all versions. The version's runs and durable messages call the first. */
  readonly methods: readonly string[];
  /** The handlers of reminders. The version sets reminders for the first. */
  readonly reminders: readonly string[];
  /** The workflow that subscribes to the event, if any does. */
  readonly subscriber?: string;
  /** The workflows beside `order` and the subscriber. Schedules start the first. */
  readonly workflows: readonly string[];
}

export interface Scenario extends AnyScenario {
  readonly first: Version;
  /** The scenario ends with over an hour in which upkeep must delete the old versions. */
  readonly awaitsDeletion?: boolean;
}

export const TENANT = 'acme';
export const EVENT = 'paid';
export const KINDS = ['cart', 'note'];
export const KEYS = ['a', 'b', 'c'];
export const FIELDS = ['x', 'y', 'z'];
/** The highest value of the quota `runsAtOnce`. */
export const RUNS_MAX = 999;
export const SCHEDULE_MS = 180_000;
/** A scenario has at most this many versions, each of which can introduce a new name. */
export const VERSIONS_MAX = 9;

export const workflowsOf = ({ subscriber, workflows }: Version): string[] => [
  ...new Set(['order', ...workflows, ...(subscriber ? [subscriber] : [])]),
];

/** Returns a correct version that has every handler of the others, and can read every state. */
export function finalVersion(versions: readonly Version[]): Version {
  const all = (namesOf: (version: Version) => readonly string[]) => [
    ...new Set(versions.flatMap(namesOf)),
  ];
  return {
    number: VERSIONS_MAX + 1,
    stateVersion: Math.max(...versions.map(({ stateVersion }) => stateVersion)),
    waysBack: [],
    fields: FIELDS,
    kinds: KINDS,
    methods: all(({ methods }) => methods),
    reminders: all(({ reminders }) => reminders),
    workflows: all(workflowsOf),
  };
}

/** Without a cart, a method or a reminder, a version's own code is wrong, and would violate the rules by itself. */
export const isValid = ({ first, operations }: Scenario): boolean =>
  [first, ...operations.flatMap(({ version }) => (version as Version | undefined) ?? [])].every(
    ({ kinds, methods, reminders }) =>
      kinds.includes('cart') && methods.length > 0 && reminders.length > 0,
  );
