/** Generates the scenario of a seed. */
import { Draws } from './draws.ts';
import { OPERATIONS } from './operations.ts';
import { SCHEDULE_PERIOD_MS, type Scenario } from './scenario.ts';

const SHORT_MS = 30_000;
const LONG_MS = 86_400_000;

export function generateScenario(seed: number): Scenario {
  const draws = new Draws(seed);
  const members = draws.pick([0, 0, 1, 1, 3]);
  const hasTills = draws.chance(0.4);
  if (hasTills) draws.useTills();
  if (draws.chance(0.3)) draws.useModel();
  const always = ['start', 'wait', ...(hasTills ? ['remind', 'send'] : [])];
  const kinds = [...new Set([...always, ...draws.some(Object.keys(OPERATIONS))])]
    .filter((kind) => hasTills || !OPERATIONS[kind].needsTills)
    .flatMap((kind) => Array<string>(OPERATIONS[kind].weight).fill(kind));
  const operation = (kind: string) => ({ kind, ...OPERATIONS[kind].draw(draws) });
  const succeededMs = draws.pick([SHORT_MS, LONG_MS]);
  const scenario: Scenario = {
    seed,
    members,
    hasInvoice: draws.chance(0.75),
    keep: { succeededMs, failedMs: draws.pick([succeededMs, LONG_MS]) },
    ...(draws.chance(0.1) && { scheduledRunMs: draws.pick([5_000, 130_000, 190_000]) }),
    operations: [
      operation('start'),
      ...draws.list(8, hasTills ? 36 : 24, () => operation(draws.pick(kinds))),
    ],
  };
  if (draws.chance(0.5)) scenario.limitsShip = true;
  if (hasTills) scenario.hasTills = true;
  if (draws.chance(hasTills ? 0.7 : 0.3)) scenario.hasSubscribers = true;
  if (scenario.scheduledRunMs) {
    const period = { kind: 'wait', ms: SCHEDULE_PERIOD_MS };
    scenario.operations = [period, ...scenario.operations, period, period];
  }
  return scenario;
}
