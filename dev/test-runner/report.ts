/** Summarises the stages of a test run. The failures come last, so that the end of a long log says what went wrong. */
import { type FailedTest, rerunCommands } from './rerun.ts';
import type { FileResult } from './results-reporter.ts';
import type { LostWorker, VitestRun } from './run-vitest.ts';
import { type Stage, tierOf } from './tiers.ts';

const OUTCOMES = ['passed', 'failed', 'skipped'] as const;
const ERROR_LINES_MAX = 20;
const FOREIGN_FRAME = /^\s+at .*(\/node_modules\/|node:|<anonymous>\))/;
const SLOWEST_FILES = 10;

interface Verdict {
  readonly file: string;
  /** Absent for a failure outside the file's tests. */
  readonly test?: string | undefined;
  readonly outcome: (typeof OUTCOMES)[number];
  readonly errors: readonly string[];
}

interface Entry extends Verdict, FailedTest {
  /** The row of the counts. */
  readonly group: string;
}

/** The test during which a worker was lost is left out. */
function verdictsOf(result: FileResult, { tier }: Stage, lost?: LostWorker): readonly Verdict[] {
  const { file, errors, tests } = result;
  const verdicts = tests
    // Vitest reports the tests of the other tiers as skipped.
    .filter(({ tags }) => tier === undefined || tierOf(file, tags) === tier)
    .filter(({ test }) => test !== lost?.test)
    .map(({ test, state, errors }): Verdict => {
      if (state !== 'pending') return { file, test, outcome: state, errors };
      return {
        file,
        test: `${test} (no result, because the worker exited)`,
        outcome: 'skipped',
        errors,
      };
    });
  return errors.length === 0 ? verdicts : [...verdicts, { file, outcome: 'failed', errors }];
}

const section = (title: string, lines: readonly string[]): readonly string[] =>
  lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${line}`)];

const nameOf = ({ file, flags, test = 'while loading, or in a hook' }: Entry): string =>
  `${[file, ...flags].join(' ')}: ${test}`;

const shortened = (errors: readonly string[]): readonly string[] =>
  errors
    .flatMap((error) => error.split('\n').filter((line) => !FOREIGN_FRAME.test(line)))
    .slice(0, ERROR_LINES_MAX)
    .map((line) => line.replace(/\?vitest=\d+/, '').slice(0, 200));

function describeCounts(group: string, entries: readonly Entry[]): string {
  const counts = OUTCOMES.map((outcome) => {
    const { length } = entries.filter((entry) => entry.outcome === outcome);
    return `${String(length).padStart(5)} ${outcome}`;
  });
  return [group.padEnd(13), ...counts].join(' ');
}

/** The outcome of a test run, as data. */
export interface TestSummary {
  readonly passed: number;
  /** The names of the tests, and any errors outside tests. */
  readonly failed: readonly string[];
  readonly skipped: readonly string[];
}

export class TestReport {
  readonly #entries: Entry[] = [];
  readonly #runs: VitestRun[] = [];

  /** @param flags the runner's options that recreate the conditions of the stage */
  add(stage: Stage, run: VitestRun, flags: readonly string[]): void {
    const lostIn = ({ file }: FileResult) => run.lostWorkers.find((each) => each.file === file);
    const verdicts = [
      ...run.files.flatMap((result) => verdictsOf(result, stage, lostIn(result))),
      ...run.lostWorkers.map(
        ({ file, test, reason }): Verdict => ({ file, test, outcome: 'failed', errors: [reason] }),
      ),
    ];
    for (const verdict of verdicts) {
      const folder = verdict.file.split('/')[1] ?? verdict.file;
      const group = stage.nodeMajor === undefined ? folder : `Node ${stage.nodeMajor}`;
      this.#entries.push({ ...verdict, group, flags });
    }
    this.#runs.push(run);
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  summarize(): TestSummary {
    const {
      passed = [],
      failed = [],
      skipped = [],
    } = Object.groupBy(this.#entries, ({ outcome }) => outcome);
    const unhandled = this.#runs.flatMap((run) => run.unhandledErrors);
    return {
      passed: passed.length,
      failed: [...failed.map(nameOf), ...unhandled.map((error) => error.split('\n', 1).join())],
      skipped: skipped.map(nameOf),
    };
  }

  /** Returns the summary, which ends with the commands that repeat the failed tests. */
  describe(seconds: number): string {
    const { failed = [], skipped = [] } = Object.groupBy(this.#entries, ({ outcome }) => outcome);
    const leftovers = this.#runs.flatMap((run) => run.leftovers);
    const unhandled = this.#runs.flatMap((run) => run.unhandledErrors);
    const slowest = this.#runs
      .flatMap((run) => run.files)
      .toSorted((one, other) => other.ms - one.ms)
      .slice(0, SLOWEST_FILES)
      .map(({ file, ms }) => `${(ms / 1_000).toFixed(1).padStart(6)} s  ${file}`);
    const groups = [...Map.groupBy(this.#entries, ({ group }) => group)]
      .sort(([one], [other]) => one.localeCompare(other))
      .map(([group, entries]) => describeCounts(group, entries));
    const failures = failed.flatMap((entry) => [
      nameOf(entry),
      ...shortened(entry.errors).map((line) => `    ${line}`),
    ]);
    return [
      ...section('skipped:', skipped.map(nameOf)),
      ...section('killed processes that the tests left running:', shortened(leftovers)),
      ...section('slowest files:', slowest),
      ...groups,
      `${describeCounts('all', this.#entries)}  in ${seconds} s`,
      ...(this.isEmpty ? ['No test was selected.'] : []),
      ...section('unhandled errors:', shortened(unhandled)),
      ...section('failed:', failures),
      ...section('To repeat the failed tests:', rerunCommands(failed)),
    ].join('\n');
  }
}
