/**
 * `npm run drill -- lifecycle --from 1 --to 2000`: Takes generated workflows through deploys, retries,
 * queues, retention and failover on simulated nodes. Exits with 1 if a rule is violated, and shrinks the
 * first violation of each rule unless `--no-shrink` is given. `--rule NAME` reports only that rule,
 * `--bug NAME` plants a bug, `--scenario JSON` replays a scenario, and `--verbose` prints what happens.
 */
import { execute } from './lifecycle/execution.ts';
import { generateScenario } from './lifecycle/generate.ts';
import type { History } from './lifecycle/history.ts';
import { PLANTED_BUGS } from './lifecycle/planted-bugs.ts';
import { buildReleases } from './lifecycle/releases.ts';
import { RULES } from './lifecycle/rules/index.ts';
import { sweep } from './lifecycle/sweep.ts';

await sweep({
  drill: 'lifecycle',
  seeds: 2_000,
  rules: Object.keys(RULES),
  bugs: PLANTED_BUGS,
  generate: generateScenario,
  prepare: async () => execute.bind(undefined, await buildReleases()),
  countsOf: ({ reports, calls, repairs, events, downtimes, hits }: History) => ({
    runs: reports.size,
    calls: calls.length,
    'actor repairs': repairs.length,
    'failure events': events.length,
    downtimes: downtimes.length,
    'hits of faults': hits.length,
  }),
});
