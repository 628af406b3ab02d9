/**
 * Divides the tests into tiers. A test is in the latest tier that its file name (`*.full.test.ts`, `*.nightly.test.ts`) or one of its
 * tags names, and otherwise in the gate. The gate consists of the fast tests and those of `tests/smoke`.
 */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NatsChoice } from '../nats-server.ts';
import { root } from '../run.ts';

export const TIERS = ['gate', 'full', 'nightly'] as const;
export type Tier = (typeof TIERS)[number];

/** One run of Vitest. */
export interface Stage {
  readonly title: string;
  readonly files: readonly string[];
  /** Runs only the tests of this tier. Default: all tests of the files. */
  readonly tier?: Tier;
  /** Runs on the newest Node of this major version instead of the pinned one. */
  readonly nodeMajor?: number;
  /** Runs on this nats-server instead of the machine's. */
  readonly nats?: NatsChoice;
  /** Runs every round of the randomized tests. See `tests/support/rounds.ts`. */
  readonly allRounds?: boolean;
}

/** The drills of the nightly part `drills`. Each checks its own results. */
export const NIGHTLY_DRILLS: readonly string[] = [
  'ten-nodes',
  'durability',
  'transfers',
  'crashes',
  'replays',
  'egress',
  'path-jail',
  'workflows',
  'long-workflows',
  'workers',
  'clients',
  'shop',
  'bad-release',
  'incidents',
  'jobs',
  'tenants',
];

const SUPPORTED_MAJORS = [26];
/** The storage tests include clusters, and a cluster of Debian's 2.9 is known to accept competing writes. */
const SAFE_NATS_RELEASES: readonly NatsChoice[] = ['2.10', 'newest'];
/** The tests whose results depend on the behaviour of nats-server. */
const STORAGE_TESTS =
  /\/(shared-state|log-store|jetstream-[\w-]+|nats-[\w-]+|loss-monitor|lagging-replica|backup-streams|replicas-setting|doctor|nuke|durability)\.(full\.|nightly\.)?test\.ts$/;

export const testFiles = (): readonly string[] =>
  globSync('tests/**/*.test.ts', { cwd: root, exclude: ['tests/fixtures'] }).sort();
const contains = (file: string, pattern: RegExp): boolean =>
  pattern.test(readFileSync(join(root, file), 'utf8'));
const isSmoke = (file: string): boolean => file.startsWith('tests/smoke/');

export const tierOf = (file: string, tags: readonly string[] = []): Tier =>
  TIERS.findLast((tier) => file.endsWith(`.${tier}.test.ts`) || tags.includes(tier)) ?? 'gate';

/** Returns the options that make Vitest select the tests of the stage's tier. */
export function tagFilters({ files, tier }: Stage): readonly string[] {
  if (tier === undefined) return [];
  const later = TIERS.slice(TIERS.indexOf(tier) + 1).map((each) => `!${each}`);
  const isByTag = files.some((file) => tierOf(file) !== tier);
  return [...(isByTag ? [tier] : []), ...later].map((filter) => `--tags-filter=${filter}`);
}

const filesOf = (tier: Tier): readonly string[] =>
  testFiles().filter((file) => tierOf(file) === tier);

/** The files of earlier tiers in which some tests have this tier's tag. */
const filesTagged = (tier: Tier): readonly string[] =>
  testFiles().filter(
    (file) =>
      TIERS.indexOf(tierOf(file)) < TIERS.indexOf(tier) &&
      contains(file, new RegExp(`\\b${tier.toUpperCase()}\\b.*support/tiers\\.ts`)),
  );

export const fastStages = (): readonly Stage[] => [
  { title: 'fast tests', files: filesOf('gate').filter((file) => !isSmoke(file)), tier: 'gate' },
];

export const smokeStages = (): readonly Stage[] => [
  { title: 'smoke tests', files: testFiles().filter(isSmoke), tier: 'gate' },
];

export const fullStages = (): readonly Stage[] => [
  {
    title: 'full tests in shared files',
    files: filesTagged('full'),
    tier: 'full',
    nats: 'supported',
  },
  { title: 'full tests', files: filesOf('full'), tier: 'full', nats: 'supported' },
];

/** Returns the stages of each part of the nightly tier. */
export function nightlyParts(): Readonly<Record<string, readonly Stage[]>> {
  const stage = (title: string, files: readonly string[]): Stage => ({
    title,
    files,
    tier: 'nightly',
    allRounds: true,
    nats: 'supported',
  });
  const {
    install = [],
    sweeps = [],
    'lifecycle-model': lifecycle = [],
    profiles = [],
    soak = [],
    runbooks = [],
    drills = [],
    deployment = [],
    e2e = [],
    integration = [],
    long = [],
  } = Object.groupBy(
    filesOf('nightly'),
    (file) =>
      /\/(install|sweeps|lifecycle-model|profiles|soak|runbooks|drills|deployment)\b/.exec(
        file,
      )?.[1] ??
      /^tests\/(e2e|integration)\//.exec(file)?.[1] ??
      'long',
  );
  const sandbox = [...filesOf('gate'), ...filesOf('full')].filter(
    (file) =>
      file.startsWith('tests/security/') &&
      contains(file, /\b(sandboxHarness|launchSpec|wrapperOf)\(/),
  );
  const randomized = testFiles().filter(
    (file) => tierOf(file) !== 'nightly' && contains(file, /support\/rounds\.ts/),
  );
  return {
    install: [stage('installs', install)],
    'newest-node': SUPPORTED_MAJORS.map((nodeMajor) => ({
      title: `sandbox tests on the newest Node ${nodeMajor}`,
      files: sandbox,
      nodeMajor,
    })),
    'nats-versions': SAFE_NATS_RELEASES.map((nats) => ({
      title: `storage tests and the durability drill on NATS ${nats}`,
      files: testFiles().filter((file) => STORAGE_TESTS.test(file)),
      nats,
    })),
    variants: [stage('long tests in shared files', filesTagged('nightly'))],
    integration: [stage('long integration tests', integration)],
    e2e: [stage('long end-to-end tests', e2e)],
    long: [stage('other long tests', long)],
    rounds: [{ title: 'randomized tests with all rounds', files: randomized, allRounds: true }],
    sweeps: [stage('simulator sweeps', sweeps)],
    'lifecycle-model': [stage('the lifecycle model', lifecycle)],
    profiles: [stage('fault profiles', profiles)],
    soak: [stage('soak tests', soak)],
    runbooks: [stage('runbooks', runbooks)],
    drills: [stage('drills', drills)],
    deployment: [stage('deployment drills', deployment)],
  };
}
