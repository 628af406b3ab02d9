import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import {
  comparePlanners,
  type Trial,
  type TrialPair,
} from '../../../features/planning/planner-comparison.ts';

const trial = (more: Partial<Trial> = {}): Trial => ({
  isAchieved: true,
  cost: 0,
  tokens: 100,
  attempts: 2,
  ...more,
});
const MISSED = trial({ isAchieved: false });
const CHEAP = trial({ tokens: 80 });
const times = (count: number, inUse: Trial, candidate: Trial): TrialPair[] =>
  Array(count).fill([inUse, candidate]);
const verdictOf = (...parts: TrialPair[][]) => comparePlanners(parts.flat()).verdict;
const TIE = times(1, trial(), trial());

describe('a candidate planner', () => {
  it('is better after ten more goals, and worse after ten fewer', () => {
    expect(verdictOf(TIE, times(9, MISSED, trial()))).toBe('not enough evidence');
    expect(verdictOf(TIE, times(10, MISSED, trial()))).toBe('better');
    expect(verdictOf(times(10, trial(), MISSED))).toBe('worse');
  });

  it('is better if it achieves the same goals for a fifth less', () => {
    expect(verdictOf(times(10, trial(), CHEAP))).toBe('better');
    expect(verdictOf(times(10, CHEAP, trial()))).toBe('worse');
    expect(verdictOf(times(50, trial(), trial({ tokens: 81 })))).toBe('not enough evidence');
  });

  it('gains nothing by giving up, or by savings that one dear plan outweighs', () => {
    const idle = trial({ isAchieved: false, tokens: 0 });
    expect(verdictOf(TIE, times(50, MISSED, idle))).toBe('not enough evidence');
    expect(verdictOf(times(50, trial(), CHEAP), times(1, trial(), idle))).toBe(
      'not enough evidence',
    );
    expect(verdictOf(times(50, trial(), CHEAP), times(1, trial(), trial({ tokens: 9_000 })))).toBe(
      'not enough evidence',
    );
  });

  it('is measured in money if there are prices, and in attempts without a model', () => {
    expect(verdictOf(times(10, trial({ cost: 1 }), trial({ cost: 2, tokens: 10 })))).toBe('worse');
    expect(verdictOf(times(10, trial({ tokens: 0 }), trial({ tokens: 0, attempts: 1 })))).toBe(
      'better',
    );
  });

  it('is not compared with a version that could not work at all', () => {
    expect(verdictOf(times(50, MISSED, trial()))).toBe('not enough evidence');
  });
});

/** Returns the share of 1,000 contests in which the candidate is `better` at any of ten looks, one after every ten goals. */
function promotionRate(inUse: number, candidate: number): number {
  const { next } = seededRandom(`planners ${inUse} ${candidate}`);
  const noisy = (rate: number) => trial({ isAchieved: next() < rate, tokens: 100 + next() * 900 });
  const contests = Array.from({ length: 1_000 }, () => {
    const pairs = Array.from({ length: 100 }, (): TrialPair => [noisy(inUse), noisy(candidate)]);
    return pairs.some((_, at) => at % 10 === 9 && verdictOf(pairs.slice(0, at + 1)) === 'better');
  });
  return contests.filter(Boolean).length / contests.length;
}

it.each([0.5, 0.8, 0.95, 1])(
  'promotes an equal planner with a success rate of %s in at most 1 contest of 20',
  (rate) => {
    expect(promotionRate(rate, rate)).toBeLessThanOrEqual(0.05);
  },
);

it('promotes a planner that achieves 9 goals of 10 over one that achieves 6', () => {
  expect(promotionRate(0.6, 0.9)).toBeGreaterThan(0.9);
});
