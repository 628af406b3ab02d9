import { globSync, readFileSync } from 'node:fs';
import { join, matchesGlob } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { root } from '../../../dev/run.ts';
import { parseTestArgs } from '../../../dev/test-runner/arguments.ts';
import { rerunCommands } from '../../../dev/test-runner/rerun.ts';
import {
  fastStages,
  fullStages,
  nightlyParts,
  smokeStages,
  tagFilters,
  testFiles,
  tierOf,
} from '../../../dev/test-runner/tiers.ts';
import config from '../../vitest.config.ts';

const read = (file) => readFileSync(join(root, file), 'utf8');
const parts = nightlyParts();
/** The stages without a tier repeat tests under other conditions. */
const stages = [...fastStages(), ...smokeStages(), ...fullStages(), ...Object.values(parts).flat()]
  .filter(({ tier }) => tier !== undefined)
  .map((stage) => ({ ...stage, filters: tagFilters(stage).map((each) => each.split('=')[1]) }));

describe('the tiers', () => {
  it('run every test exactly once, whatever its tags', () => {
    for (const file of testFiles()) {
      const imported = /^import \{([^}]*)\} from '.*support\/tiers\.ts'/m.exec(read(file))?.[1];
      const used = imported?.toLowerCase().match(/\w+/g) ?? [];
      for (const tags of [[], used, ...used.map((tag) => [tag])]) {
        const passes = (filter) =>
          tags.includes(filter.replace('!', '')) !== filter.startsWith('!');
        const running = stages.filter(
          ({ files, filters }) => files.includes(file) && filters.every(passes),
        );
        const tiers = running.map(({ tier }) => tier);
        expect(tiers, `${file} with the tags [${tags}]`).toEqual([tierOf(file, tags)]);
      }
    }
  });

  it('see every tag, because only test files use tags, and only through tiers.ts', () => {
    const hidden = globSync('tests/**/*.ts', { cwd: root }).filter((file) => {
      const source = read(file);
      if (/tags: \[\s*'(full|nightly)'/.test(source)) return file !== 'tests/support/tiers.ts';
      return !file.endsWith('.test.ts') && /\{[^}]*\b(FULL|NIGHTLY)\b[^}]*\} from/.test(source);
    });
    expect(hidden).toEqual([]);
  });

  it('have only files that exactly one project includes', () => {
    for (const file of testFiles()) {
      const matches = (globs) => globs.some((glob) => matchesGlob(file, glob));
      const projects = config.test.projects.filter(
        ({ test }) => matches(test.include) && !matches(test.exclude),
      );
      expect(projects, file).toHaveLength(1);
    }
  });

  // Vitest runs all files if it is given none.
  it('have no stage without files', () => {
    const all = [...stages, ...Object.values(parts).flat()];
    expect(all.filter(({ files }) => files.length === 0)).toEqual([]);
  });

  // The files are selected by the names of the helpers that they call, which a rename would silently break.
  it('run the sandbox tests on the newest Node of each supported major version', () => {
    expect(parts['newest-node'].map(({ nodeMajor }) => nodeMajor)).toEqual([26]);
    for (const { files } of parts['newest-node']) expect(files.length).toBeGreaterThanOrEqual(20);
  });

  it('run the storage tests and the durability drill on the oldest safe and the newest NATS', () => {
    expect(parts['nats-versions'].map(({ nats }) => nats)).toEqual(['2.10', 'newest']);
    for (const { files } of parts['nats-versions'])
      expect(files).toEqual(
        expect.arrayContaining([
          'tests/conformance/shared-state.test.ts',
          'tests/e2e/durability.nightly.test.ts',
          'tests/long/nats-replicas.full.test.ts',
        ]),
      );
  });

  it('have a scheduled job for each nightly part', () => {
    const { jobs } = parse(read('.github/workflows/nightly.yml'));
    expect(jobs.test.strategy.matrix.part).toEqual(Object.keys(parts));
  });
});

describe("the runner's arguments", () => {
  it('select nightly parts, and pass later words to Vitest', () => {
    expect(parseTestArgs(['--nightly', 'sweeps', 'install', '-t', 'drills'])).toEqual({
      stages: [...parts.sweeps, ...parts.install],
      isBare: false,
      isJson: false,
      vitestArgs: ['-t', 'drills'],
    });
  });

  it('narrow a tier to the matching files', () => {
    const file = 'tests/security/memory.test.ts';
    expect(parseTestArgs(['--full', file]).stages).toMatchObject([{ files: [file], tier: 'full' }]);
  });

  it('recreate the conditions of a failure', () => {
    const file = 'tests/security/cpu.test.ts';
    const [command] = rerunCommands([
      { file, flags: ['--bare', '--node=26', '--nats=2.9', '--all-rounds'] },
    ]);
    expect(parseTestArgs(command.split(' ').slice(3))).toEqual({
      stages: [
        { title: 'named tests', files: [file], nodeMajor: 26, nats: '2.9', allRounds: true },
      ],
      isBare: true,
      isJson: false,
      vitestArgs: [],
    });
  });

  it.each([
    ['--nightly sweep', 'no part "sweep". Choose from install,'],
    ['tests/security/cpu tests/nothing', 'matches tests/nothing.'],
    ['--full tests/security/terminal', 'matches tests/security/terminal.'],
    ['cpu', 'A file filter starts with tests/.'],
    ['--nats=2.8', 'takes one of 2.9, 2.10, newest, supported, but got "2.8"'],
    ['--node=latest', 'takes a major version'],
  ])('are refused in `%s`', (args, error) => {
    expect(parseTestArgs(args.split(' '))).toEqual({ error: expect.stringContaining(error) });
  });
});
