/** A small application for the tests of scenarios. It is built once, and each test brings its own load. */
import { fileURLToPath } from 'node:url';
import {
  explore,
  prepareScenario,
  runSeed,
  settingsOf,
} from '../../entry/test-kit/scenarios/index.ts';
import { scenario } from '../../entry/testing.ts';

export const folderOf = (name: string) =>
  fileURLToPath(new URL(`../fixtures/scenario/${name}`, import.meta.url));

/** A tool that Skein may repeat. With `keys`, it takes effect once for each idempotency key. */
export const idempotent = (act, keys?: Set<string>) => ({
  effects: 'idempotent' as const,
  run: (input, ctx) => {
    if (!keys?.has(ctx.idempotencyKey)) act(input, ctx);
    keys?.add(ctx.idempotencyKey);
  },
});

/** Returns tools that add `name id` to `calls` once for each call. */
export function recordingTools(calls: string[]) {
  const keys = new Set<string>();
  const tool = (name) => [name, idempotent((id) => calls.push(`${name} ${id}`), keys)];
  return Object.fromEntries(['charge', 'ship', 'refund', 'mail'].map(tool));
}

export async function builtApplication(...folders: string[]) {
  const workflows = folders.map(folderOf);
  const built = await prepareScenario({ workflows, setUp: () => undefined });
  const prepared = (setUp, options) => ({
    ...built,
    scenario: scenario({
      workflows,
      clients: 1,
      faults: [],
      for: '2s',
      setUp: async () => ({ invariants: {}, ...(await setUp()) }),
      ...options,
    }),
  });
  return {
    /** Returns the report of some seeds. */
    sweep: (setUp, { first = 1, last = first, isTwice = false, ...options } = {}) =>
      explore(prepared(setUp, options), { first, last, isTwice }),
    /** Returns the outcome of one seed, with its timeline. */
    play: (setUp, { seed = 1, only = undefined, ...options } = {}) => {
      const own = prepared(setUp, options);
      const settings = settingsOf(own.scenario, {}, seed);
      return runSeed(own, { ...settings, seed, only, timeline: 'application' });
    },
  };
}
