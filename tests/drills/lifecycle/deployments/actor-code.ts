/** The actor code of a version. Every turn that writes adds an entry to the state, which is how the rules see it. */
import type { Clock } from '../../../../contracts/index.ts';
import type { Version } from './scenario.ts';

export interface Entry {
  readonly id: string;
  /** The number of the version that executed the turn. */
  readonly by: number;
  readonly atMs: number;
  /** The field that the turn has deleted. */
  readonly dropped?: string;
}

/** The reply of the method `read`. */
export interface Reading {
  readonly by: number;
  readonly entries: readonly Entry[];
  readonly state: Readonly<Record<string, unknown>>;
}

type State = Record<string, unknown>;

/** Each state version keeps the entries in another field, so code fails on a state that it cannot read. */
const fieldOf = (stateVersion: number): string => `entries${stateVersion}`;

function moved(state: State, from: number, to: number): State {
  const { [fieldOf(from)]: entries, ...rest } = state;
  return { ...rest, [fieldOf(to)]: entries };
}

const tableOf = <Name extends string | number, T>(
  names: readonly Name[],
  value: (name: Name) => T,
) => Object.fromEntries(names.map((name) => [name, value(name)]));

/** Returns what the version passes to `defineDurableActor`. Methods that write reply with the version's number. */
export function actorOf(version: Version, kind: string, clock: Pick<Clock, 'wallMs'>) {
  const { number: by, stateVersion, failsOn } = version;
  const field = fieldOf(stateVersion);
  const add = (state: State, { id, dropped }: Pick<Entry, 'id' | 'dropped'>): number => {
    (state[field] as Entry[]).push({ id, by, atMs: clock.wallMs(), ...(dropped && { dropped }) });
    return by;
  };
  /** Work with `asks` first calls the version's own method of that note, and waits for the reply. */
  const handle = async (state: State, { id, asks }, ctx): Promise<number> => {
    if (asks && version.kinds.includes('note'))
      await ctx.actor.ask('note', asks, version.methods[0], { id: `${id}-nested` });
    return add(state, { id });
  };
  const later = Array.from({ length: stateVersion - 1 }, (_, at) => at + 2);
  return {
    kind,
    version: stateVersion,
    // A simulated host executes no batches of turns.
    resident: false,
    readOnly: ['read'],
    state: (key: string): State => ({
      key,
      [field]: [],
      ...tableOf(version.fields, (name) => name),
    }),
    migrations: tableOf(later, (to) => (state: State) => {
      if (to === stateVersion && state.key === failsOn) throw new Error('this state is unexpected');
      return moved(state, to - 1, to);
    }),
    downMigrations: tableOf(
      version.waysBack,
      (from) => (state: State) => moved(state, from, from - 1),
    ),
    methods: {
      ...tableOf(['add', ...version.methods], () => handle),
      read: ({ [field]: entries, ...state }: State) => ({ by, entries, state }),
      drop: (state: State, { id, name }) => {
        const dropped = name in state ? name : undefined;
        delete state[name];
        return add(state, { id, dropped });
      },
      remind: (state: State, { id, ms, asks }, ctx) => {
        ctx.remind(
          `${version.reminders[0]}.${id}`,
          { afterMs: ms },
          { id: `${id}-due`, ...(asks && { asks }) },
        );
        return add(state, { id });
      },
      send: (state: State, { id, to }, ctx) => {
        const kind = version.kinds.includes(to.kind) ? to.kind : 'cart';
        ctx.send(kind, to.key, version.methods[0], { id: `${id}-due` });
        return add(state, { id });
      },
    },
    reminders: tableOf(
      version.reminders,
      () =>
        (state: State, { payload }, ctx) =>
          handle(state, payload, ctx),
    ),
  };
}
