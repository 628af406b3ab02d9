/**
 * Connects what an npm package does with the author's call that it serves. V8's async stack traces end at
 * the lazy promises of most SDKs, so they would name only the package's own lines.
 */
import { perRun } from './run-state.ts';
import { type CallSite, currentScope, enterScope, type Scope } from './scope.ts';

const ofErrors = perRun(() => new WeakMap<object, CallSite>());

/** The scopes around the awaited calls that are being evaluated. The stack still has their callers. */
const outerScopes = perRun(() => new WeakMap<Scope, Scope>());

/** Precedes a call that the author's code awaits. */
export function enterSite(site: CallSite): Scope {
  const outer = currentScope();
  const inner = { ...outer, site };
  outerScopes().set(inner, outer);
  enterScope(inner);
  return inner;
}

/** Follows that call, and passes on its value. */
export function leaveSite<Value>(inner: Scope, value: Value): Value {
  if (currentScope() === inner) enterScope(outerScopes().get(inner) ?? inner);
  outerScopes().delete(inner);
  return value;
}

/** Calls `act` with the author's call on the stack. */
export function atSite<T>(act: () => T): T {
  const scope = currentScope();
  return scope.site && !outerScopes().has(scope) ? scope.site(act) : act();
}

/** Passes on a value that a package throws. */
export function thrownAtSite<Value>(thrown: Value): Value {
  const { site } = currentScope();
  if (site && typeof thrown === 'object' && thrown && !ofErrors().has(thrown))
    ofErrors().set(thrown, site);
  return thrown;
}

/** Returns the stack frame of the author's call in which a package threw, with its line break. */
export function siteFrameOf(thrown: unknown): string {
  const stack = ofErrors().get(thrown as object)?.(() => String(new Error().stack));
  return stack?.match(/\n.*/g)?.[1] ?? '';
}
