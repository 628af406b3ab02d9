/** The command line of a family of scenarios: executes a range of seeds, and exits with 1 if a rule is violated. */
import { parseArgs } from 'node:util';
import { forEachSeed } from '../../../chaos/index.ts';
import { explainIn } from './explain.ts';
import type { Violation } from './rules/index.ts';
import type { AnyScenario } from './shrink.ts';

export interface Family<S, H> {
  readonly drill: string;
  /** The last seed of a sweep that names none. */
  readonly seeds: number;
  readonly rules: readonly string[];
  /** The options of an execution that plant each bug. */
  readonly bugs: Readonly<Record<string, object>>;
  readonly generate: (seed: number) => S;
  /** Returns whether a scenario that shrinking has produced may be executed. Default: all may. */
  readonly isValid?: (scenario: S) => boolean;
  /** Builds the code of the model, and returns the function that executes a scenario. */
  readonly prepare: () => Promise<
    (scenario: S, options?: object) => Promise<{ history: H; violations: Violation[] }>
  >;
  /** Returns the amounts that the progress lines add up. */
  readonly countsOf: (history: H) => Record<string, number>;
}

const PROGRESS_EVERY = 50;
const print = (line: string): void => void process.stdout.write(`${line}\n`);

export async function sweep<S extends AnyScenario, H>(family: Family<S, H>): Promise<never> {
  const { drill, rules, bugs } = family;
  const { values } = parseArgs({
    allowNegative: true,
    options: {
      from: { type: 'string', default: '1' },
      to: { type: 'string', default: String(family.seeds) },
      rule: { type: 'string' },
      bug: { type: 'string' },
      scenario: { type: 'string' },
      shrink: { type: 'boolean', default: true },
      verbose: { type: 'boolean', default: false },
    },
  });
  const given = values.scenario && JSON.parse(values.scenario);
  const [from, to] = [Number(given?.seed ?? values.from), Number(given?.seed ?? values.to)];
  if (
    !Number.isInteger(from) ||
    !Number.isInteger(to) ||
    from > to ||
    (values.rule && !rules.includes(values.rule)) ||
    (values.bug && !bugs[values.bug])
  ) {
    const options =
      '[--from SEED] [--to SEED] [--rule NAME] [--bug NAME] [--scenario JSON] [--no-shrink] [--verbose]';
    process.stderr.write(
      `Usage: npm run drill -- ${drill} ${options}\nRules: ${rules.join(', ')}\nBugs: ${Object.keys(bugs).join(', ')}\n`,
    );
    process.exit(2);
  }

  const execute = await family.prepare();
  const bug = bugs[values.bug];
  const executeIfValid = async (scenario: S) =>
    family.isValid?.(scenario) === false ? { violations: [] } : execute(scenario, bug);
  const replay = values.bug ? `${drill} --bug ${values.bug}` : drill;
  const startCpu = process.cpuUsage();
  const total = new Map<string, number>();
  let failed = 0;
  const explained = new Set<string>();
  const printProgress = (seeds: number): void => {
    const { user, system } = process.cpuUsage(startCpu);
    const cpuMs = Math.round((user + system) / 1_000 / seeds);
    const counts = Array.from(total, ([name, count]) => `${count} ${name}`).join(', ');
    print(
      `${seeds} of ${to - from + 1} seeds: ${failed} failed; ${counts}; ${cpuMs} ms of CPU time per seed`,
    );
  };
  await forEachSeed({ first: from, last: to }, async (seed) => {
    const scenario = given ?? family.generate(seed);
    const { history, violations } = await execute(scenario, {
      ...bug,
      ...(values.verbose && { print }),
    });
    const reported = violations.filter(({ rule }) => rule === (values.rule ?? rule));
    for (const violation of reported) {
      print(`FAILED seed ${seed}, ${violation.rule}: ${violation.message}`);
      if (values.shrink && !given && !explained.has(violation.rule))
        print(await explainIn(replay, executeIfValid, scenario, violation));
      explained.add(violation.rule);
    }
    if (reported.length > 0) failed++;
    for (const [name, count] of Object.entries(family.countsOf(history)))
      total.set(name, (total.get(name) ?? 0) + count);
    const seeds = seed - from + 1;
    if (seeds % PROGRESS_EVERY === 0 || seed === to) printProgress(seeds);
    return reported.length === 0;
  });
  process.exit(failed === 0 ? 0 : 1);
}
