/** Matches the scopes of faults. Every command loads this module, so it imports no schema. */
import type { FaultScope } from './application-faults.ts';

/** The fields of a `FaultScope`. */
export const SCOPE_NAMES: readonly (keyof FaultScope)[] = [
  'tool',
  'workflow',
  'actorKind',
  'tenant',
];

/** Returns whether some work has every name that a scope sets. */
export const matchesScope = (scope: FaultScope, work: FaultScope): boolean =>
  SCOPE_NAMES.every((name) => scope[name] === undefined || scope[name] === work[name]);

/** Returns whether a fault with this scope touches some work. Only a scope with `actorKind` touches an actor. */
export const isInScope = (scope: FaultScope, work: FaultScope): boolean =>
  scope.actorKind === work.actorKind && matchesScope(scope, work);
