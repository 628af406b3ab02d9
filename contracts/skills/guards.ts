/** The declarations of guards, which inspect what reaches or leaves a model. */
import { canonicalJson } from '../values/canonical-json.ts';
import type { Guard, GuardPoint, GuardSettings } from './guard-types.ts';

/** Everything that a guard can inspect. */
export const GUARD_POINTS = ['prompt', 'result', 'call', 'answer'] as const satisfies GuardPoint[];

/** A guard of one call. */
export interface ActiveGuard extends GuardSettings {
  /** Resource limits declare it. It is then always a skill, so that the guarded code cannot serve a tool of its name. */
  readonly isOfLimits?: true;
}

/** Returns the long form of a declaration. */
export const guardSettingsOf = (guard: Guard): GuardSettings =>
  typeof guard === 'string' ? { name: guard } : guard;

interface Declaring {
  readonly guards?: readonly Guard[] | undefined;
}

/** Returns whether a package, or any workflow in it, declares guards. */
export const hasGuards = (
  manifest: Declaring & { readonly workflow?: { readonly members?: readonly Declaring[] } },
): boolean =>
  [manifest, ...(manifest.workflow?.members ?? [])].some(({ guards = [] }) => guards.length > 0);

/** Joins lists of guards in their order, without repeats. */
export function joinGuards(
  ...lists: readonly (readonly (Guard | ActiveGuard)[] | undefined)[]
): readonly ActiveGuard[] {
  const all = lists.flatMap((list = []) => list.map(guardSettingsOf));
  return [...new Map(all.map((guard) => [canonicalJson(guard), guard])).values()];
}
