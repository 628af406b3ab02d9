/**
 * `npm run drill -- lifecycle-deployments --to 300`: Takes a tenant's actors, reminders, messages, events and
 * schedules through generated versions, ramps, withdrawals and rollbacks on simulated nodes. It has the options
 * of the `lifecycle` drill.
 */
import { buildWorkflows } from './lifecycle/deployments/code.ts';
import { execute } from './lifecycle/deployments/execution.ts';
import { generateScenario } from './lifecycle/deployments/generate.ts';
import type { History } from './lifecycle/deployments/history.ts';
import { PLANTED_BUGS } from './lifecycle/deployments/planted-bugs.ts';
import * as RULES from './lifecycle/deployments/rules.ts';
import { isValid } from './lifecycle/deployments/scenario.ts';
import { sweep } from './lifecycle/sweep.ts';

await sweep({
  drill: 'lifecycle-deployments',
  seeds: 300,
  rules: Object.keys(RULES),
  bugs: PLANTED_BUGS,
  generate: generateScenario,
  isValid,
  prepare: async () => execute.bind(undefined, await buildWorkflows()),
  countsOf: ({ versions, listings, calls, work, events, downtimes }: History) => ({
    versions: versions.size,
    'deleted versions': versions.size - (listings.at(-1)?.stored.length ?? 0),
    calls: calls.length,
    'reminders, messages and orders': work.length,
    events: events.length,
    downtimes: downtimes.length,
  }),
});
