/** The seeds of a scenario share compiled code and remembered results, but no state. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { prepareScenario, runSeed, settingsOf } from '../../../entry/test-kit/scenarios/index.ts';
import { workflowFiles } from '../../support/workflows.ts';

const STATE = `let count = 0;
const seen = { marks: [] };
const touch = () => [++count, seen.marks.push('mark'), (globalThis.visits = (globalThis.visits ?? 0) + 1)];`;
const WORKFLOW = `import { workflow } from 'skein/workflow';
${STATE}
export const visit = workflow('visit', async () => touch());`;
const ACTOR = `import { defineDurableActor } from 'skein/actor';
${STATE}
export const visited = defineDurableActor({ kind: 'visited', state: () => ({}), methods: { touch } });`;

const files = workflowFiles();
let results = [];
let run: (seed: number) => ReturnType<typeof runSeed>;
beforeAll(async () => {
  files.write('visit.ts', WORKFLOW);
  files.write('visited.ts', ACTOR);
  const scenario = {
    workflows: files.folder,
    clients: 3,
    faults: [],
    setUp: () => ({
      before: async (app) => results.push(await app.actor('visited', 'a').call.touch()),
      load: async (app) => results.push(await (await app.start('visit')).result()),
      invariants: {},
    }),
  };
  const prepared = await prepareScenario(scenario);
  run = (seed) => runSeed(prepared, { ...settingsOf(scenario, {}, seed), seed });
});
afterAll(files.remove);

it('gives each run, and the first turn of each seed, new module variables and globals', async () => {
  for (const seed of [1, 2]) {
    results = [];
    expect((await run(seed)).violations).toEqual([]);
    expect(results).toEqual(Array(4).fill([1, 1, 1]));
  }
});

it('repeats a seed exactly after another has run', async () => {
  const first = await run(3);
  await run(4);
  expect(await run(3)).toEqual(first);
});
