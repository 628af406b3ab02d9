/** Weighs the words of a skill's manifest, against which a clause is matched. */
import { compare } from 'semver';
import type { SkillManifest } from '../../../contracts/index.ts';
import { fieldsOf } from './fields.ts';
import { stemOf, stemsIn, termFor } from './words.ts';

const NAME_WEIGHT = 3;
/** A description starts with the verb for what its skill does, so that word counts more than the rest. */
const VERB_WEIGHT = 2;
const DESCRIPTION_WEIGHT = 1;
const REQUIRED_FIELD_WEIGHT = 1;
/** A skill that has the goal's own word wins over one that has a synonym in the same place. */
const SYNONYM_FACTOR = 0.75;

/** A skill, and the weight of each stem in its manifest. */
export interface Candidate {
  readonly skill: SkillManifest;
  readonly weights: ReadonlyMap<string, number>;
}

/** Returns the candidates in the order that breaks ties: by name, and then the highest version first. */
export const candidatesOf = (skills: readonly SkillManifest[]): readonly Candidate[] =>
  skills
    .toSorted((a, b) =>
      a.name === b.name ? compare(b.version, a.version) : a.name < b.name ? -1 : 1,
    )
    .map((skill) => ({ skill, weights: weightsOf(skill) }));

function weightsOf({ name, description, input }: SkillManifest): ReadonlyMap<string, number> {
  const described = stemsIn(description);
  const required = fieldsOf(input).filter(({ isRequired }) => isRequired);
  const weights = new Map<string, number>();
  for (const { name: field } of required) weights.set(stemOf(field), REQUIRED_FIELD_WEIGHT);
  for (const stem of described) weights.set(stem, DESCRIPTION_WEIGHT);
  for (const stem of described.slice(0, 1)) weights.set(stem, VERB_WEIGHT);
  for (const stem of new Set(stemsIn(name)))
    weights.set(stem, NAME_WEIGHT + (weights.has(stem) ? DESCRIPTION_WEIGHT : 0));
  return weights;
}

/** Returns how much a stem speaks for a candidate, or 0 if its manifest has nothing like it. */
export function weightOf(stem: string, { weights }: Candidate): number {
  const ofSynonym = weights.get(termFor(stem) ?? stem) ?? 0;
  return Math.max(weights.get(stem) ?? 0, SYNONYM_FACTOR * ofSynonym);
}
