/**
 * `npm run drill -- lifecycle --from 1 --to 2000`: Takes generated workflows through deploys, retries,
 * queues, retention and failover on simulated nodes. Exits with 1 if a rule is violated, and shrinks the
 * first violation of each rule unless `--no-shrink` is given. `--rule NAME` reports only that rule,
 * `--scenario JSON` replays a scenario, and `--verbose` prints what happens.
 */
import { parseArgs } from 'node:util';
import { execute } from './lifecycle/execution.ts';
import { explain } from './lifecycle/explain.ts';
import { generateScenario } from './lifecycle/generate.ts';
import { buildReleases } from './lifecycle/releases.ts';
import { RULES } from './lifecycle/rules/index.ts';

const { values } = parseArgs({
  allowNegative: true,
  options: {
    from: { type: 'string', default: '1' },
    to: { type: 'string', default: '2000' },
    rule: { type: 'string' },
    scenario: { type: 'string' },
    shrink: { type: 'boolean', default: true },
    verbose: { type: 'boolean', default: false },
  },
});
const PROGRESS_EVERY = 50;
const print = (line: string): void => void process.stdout.write(`${line}\n`);
const given = values.scenario && JSON.parse(values.scenario);
const [from, to] = [Number(given?.seed ?? values.from), Number(given?.seed ?? values.to)];
if (
  !Number.isInteger(from) ||
  !Number.isInteger(to) ||
  from > to ||
  (values.rule && !RULES[values.rule])
) {
  const options =
    '[--from SEED] [--to SEED] [--rule NAME] [--scenario JSON] [--no-shrink] [--verbose]';
  process.stderr.write(
    `Usage: npm run drill -- lifecycle ${options}\nRules: ${Object.keys(RULES).join(', ')}\n`,
  );
  process.exit(2);
}

const releases = await buildReleases();
const startCpu = process.cpuUsage();
const total = { failed: 0, runs: 0, calls: 0, downtimes: 0 };
const explained = new Set<string>();
for (let seed = from; seed <= to; seed++) {
  const scenario = given ?? generateScenario(seed);
  const { history, violations } = await execute(
    releases,
    scenario,
    values.verbose ? { print } : {},
  );
  const reported = violations.filter(({ rule }) => rule === (values.rule ?? rule));
  for (const violation of reported) {
    print(`FAILED seed ${seed}, ${violation.rule}: ${violation.message}`);
    if (values.shrink && !given && !explained.has(violation.rule))
      print(await explain(releases, scenario, violation));
    explained.add(violation.rule);
  }
  if (reported.length > 0) total.failed++;
  total.runs += history.reports.size;
  total.calls += history.calls.length;
  total.downtimes += history.downtimes.length;
  const seeds = seed - from + 1;
  if (seeds % PROGRESS_EVERY !== 0 && seed !== to) continue;
  const { user, system } = process.cpuUsage(startCpu);
  const cpuMs = Math.round((user + system) / 1_000 / seeds);
  print(
    `${seeds} of ${to - from + 1} seeds: ${total.failed} failed; ${total.runs} runs, ${total.calls} calls, ${total.downtimes} downtimes; ${cpuMs} ms of CPU time per seed`,
  );
}
process.exit(total.failed === 0 ? 0 : 1);
