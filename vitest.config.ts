import { pathToFileURL } from 'node:url';
import { defineConfig } from 'vitest/config';
import { bundledPackages } from './scripts/bundle-packages.ts';

const SEED = 'tests/support/property-seed.ts';
/** Nodes that lack CPU time raise alerts of their own, so the runbooks run after all else, with only the low-priority sweeps beside them. */
const LAST = ['tests/long/runbooks.full.test.ts', 'tests/long/sweeps.test.ts'];
/** An experiment judges a cluster by its response times, so these run without other tests beside them. */
const ALONE = ['tests/e2e/chaos.full.test.ts'];

const fastImports = new URL('tests/support/fast-imports.js', import.meta.url);
fastImports.searchParams.set('packages', pathToFileURL(await bundledPackages()).href);

/**
 * One project for each kind of test. `scripts/test-tiers.ts` divides them between `npm test` and `npm run test:full`. `long` holds tests
 * of several minutes each. The set-up file of `unit` forbids sockets.
 */
const project = (name: string, options: object = {}) => ({
  test: {
    name,
    include: [`tests/${name}/**/*.test.ts`],
    pool: 'forks' as const,
    // Many tests wait for processes, so it takes four workers to keep two cores busy.
    maxWorkers: 4,
    // Loading the sources again for each file would take longer than most files do.
    isolate: false,
    // Node runs the sources itself, as it does for users, and its compile cache is shared by all workers.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // Worker threads inherit this option.
    execArgv: [`--import=${fastImports}`],
    tags: [{ name: 'full', description: 'Slow: runs in `npm run test:full`.' }],
    setupFiles: [SEED],
    // These limits catch hangs, and are far above what a busy machine needs.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    ...options,
  },
});

export default defineConfig({
  test: {
    projects: [
      project('unit', { setupFiles: [SEED, 'tests/support/no-sockets.ts'] }),
      project('conformance'),
      project('integration'),
      project('security'),
      project('simulation', { testTimeout: 300_000 }),
      project('e2e', { exclude: ALONE }),
      project('alone', { include: ALONE, sequence: { groupOrder: 2 } }),
      project('install', {
        globalSetup: 'tests/install/artifacts.ts',
        testTimeout: 900_000,
        hookTimeout: 900_000,
      }),
      project('long', { exclude: LAST, testTimeout: 900_000 }),
      project('last', {
        include: LAST,
        testTimeout: 1_200_000,
        isolate: true,
        sequence: { groupOrder: 1 },
      }),
    ],
  },
});
