/**
 * Which tests `npm test` and `npm run test:full` run. Every test is in exactly one of the two. A test is in the full tier when its
 * file is named `*.full.test.ts` or is in `tests/long`, or when it has the tag `full`.
 */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './run.ts';

/** One run of Vitest. */
export interface Stage {
  readonly title: string;
  readonly files: readonly string[];
  /** Selects the tests with the tag `full` (true) or without it (false). Default: both. */
  readonly isTagged?: boolean;
  /** Runs on the newest Node of this major version instead of the pinned one. */
  readonly nodeMajor?: number;
}

export const FULL_TAG = 'full';
const SUPPORTED_MAJORS = [24, 26];

const testFiles = (): readonly string[] =>
  globSync('tests/**/*.test.ts', { cwd: root, exclude: ['tests/fixtures'] }).sort();
const isFullFile = (file: string): boolean =>
  file.endsWith('.full.test.ts') || file.startsWith('tests/long/');
const contains = (file: string, pattern: RegExp): boolean =>
  pattern.test(readFileSync(join(root, file), 'utf8'));

export const fastStages = (): readonly Stage[] => [
  { title: 'fast tests', files: testFiles().filter((file) => !isFullFile(file)), isTagged: false },
];

export function fullStages(): readonly Stage[] {
  const files = testFiles();
  const tagged = files.filter((file) => !isFullFile(file) && contains(file, /\bFULL\b.*tiers\.ts/));
  const sandbox = files.filter(
    (file) =>
      file.startsWith('tests/security/') &&
      contains(file, /\b(sandboxHarness|launchSpec|wrapperArgs)\(/),
  );
  return [
    { title: 'slow tests in shared files', files: tagged, isTagged: true },
    { title: 'slow files', files: files.filter(isFullFile) },
    ...SUPPORTED_MAJORS.map((nodeMajor) => ({
      title: `sandbox tests on the newest Node ${nodeMajor}`,
      files: sandbox.filter((file) => !isFullFile(file)),
      nodeMajor,
    })),
  ];
}

/** Files that the caller names run whole, whatever their tier. */
export const namedStages = (filters: readonly string[]): readonly Stage[] => [
  {
    title: 'named tests',
    files: testFiles().filter((file) => filters.some((filter) => file.includes(filter))),
  },
];
