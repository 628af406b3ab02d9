/** A few seeds of the lifecycle model of deployments, and the tests of its rules. The nightly tier runs more seeds. */
import { beforeAll, expect, it } from 'vitest';
import { buildWorkflows, type WorkflowCode } from '../drills/lifecycle/deployments/code.ts';
import { type ExecutionOptions, execute } from '../drills/lifecycle/deployments/execution.ts';
import { FIRST, generateScenario } from '../drills/lifecycle/deployments/generate.ts';
import { PLANTED_BUGS } from '../drills/lifecycle/deployments/planted-bugs.ts';
import * as RULES from '../drills/lifecycle/deployments/rules.ts';
import type { Scenario } from '../drills/lifecycle/deployments/scenario.ts';
import { FULL } from '../support/tiers.ts';

let workflows: WorkflowCode;
beforeAll(async () => {
  workflows = await buildWorkflows();
});

const violationsIn = async (scenario: Scenario, options?: ExecutionOptions) =>
  (await execute(workflows, scenario, options)).violations;

const actor = { kind: 'cart', key: 'a' };
const renamed = { methods: ['put2'], reminders: ['ring2'], subscriber: 'thank2' };
const BAD_RELEASE: Scenario = {
  seed: 1,
  members: 1,
  first: FIRST,
  operations: [
    { kind: 'order', key: 'b', ms: 5_000, asks: 'b' },
    {
      kind: 'deploy',
      version: { ...FIRST, ...renamed, number: 2, stateVersion: 2, waysBack: [2] },
      hasReplicas: true,
    },
    { kind: 'remind', actor, ms: 5_000 },
    { kind: 'limit runs', runsAtOnce: 0 },
    { kind: 'publish' },
    { kind: 'withdraw', number: 2 },
    { kind: 'add', actor },
  ],
};

it('a withdrawn release that migrates and renames violates no rule', async () => {
  const { history, violations } = await execute(workflows, BAD_RELEASE);
  expect(violations).toEqual([]);
  expect(history.entriesOf(actor).map(({ by }) => by)).toEqual([2, 1, 2, 10]);
  expect(history.starts.map(({ by }) => by)).toEqual([1, 1]);
});

it('finds the actor that this withdrawal strands if turns use only the current version', async () => {
  const violations = await violationsIn(BAD_RELEASE, PLANTED_BUGS.turnsUseOnlyTheCurrentVersion);
  expect(violations.find(({ rule }) => rule === 'actorsAnswer').message).toContain('cart/a');
});

it('finds a withdrawn version whose run migrates an actor for good', async () => {
  const scenario: Scenario = {
    ...BAD_RELEASE,
    operations: [
      { kind: 'add', actor },
      { kind: 'deploy', version: { ...FIRST, ...renamed, number: 2, stateVersion: 2 } },
      { kind: 'order', key: 'a', ms: 5_000 },
      { kind: 'withdraw', number: 2 },
    ],
  };
  expect(await violationsIn(scenario)).toEqual([]);
  const violations = await violationsIn(scenario, PLANTED_BUGS.anyVersionMigrates);
  expect(violations.map(({ rule }) => rule)).toContain('onlyServingVersionsMigrateForGood');
});

it.for([1, 2, 3, 4])('seed %i violates no rule', FULL, async (seed) => {
  expect(await violationsIn(generateScenario(seed))).toEqual([]);
});

it('repeats a scenario exactly', FULL, async () => {
  const traces: string[][] = [[], []];
  for (const lines of traces)
    await execute(workflows, { ...BAD_RELEASE, members: 3 }, { print: (line) => lines.push(line) });
  expect(traces[1]).toEqual(traces[0]);
});

it('has a planted bug for each rule', () => {
  const planted = new Set(Object.values(PLANTED_BUGS).map(({ rule }) => rule));
  expect([...planted].sort()).toEqual(Object.keys(RULES).sort());
});

it.for(Object.keys(PLANTED_BUGS).filter((name) => PLANTED_BUGS[name].seed))(
  'finds the planted bug %s in a generated scenario',
  FULL,
  async (name) => {
    const { rule, seed, ...bug } = PLANTED_BUGS[name];
    const scenario = generateScenario(seed);
    expect(await violationsIn(scenario)).toEqual([]);
    expect(
      (await violationsIn(scenario, bug)).map((each) => each.rule),
      `If the generator has changed, find a new seed: npm run drill -- lifecycle-deployments --bug ${name} --rule ${rule}`,
    ).toContain(rule);
  },
);
