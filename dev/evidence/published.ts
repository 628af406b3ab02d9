/** The benchmark results that the repository publishes, and the commit that they measure. */
import type { Recorded } from '../bench/harness/record.ts';
import type { Line } from '../bench/harness/statistics.ts';
import { output } from '../release-files.ts';
import { PREVIOUS_RELEASE, type RecordedStep, resultsOf } from './steps.ts';

/** Committed records let another machine resume the evidence. */
const RECORDS = 'release/evidence';
/** The recorded results, and the pages that state figures or draw conclusions from them. */
const PUBLISHED = [
  'dev/bench/recorded.json',
  'README.md',
  'docs/comparison.md',
  'docs/internals',
  'docs/status.md',
];

/**
 * Returns the commit that the evidence of a checkout measures. No commit can contain its own results, so later commits that only
 * publish results share its evidence.
 * @throws if a tracked file has changed, because the results would then belong to no commit
 */
export function measuredCommit(checkout: string): string {
  const git = (...args: readonly string[]): string => output(checkout, 'git', ...args);
  const changed = git('status', '--porcelain', '--untracked-files=no', '--', '.', `:!${RECORDS}`);
  if (changed !== '') throw new Error(`these files have uncommitted changes:\n${changed}`);
  const excluded = [RECORDS, ...PUBLISHED].map((path) => `:!${path}`);
  return git('log', '-1', '--format=%H', '--', '.', ...excluded);
}

/** Returns the results against the peers. @throws unless every benchmark ran on one machine, and passed or is explained */
export function benchmarkRecord(commit: string, steps: readonly RecordedStep[]): Recorded[] {
  const latest = steps
    .filter(({ step }) => step.part === 'benchmarks')
    .map(({ step, attempts, explanation }) => {
      const attempt = attempts.at(-1);
      if (!attempt || (!attempt.isPassed && explanation === undefined))
        throw new Error(`${step.id} has not passed`);
      return attempt;
    });
  const machines = new Set(latest.map(({ machine }) => machine));
  if (machines.size > 1)
    throw new Error(`the benchmarks ran on several machines:\n${[...machines].join('\n')}`);
  return latest.flatMap((attempt) =>
    resultsOf<Line>(attempt, 'ratio')
      .filter(({ baseline }) => baseline !== PREVIOUS_RELEASE)
      .map((line) => ({ ...line, commit: commit.slice(0, 8), machine: attempt.machine })),
  );
}
