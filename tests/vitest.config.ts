import { pathToFileURL } from 'node:url';
import { defineConfig } from 'vitest/config';
import { bundledPackages } from '../dev/bundle-packages.ts';
import { root } from '../dev/run.ts';

const SETUP = [
  'tests/support/report-status.ts',
  'tests/support/property-seed.ts',
  'tests/support/restore-environment.ts',
];
/**
 * These run one at a time, after all other files. A chaos experiment judges a cluster by its response times. The start-up checks, and
 * a sandbox host that computes for many seconds, lower their priority, so that busy neighbours starve them.
 */
const ALONE = [
  'tests/e2e/chaos.nightly.test.ts',
  'tests/e2e/chaos-machines.nightly.test.ts',
  'tests/e2e/startup-checks.nightly.test.ts',
  'tests/security/pictures.nightly.test.ts',
];

const fastImports = new URL('./support/fast-imports.js', import.meta.url);
fastImports.searchParams.set('packages', pathToFileURL(await bundledPackages()).href);

/** The nightly tier runs all rounds. */
const IS_NIGHTLY = process.env.SKEIN_ALL_ROUNDS !== undefined;
/** It catches hangs, and is far above what a busy machine needs. */
const TIMEOUT_MS = IS_NIGHTLY ? 900_000 : 300_000;

/**
 * Each project starts its own workers, which load all sources again, so tests share one unless they need other settings.
 * `dev/test-runner/tiers.ts` divides them into tiers. `long` holds tests of several minutes each. A set-up file of `unit` forbids
 * sockets.
 */
const project = (name: string, options: object = {}) => ({
  test: {
    name,
    include: [`tests/${name}/**/*.test.ts`],
    exclude: ALONE,
    pool: 'forks' as const,
    // Many tests wait for processes, so it takes four workers to keep two cores busy.
    // A nightly test with a cluster needs more than a core by itself.
    maxWorkers: IS_NIGHTLY ? 2 : 4,
    // Loading the sources again for each file would take longer than most files do.
    isolate: false,
    // Node runs the sources itself, as it does for users, and its compile cache is shared by all workers.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // Worker threads inherit this option.
    execArgv: [`--import=${fastImports}`],
    tags: [
      { name: 'full', description: 'Runs in `npm run test:full`.' },
      { name: 'nightly', description: 'Runs in `npm run test:nightly`.' },
    ],
    setupFiles: SETUP,
    testTimeout: TIMEOUT_MS,
    hookTimeout: TIMEOUT_MS,
    ...options,
  },
});

export default defineConfig({
  root,
  test: {
    projects: [
      project('unit', { setupFiles: [...SETUP, 'tests/support/no-sockets.ts'] }),
      project('system', {
        include: ['tests/{conformance,integration,security,simulation,e2e,smoke}/**/*.test.ts'],
      }),
      project('alone', { include: ALONE, exclude: [], maxWorkers: 1, sequence: { groupOrder: 1 } }),
      project('install', {
        globalSetup: 'tests/install/artifacts.ts',
        testTimeout: 900_000,
        hookTimeout: 900_000,
      }),
      project('long', { testTimeout: 900_000 }),
    ],
  },
});
