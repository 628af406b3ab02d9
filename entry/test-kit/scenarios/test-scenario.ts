/** Runs a scenario in a test, on simulated nodes and virtual time. */

import type { Workflow } from '../../../contracts/authoring/workflow/index.ts';
import { assertKnownOptions, knownOptions } from '../../../contracts/index.ts';
import { requireArgument } from '../expectation.ts';
import { describeFailure, type ScenarioReport } from './report.ts';
import { scenario as checked } from './scenario.ts';
import type { Scenario } from './types.ts';

/** The options of `testScenario`. Those that the scenario has too replace its own. */
export interface ScenarioTest extends Pick<Scenario, 'faults' | 'for' | 'nodes' | 'clients'> {
  /** One seed, or the first and the last of a range. Default: 1 to 10. */
  readonly seeds?: number | { readonly from: number; readonly to: number };
  /** Replays a shrunk failure of one seed with only these faults and clients. */
  readonly only?: readonly string[];
}

/** Thrown by `testScenario`. The message has the timeline of the shrunk violation. */
export class ScenarioFailed extends Error {
  readonly report: ScenarioReport;

  constructor(report: ScenarioReport) {
    const failures = report.failures.flatMap((failure) => [
      ...describeFailure(failure),
      `To replay it, add the options ${JSON.stringify({ seeds: failure.seed, only: failure.only })}`,
    ]);
    super([...failures, ...report.noEffect].join('\n'));
    this.name = 'ScenarioFailed';
    this.report = report;
  }
}

const TEST_OPTIONS = knownOptions<ScenarioTest>({
  seeds: true,
  only: true,
  faults: true,
  for: true,
  nodes: true,
  clients: true,
});
const SEEDS_MAX = 100_000;

/**
 * Simulates a scenario for each seed, up to the first that violates an invariant. With `faults: []`, it is a
 * plain test of the whole application. Its code is not isolated from the test's process.
 * @throws ScenarioFailed if an invariant is violated, or a fault hit nothing.
 * @throws SkeinException if an option is invalid or the workflows cannot be built.
 * @example
 * const { unreached } = await testScenario(shop, { seeds: { from: 1, to: 50 } });
 */
export async function testScenario<Workflows = Workflow>(
  scenario: Scenario<Workflows>,
  test: ScenarioTest = {},
): Promise<ScenarioReport> {
  assertKnownOptions('testScenario', TEST_OPTIONS, test);
  const { seeds = { from: 1, to: 10 }, only, ...changes } = test;
  const given = Object.entries(changes).filter(([, value]) => value !== undefined);
  const changed = checked({ ...checked(scenario), ...Object.fromEntries(given) }) as Scenario;
  const { from: first, to: last } = typeof seeds === 'number' ? { from: seeds, to: seeds } : seeds;
  const isRange = Number.isSafeInteger(first) && Number.isSafeInteger(last) && first <= last;
  requireArgument(isRange && last - first < SEEDS_MAX, 'seeds', {
    found: seeds,
    expected: `an integer, or { from, to } that spans at most ${SEEDS_MAX} seeds`,
  });
  requireArgument(only === undefined || (first === last && Array.isArray(only)), 'only', {
    found: only,
    expected: "an array such as ['f2', 'c7'], together with one seed",
  });
  // Tests of skills and actors do not need a node, so it is loaded on first use.
  const { explore, prepareScenario } = await import('./index.ts');
  const prepared = await prepareScenario(changed);
  const report = await explore(prepared, { first, last, only, isToFirst: true });
  if (!report.isPassed) throw new ScenarioFailed(report);
  return report;
}
