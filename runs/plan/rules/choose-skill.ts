/** Chooses the skill whose manifest best matches the words of a clause. */
import { type Candidate, weightOf } from './candidates.ts';
import { valuesOf } from './clause-values.ts';
import type { Clause } from './clauses.ts';
import { inputFieldsOf } from './fields.ts';
import { stemsIn } from './words.ts';

/** Reading a clause's values takes time for each skill, so only this many of a tie are compared. */
const TIED_MAX = 10;

/**
 * Returns the candidate with the highest score, or undefined if no word matches any. Of several, it
 * returns the one whose fields the clause fills best.
 */
export function chooseSkill(
  clause: Clause,
  candidates: readonly Candidate[],
): Candidate | undefined {
  const stems = new Set(clause.flatMap(({ kind, text }) => (kind === 'word' ? stemsIn(text) : [])));
  const hasUrl = clause.some(({ kind }) => kind === 'url');
  const tied = bestOf(candidates, (candidate) => {
    const ofWords = [...stems].reduce((sum, stem) => sum + weightOf(stem, candidate), 0);
    // A URL decides between skills that the words match, but does not choose one by itself.
    return ofWords > 0 && hasUrl ? ofWords + weightOf('url', candidate) : ofWords;
  });
  if (tied.length < 2) return tied[0];
  return bestOf(tied.slice(0, TIED_MAX), (candidate) => fitOf(clause, candidate))[0] ?? tied[0];
}

/** Counts the values that a skill takes from a clause, and half a value less if it requires others. */
function fitOf(clause: Clause, candidate: Candidate): number {
  const { values } = valuesOf(clause, candidate, new Set());
  const fields = inputFieldsOf(candidate.skill.input);
  const lacksOne = fields.some(({ name, isRequired }) => isRequired && !values.has(name));
  return values.size - (lacksOne ? 0.5 : 0);
}

/** Returns those with the highest score above 0, in their order. */
function bestOf<T>(all: readonly T[], scoreOf: (each: T) => number): readonly T[] {
  const scores = all.map(scoreOf);
  const best = scores.reduce((most, score) => Math.max(most, score), 0);
  return best > 0 ? all.filter((_, at) => scores[at] === best) : [];
}
