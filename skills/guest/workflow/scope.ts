/** The async context of the code, which follows it across `await`, `then` and timers. */
import { perRun } from './run-state.ts';

/** A function that the bundler has put beside a call, so that its stack frame has that position. */
export type CallSite = <T>(act: () => T) => T;

export interface Scope {
  /** The code was called by `ctx.shield`. */
  readonly isShielded: boolean;
  /** Stands for the call of a message handler to which the code belongs. */
  readonly handling?: { hasContinued: boolean; readonly hasFailed?: true };
  /** The innermost call that the author's code awaits. */
  readonly site?: CallSite;
  /** The store of each `AsyncLocalStorage`. */
  readonly stores?: ReadonlyMap<object, unknown>;
}

export const ROOT_SCOPE: Scope = { isShielded: false };

const current = perRun(() => ({ scope: ROOT_SCOPE }));

export const currentScope = (): Scope => current().scope;

/** Nothing leaves a scope at the end of a microtask, so whatever continues the code must enter its own. */
export function enterScope(scope: Scope): void {
  current().scope = scope;
}

export function inScope<T>(scope: Scope, act: () => T): T {
  const outer = currentScope();
  enterScope(scope);
  try {
    return act();
  } finally {
    enterScope(outer);
  }
}

export const shielded = <T>(act: () => T): T =>
  inScope({ ...currentScope(), isShielded: true }, act);

/** Backs `AsyncLocalStorage`. */
export const stores = {
  get: (storage: object): unknown => currentScope().stores?.get(storage),
  run: <T>(storage: object, store: unknown, act: () => T): T =>
    inScope({ ...currentScope(), stores: new Map(currentScope().stores).set(storage, store) }, act),
};
