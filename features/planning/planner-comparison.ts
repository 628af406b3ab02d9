/** Compares two versions of a planner by the outcomes and the cost of their plans for the same goals. */
import { type Comparison, isSignificant } from '../../skills/index.ts';

/** What planning and the run have spent together. */
export interface Spending {
  readonly cost: number;
  readonly tokens: number;
  readonly attempts: number;
}

/** One goal, as one version handled it. */
export interface Trial extends Spending {
  readonly isAchieved: boolean;
}

export type TrialPair = readonly [inUse: Trial, candidate: Trial];

/** The totals of one version. */
export interface PlannerScore extends Spending {
  readonly achieved: number;
}

export interface PlannerComparison extends Pick<Comparison, 'verdict' | 'why'> {
  readonly goals: number;
  /** The first of money, tokens and attempts that either version has spent. */
  readonly measure: keyof Spending;
  readonly inUse: PlannerScore;
  readonly candidate: PlannerScore;
}

/** A plan is cheaper if it costs at most this share of the other. */
const CHEAPER = 0.8;

function scoreOf(trials: readonly Trial[]): PlannerScore {
  const sum = (field: keyof Spending): number =>
    trials.reduce((total, trial) => total + trial[field], 0);
  const achieved = trials.filter(({ isAchieved }) => isAchieved).length;
  return { achieved, cost: sum('cost'), tokens: sum('tokens'), attempts: sum('attempts') };
}

/** Outcomes decide first. Cost decides only for a candidate that misses no goal which the other achieves. */
export function comparePlanners(pairs: readonly TrialPair[]): PlannerComparison {
  const inUse = scoreOf(pairs.map(([old]) => old));
  const candidate = scoreOf(pairs.map(([, fresh]) => fresh));
  const measure: keyof Spending =
    (['cost', 'tokens'] as const).find((each) => inUse[each] + candidate[each] > 0) ?? 'attempts';
  const count = (is: (own: Trial, other: Trial) => boolean): readonly [number, number] => [
    pairs.filter(([old, fresh]) => is(fresh, old)).length,
    pairs.filter(([old, fresh]) => is(old, fresh)).length,
  ];
  const [wins, losses] = count((own, other) => own.isAchieved && !other.isAchieved);
  // Giving up is cheap, so only the goals that both have achieved show what a version saves.
  const [cheaper, dearer] = count(
    (own, other) =>
      own.isAchieved &&
      other.isAchieved &&
      other[measure] > 0 &&
      own[measure] <= other[measure] * CHEAPER,
  );
  const of = `of ${pairs.length} goals`;
  const outcomes = `only the candidate achieves ${wins} ${of}, and only the version in use ${losses}`;
  const costs = `the candidate is cheaper on ${cheaper} ${of} and dearer on ${dearer}, in ${measure}`;
  const facts = { goals: pairs.length, measure, inUse, candidate };
  const conclude = (verdict: Comparison['verdict'], why: string) => ({ verdict, why, ...facts });
  if (isSignificant(losses, wins)) return conclude('worse', outcomes);
  if (inUse.achieved === 0)
    return conclude('not enough evidence', 'the version in use achieved no goal to compare with');
  if (isSignificant(wins, losses)) return conclude('better', outcomes);
  if (losses > 0) return conclude('not enough evidence', outcomes);
  if (isSignificant(cheaper, dearer))
    return candidate[measure] < inUse[measure]
      ? conclude('better', costs)
      : conclude('not enough evidence', `${costs}, but it spends no less in total`);
  if (wins === 0 && isSignificant(dearer, cheaper)) return conclude('worse', costs);
  return conclude('not enough evidence', wins > 0 ? outcomes : costs);
}
