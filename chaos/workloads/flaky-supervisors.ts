/**
 * Supervisors with a low restart intensity over children that fail at random, for the restarts
 * checker.
 */
import { type ActorContext, defineActor } from '../../kernel/index.ts';
import { type RestartScope, type Strategy, supervisor } from '../../supervisor/index.ts';
import type { Fact } from '../facts/fact.ts';

export interface FlakyOptions {
  readonly emit: (fact: Fact) => void;
  readonly uniform: () => number;
  readonly isQuiet: () => boolean;
}

interface ChildArgs {
  /** The supervision group of the child. `place` is its index in that group. */
  readonly group: string;
  readonly place: number;
  readonly terms: FlakyOptions;
}

export const FLAKY_INTENSITY = { maxRestarts: 3, windowMs: 5_000 } as const;
const CHILDREN = 3;
const TICK_MS = 400;
const FAILURE_SHARE = 0.05;

const flakyChild = defineActor({
  kind: 'brittle',
  initial: (args: ChildArgs, ctx: ActorContext) => {
    ctx.every('tick', TICK_MS, 'tick');
    args.terms.emit({ kind: 'child started', group: args.group, place: args.place });
    return args;
  },
  receive: {
    tick: ({ group, place, terms }) => {
      if (terms.isQuiet() || terms.uniform() >= FAILURE_SHARE) return;
      terms.emit({ kind: 'child failed', group, place });
      throw new Error('brittle');
    },
  },
});

/** With `resume` no child is restarted, however often it fails. */
const SCOPES = ['one-for-one', 'one-for-all', 'rest-for-one', 'resume'] as const;

function strategyOf(scope: RestartScope | 'resume'): Strategy {
  const intensity = FLAKY_INTENSITY;
  if (scope !== 'resume') return { scope, intensity };
  return { scope: 'one-for-one', intensity, decide: () => 'resume' };
}

/** Each restart of the group gets a new name, so the checker tracks every supervisor separately. */
const flakyGroup = defineActor({
  kind: 'brittle-group',
  initial: (args: { readonly name: string; readonly terms: FlakyOptions }, ctx: ActorContext) => {
    const { terms } = args;
    const scope = SCOPES[Math.floor(terms.uniform() * SCOPES.length)] as (typeof SCOPES)[number];
    const group = `${args.name} ${++groups}`;
    terms.emit({ kind: 'group began', group, scope, children: CHILDREN });
    const strategy = strategyOf(scope);
    const children = Array.from({ length: CHILDREN }, (_, place) => ({
      name: `child-${place}`,
      actor: { definition: flakyChild, args: { group, place, terms } },
    }));
    ctx.spawn(supervisor, { strategy, children }, { name: 'supervisor' });
    return { group, terms };
  },
  receive: {},
  signals: {
    childFailed: (state, exit) => {
      state.terms.emit({ kind: 'group gave up', group: state.group });
      throw new Error(`gave up: ${exit.reason.kind}`);
    },
  },
});

let groups = 0;

/** Returns the child spec of a flaky group. Its parent must tolerate any number of failures. */
export function flakySpec(name: string, terms: FlakyOptions) {
  return { name: 'brittle', actor: { definition: flakyGroup, args: { name, terms } } };
}

export function resetFlakyGroups(): void {
  groups = 0;
}
