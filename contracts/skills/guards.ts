/** The declarations of guards, which inspect what reaches or leaves a model. */
import Type from 'typebox';
import { canonicalJson } from '../values/canonical-json.ts';
import type { Guard, GuardPoint, GuardSettings } from './guard-types.ts';

export const GUARD_POINTS = ['prompt', 'result', 'call', 'answer'] as const satisfies GuardPoint[];
const GUARDS_MAX = 20;

const name = Type.String({
  minLength: 1,
  maxLength: 200,
  description: 'The skill or tool that decides.',
});

/** The schema of a list of guards. */
export const GuardsSchema = Type.Array(
  Type.Union([
    name,
    Type.Object(
      {
        name,
        on: Type.Optional(
          Type.Array(Type.Enum(GUARD_POINTS), {
            minItems: 1,
            description: 'What it inspects; default: everything.',
          }),
        ),
        options: Type.Optional(Type.Unknown({ description: 'Is passed to it as `options`.' })),
        wholeAnswer: Type.Optional(
          Type.Boolean({
            description: 'It sees a streamed answer whole, and not sentence by sentence.',
          }),
        ),
      },
      { additionalProperties: false },
    ),
  ]),
  {
    maxItems: GUARDS_MAX,
    description: 'The guards that inspect what reaches or leaves a model, in this order.',
  },
);

/** A guard of one call. */
export interface ActiveGuard extends GuardSettings {
  /** Resource limits declare it. It is then always a skill, so that the guarded code cannot serve a tool of its name. */
  readonly isOfLimits?: true;
}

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
