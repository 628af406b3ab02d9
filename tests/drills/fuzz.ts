/**
 * `npm run drill -- fuzz [--cases 100000] [--seed 1] [--target
 * host-calls|manifest|plan|platform|all] [--case N] [--json]`: Fuzzes the input of untrusted skills
 * and plan authors. Each failure prints the command that reproduces it, and the drill exits with 1.
 */
import { parseArgs } from 'node:util';
import { fuzzHostCalls } from '../support/fuzz/fuzz-host-calls.ts';
import { fuzzManifest } from '../support/fuzz/fuzz-manifest.ts';
import { fuzzPlan } from '../support/fuzz/fuzz-plan.ts';
import { fuzzPlatform } from '../support/fuzz/fuzz-platform.ts';
import { runFuzz } from '../support/fuzz/run-fuzz.ts';

const { values } = parseArgs({
  options: {
    cases: { type: 'string', default: '100000' },
    seed: { type: 'string', default: '1' },
    target: { type: 'string', default: 'all' },
    case: { type: 'string' },
    json: { type: 'boolean', default: false },
  },
});

const TARGETS = {
  'host-calls': fuzzHostCalls,
  manifest: fuzzManifest,
  plan: fuzzPlan,
  platform: fuzzPlatform,
};
const chosen = Object.entries(TARGETS).filter(([name]) => ['all', name].includes(values.target));
const cases = Number(values.cases);
const only = values.case === undefined ? undefined : Number(values.case);
if (chosen.length === 0 || !Number.isSafeInteger(cases) || cases < 1 || Number.isNaN(only)) {
  process.stderr.write(
    'usage: npm run drill -- fuzz [--cases COUNT] [--seed SEED] [--target host-calls|manifest|plan|platform|all] [--case N] [--json]\n',
  );
  process.exit(2);
}
for (const [, target] of chosen) {
  const report = await runFuzz(target(), {
    cases,
    seed: values.seed,
    ...(only === undefined ? {} : { only }),
  });
  const { failures, outcomes, reached, ...counts } = report;
  if (values.json) process.stdout.write(`${JSON.stringify(report)}\n`);
  else {
    process.stdout.write(`${JSON.stringify(counts)}\n`);
    for (const [outcome, count] of Object.entries({ ...outcomes, ...reached }).sort(
      ([, a], [, b]) => b - a,
    ))
      process.stdout.write(`  ${String(count).padStart(7)} ${outcome}\n`);
    for (const { command, reason } of failures) process.stdout.write(`${command}\n${reason}\n`);
  }
  if (report.failed > 0) process.exitCode = 1;
}
