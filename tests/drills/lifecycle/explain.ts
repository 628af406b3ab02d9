/** Turns a violation into a report with a small scenario and the command that replays it. */
import { type ExecutionOptions, execute } from './execution.ts';
import type { Releases } from './releases.ts';
import type { Violation } from './rules/index.ts';
import type { Scenario } from './scenario.ts';
import { shrink } from './shrink.ts';

export async function explain(
  releases: Releases,
  scenario: Scenario,
  violation: Violation,
  options?: ExecutionOptions,
): Promise<string> {
  let { message } = violation;
  const smallest = await shrink(scenario, async (candidate) => {
    const { violations } = await execute(releases, candidate, options);
    const same = violations.find(({ rule }) => rule === violation.rule);
    message = same?.message ?? message;
    return same !== undefined;
  });
  return [
    `Seed ${scenario.seed} violates ${violation.rule}: ${message}`,
    `Shrunk from ${scenario.operations.length} operations to ${smallest.operations.length}. To replay it:`,
    `npm run drill -- lifecycle --verbose --scenario '${JSON.stringify(smallest)}'`,
  ].join('\n');
}
