/** The percentiles of a forecast hold for runs that it has not seen, and stated costs add up. */
import { expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { NO_USAGE } from '../../../contracts/index.ts';
import { estimate } from '../../../runtime/queries/forecast-estimates.ts';
import { FULL } from '../../support/tiers.ts';

const EMPTY = {
  plan: { plan: 'p', steps: [] },
  skills: new Map(),
  terms: { grants: {}, ceilings: [] },
};
const reportOf = (elapsedMs: number) => ({ run: { elapsedMs }, used: NO_USAGE, attempts: 1 });
const timeOf = (times: readonly number[], totals?: object) =>
  estimate({ sample: times.map(reportOf), totals } as never, [], EMPTY as never).percentiles
    ?.wallMs;

for (const [runs, tier] of [
  [19, {}],
  [25, FULL],
  [39, FULL],
])
  it(`p50 and p95 of ${runs} runs hold for the next run of a skewed distribution`, tier, () => {
    const random = seededRandom(runs);
    const draw = () => 100 / Math.sqrt(1 - random.next());
    const trials = Array.from({ length: 4_000 }, () => ({
      ...timeOf(Array.from({ length: runs }, draw)),
      next: draw(),
    }));
    const share = (name: 'p50' | 'p95') =>
      trials.filter((each) => each.next <= each[name]).length / trials.length;
    expect(Math.abs(share('p50') - 0.5)).toBeLessThan(0.025);
    expect(Math.abs(share('p95') - 0.95)).toBeLessThan(0.02);
  });

it('gives no p95 for fewer than 19 runs', () => {
  expect(timeOf([30, 10, 20])).toEqual({ p50: 20, p95: null, runs: 3 });
});

it('takes the time from the histogram if that has more runs', () => {
  const bin = (ms: number) => Math.round(Math.log(ms / 0.01) / Math.log(1.04));
  const totals = { states: { succeeded: 1_000 }, latency: { [bin(10)]: 940, [bin(500)]: 60 } };
  const { p50, p95, runs } = timeOf(Array(39).fill(10), totals) ?? {};
  expect([p50 / 10, p95 / 500, runs]).toEqual([expect.closeTo(1, 1), expect.closeTo(1, 1), 1_000]);
});

it('adds up stated costs, and the time along the slowest chain', () => {
  const cost = { amount: 0.5, tokens: 100, wallMs: 1_000 };
  const skills = new Map([
    ['paid', { manifest: { cost } }],
    ['free', { manifest: {} }],
  ]);
  const steps = [
    { id: 'many', skill: 'paid', forEach: { inFlight: 4 }, calls: 10, needs: [] },
    { id: 'beside', skill: 'paid', calls: 1, needs: [] },
    { id: 'join', skill: 'free', calls: null, needs: ['many', 'beside'] },
    { id: 'last', skill: 'paid', calls: null, needs: ['join'] },
    { id: 'open', skill: 'paid', forEach: {}, calls: null, needs: ['join'] },
  ];
  const plan = { plan: 'p', steps, budget: { tokens: 1_000, wallMs: 5_000 } };
  const counted = steps.map((step) => ({ ...step, step: step.id, when: null }));
  expect(
    estimate({ sample: [], totals: undefined }, counted, { ...EMPTY, plan, skills } as never),
  ).toMatchObject({
    stated: { amount: 6, tokens: 1_200, wallMs: 4_000, uncounted: ['open'] },
    short: [{ figure: 'tokens', isCertain: false }],
  });
});

it('widens the range of the time to hold its percentiles', () => {
  const bin = (ms: number) => Math.round(Math.log(ms / 0.01) / Math.log(1.04));
  const totals = { states: { succeeded: 250 }, latency: { [bin(10)]: 50, [bin(500)]: 200 } };
  const history = { sample: Array(39).fill(10).map(reportOf), totals };
  const { expected, percentiles } = estimate(history as never, [], EMPTY as never);
  expect(expected.wallMs?.[0]).toBeLessThanOrEqual(10);
  expect(expected.wallMs?.[1]).toBeGreaterThanOrEqual(percentiles?.wallMs?.p95 ?? Infinity);
});

it('calls a budget below the p50 likely to be exceeded, although the range of a small sample reaches it', () => {
  const history = { sample: [100, 100, 100].map(reportOf), totals: undefined };
  const shortOf = (wallMs: number) =>
    estimate(history as never, [], {
      ...EMPTY,
      plan: { ...EMPTY.plan, budget: { wallMs } },
    } as never).short;
  expect([shortOf(70), shortOf(130)]).toMatchObject([
    [{ isCertain: false, isLikely: true }],
    [{ isCertain: false, isLikely: false }],
  ]);
});
