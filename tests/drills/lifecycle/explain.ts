/** Turns a violation into a report with a small scenario and the command that replays it. */
import { type ExecutionOptions, execute } from './execution.ts';
import type { Releases } from './releases.ts';
import type { Violation } from './rules/index.ts';
import type { Scenario } from './scenario.ts';
import { type AnyScenario, shrink } from './shrink.ts';

export const explain = (
  releases: Releases,
  scenario: Scenario,
  violation: Violation,
  options?: ExecutionOptions,
): Promise<string> =>
  explainIn('lifecycle', (each) => execute(releases, each, options), scenario, violation);

/** `drill` is the name of the drill that replays the scenario. */
export async function explainIn<S extends AnyScenario>(
  drill: string,
  run: (scenario: S) => Promise<{ readonly violations: readonly Violation[] }>,
  scenario: S,
  violation: Violation,
): Promise<string> {
  let { message } = violation;
  const smallest = await shrink(scenario, async (candidate) => {
    const { violations } = await run(candidate);
    const same = violations.find(({ rule }) => rule === violation.rule);
    message = same?.message ?? message;
    return same !== undefined;
  });
  return [
    `Seed ${scenario.seed} violates ${violation.rule}: ${message}`,
    `Shrunk from ${scenario.operations.length} operations to ${smallest.operations.length}. To replay it:`,
    `npm run drill -- ${drill} --verbose --scenario '${JSON.stringify(smallest)}'`,
  ].join('\n');
}
