/** The rules that compare a candidate's score with that of the current version. */
import { hashOf } from '../../actors/index.ts';
import { counted } from '../../contracts/index.ts';
import type { Example } from './examples.ts';
import type { Mark } from './scorer.ts';

export interface Comparison {
  readonly verdict: 'better' | 'worse' | 'no better' | 'overfitted';
  readonly why: string;
  /** The examples that only the candidate gets right. */
  readonly fixed: readonly Example[];
  /** The candidate's marks on the examples that only the current version gets right. */
  readonly broken: readonly Mark[];
}

/**
 * Chooses the examples that a model may see: half of those that the current version gets wrong, and
 * half of the others. The rest are held out. The choice does not depend on the examples' order.
 */
export function trainingSet(marks: readonly Mark[], seed: number): ReadonlySet<Example> {
  const shuffled = marks
    .map((mark) => ({ mark, rank: hashOf([seed, mark.example.input]) }))
    .sort((a, b) => (a.rank < b.rank ? -1 : 1));
  const groups = Map.groupBy(shuffled, ({ mark }) => mark.isCorrect).values();
  const halves = [...groups].flatMap((group) => group.slice(0, Math.ceil(group.length / 2)));
  return new Set(halves.map(({ mark }) => mark.example));
}

/**
 * A candidate is better if it breaks no example and fixes one that its author has not seen.
 * @param seen the examples that a model may have been shown
 */
export function compareMarks(
  current: readonly Mark[],
  candidate: readonly Mark[],
  seen: ReadonlySet<Example>,
): Comparison {
  const changed = candidate.filter(({ isCorrect }, at) => isCorrect !== current[at]?.isCorrect);
  const broken = changed.filter(({ isCorrect }) => !isCorrect);
  const fixed = changed.filter(({ isCorrect }) => isCorrect).map(({ example }) => example);
  const conclude = (verdict: Comparison['verdict'], why: string) => ({
    verdict,
    why,
    fixed,
    broken,
  });
  const fixes = `it fixes ${counted(fixed.length, 'example')}`;
  if (broken.length > 0) return conclude('worse', `it breaks ${counted(broken.length, 'example')}`);
  if (fixed.length === 0) return conclude('no better', 'it fixes no example');
  if (fixed.every((example) => seen.has(example)))
    return conclude('overfitted', `${fixes}, but none that was held out`);
  return conclude('better', `${fixes} and breaks none`);
}

/**
 * The retest shows that a fix was not luck. If two versions are equally good, the probability that
 * at least 6 trials fail, all of them for the current version, is at most 1 in 2^6.
 */
export const RETEST = { trials: 20, currentFailures: 6 };

export const retestOf = (fixed: readonly Example[]): readonly Example[] =>
  Array.from({ length: RETEST.trials }, (_, at) => fixed[at % fixed.length] as Example);

/** Returns why the retest does not confirm the fix. */
export function whyUnconfirmed(
  current: readonly Mark[],
  candidate: readonly Mark[],
): string | undefined {
  const failures = (marks: readonly Mark[]) => marks.filter(({ isCorrect }) => !isCorrect).length;
  const [before, after] = [failures(current), failures(candidate)];
  if (after === 0 && before >= RETEST.currentFailures) return undefined;
  return `in ${RETEST.trials} further trials of the fixed examples, it failed ${after} and the current version ${before}`;
}
