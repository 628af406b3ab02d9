/** The async context of the code, which follows it across `await`, `then` and timers. */

export interface Scope {
  /** The code was called by `ctx.shield`. */
  readonly isShielded: boolean;
  /** Stands for the call of a message handler to which the code belongs. */
  readonly handling?: { hasContinued: boolean; readonly hasFailed?: true };
}

export const ROOT_SCOPE: Scope = { isShielded: false };

let current = ROOT_SCOPE;

export const currentScope = (): Scope => current;

/** Nothing leaves a scope at the end of a microtask, so whatever continues the code must enter its own. */
export function enterScope(scope: Scope): void {
  current = scope;
}

export function inScope<T>(scope: Scope, act: () => T): T {
  const outer = current;
  current = scope;
  try {
    return act();
  } finally {
    current = outer;
  }
}

export const shielded = <T>(act: () => T): T => inScope({ ...current, isShielded: true }, act);
