/** Presents the results of each part of the evidence. */
import type { SweepReport } from '../../chaos/index.ts';
import type { Line } from '../bench/harness/statistics.ts';
import { figure, ratioText } from '../bench/harness/table.ts';
import type { TestSummary } from '../test-runner/report.ts';
import { type Content, code, element, table } from './html.ts';
import { ratioPlot, verdictOf } from './ratio-plot.ts';
import {
  type Attempt,
  type Part,
  PREVIOUS_RELEASE,
  PROFILE_SEEDS,
  type RecordedStep,
  resultsOf,
  stateOf,
} from './steps.ts';

type Steps = readonly RecordedStep[];

interface Attainment {
  readonly statement: string;
  readonly target: number;
  readonly events: number;
  readonly percent: number | null;
}

const latest = <T>({ attempts }: RecordedStep, field: keyof T & string): readonly T[] =>
  resultsOf<T>(attempts.at(-1), field);
const summaryOf = (attempt: Attempt | undefined): TestSummary | undefined =>
  resultsOf<TestSummary>(attempt, 'skipped').at(-1);

export const badgeOf = (recorded: RecordedStep): Content =>
  element(`span class="${stateOf(recorded).replace(' ', '-')}"`, stateOf(recorded));

/** Only the latest attempt counts, so installing a missing program and repeating the step completes it. */
export const skippedTests = (steps: Steps): readonly string[] => [
  ...new Set(steps.flatMap(({ attempts }) => summaryOf(attempts.at(-1))?.skipped ?? [])),
];

function failedTests(steps: Steps): ReadonlyMap<string, readonly string[]> {
  const names = steps.flatMap(({ attempts }) =>
    attempts.flatMap((each) => summaryOf(each)?.failed ?? []),
  );
  return Map.groupBy(names, (name) => name);
}

function tests(steps: Steps): Content {
  const rows = steps.map((recorded) => {
    const attempt = recorded.attempts.at(-1);
    const { passed = '', failed, skipped } = summaryOf(attempt) ?? {};
    const counts = [passed, failed?.length ?? '', skipped?.length ?? '', attempt?.seconds ?? ''];
    return [code(recorded.step.command), badgeOf(recorded), ...counts];
  });
  return [
    table(['Command', 'State', 'Passed', 'Failed', 'Skipped', 'Seconds'], rows),
    table(
      ['Failed test', 'Times'],
      [...failedTests(steps)].map(([name, all]) => [name, all.length]),
    ),
    table(
      ['Skipped test'],
      skippedTests(steps).map((name) => [name]),
    ),
  ];
}

function stability(steps: Steps): Content {
  const runs = steps.flatMap(({ attempts }) => attempts);
  const passed = runs.filter(({ isPassed }) => isPassed).length;
  const unstable = [...failedTests(steps).values()].filter((all) => all.length < runs.length);
  const verdict = `${passed} of ${runs.length} runs passed. Tests that failed in only some: ${unstable.length}.`;
  return [runs.length > 0 ? element('p', verdict) : [], tests(steps)];
}

const drills = (steps: Steps): Content =>
  table(
    ['Command', 'State', 'Seconds'],
    steps.map((recorded) => [
      code(recorded.step.command),
      badgeOf(recorded),
      recorded.attempts.at(-1)?.seconds ?? '',
    ]),
  );

function profiles(steps: Steps): Content {
  const rows = steps.map((recorded) => {
    const { name } = recorded.step;
    const [report] = latest<SweepReport>(recorded, 'virtualHours');
    if (!report) return [name, badgeOf(recorded), '', '', '', ''];
    const seeds = report.failed.length > 0 ? report.failed.map(({ seed }) => seed) : [1];
    const replays = seeds.map((seed) =>
      element('div', code(`node bin/skein.js sim replay ${seed} --profile ${name}`)),
    );
    const passed = `${report.seeds - report.failed.length} of ${report.seeds}`;
    return [
      name,
      badgeOf(recorded),
      passed,
      figure(report.virtualHours),
      code(report.hash.slice(0, 12)),
      replays,
    ];
  });
  return [
    element(
      'p',
      code(`node bin/skein.js sim --profile NAME --seeds 1..${PROFILE_SEEDS} --json`),
      ' gives the same hash on every run. The last column replays each seed that failed, or else the first.',
    ),
    table(['Profile', 'State', 'Seeds passed', 'Virtual hours', 'Hash', 'Replay'], rows),
  ];
}

const objectives = (steps: Steps): Content =>
  steps.map((recorded) => [
    element('p', code(recorded.step.command), ' ', badgeOf(recorded)),
    table(
      ['Objective', 'Target', 'Measured', 'Events'],
      latest<Attainment>(recorded, 'statement').map(({ statement, target, percent, events }) => [
        statement,
        `${target}%`,
        percent === null
          ? 'not measured'
          : element(
              `span class="${percent < target ? 'failed' : 'passed'}"`,
              `${percent.toFixed(3)}%`,
            ),
        events,
      ]),
    ),
  ]);

function benchmarks(steps: Steps): Content {
  const linesOf = (recorded: RecordedStep) => latest<Line>(recorded, 'ratio');
  const against = steps.flatMap(linesOf).filter(({ baseline }) => baseline === PREVIOUS_RELEASE);
  const { better = [], worse = [] } = Object.groupBy(against, verdictOf);
  const row = (line: Line) => [
    `${line.metric}, ${line.unit}`,
    figure(line.median),
    line.baseline === PREVIOUS_RELEASE ? element('b', line.baseline) : line.baseline,
    figure(line.baselineMedian),
    ratioText(line),
    ratioPlot(line),
  ];
  return [
    element(
      'p',
      `Of ${against.length} metrics that ${PREVIOUS_RELEASE} also has, ${better.length} are better now and ${worse.length} worse.`,
    ),
    element(
      'p',
      'Contestants alternate round by round. An interval contains the median ratio with a confidence of at least 90%, so by chance alone up to one in ten unchanged metrics counts as changed. In the plot, Skein is better to the right, and each line is a factor of 2.',
    ),
    steps.map((recorded) => [
      element('h3', recorded.step.name, ' ', badgeOf(recorded)),
      element('p', code(recorded.step.command)),
      table(
        ['Metric', 'Skein', 'Baseline', 'Its result', 'Ratio', 'Worse or better'],
        linesOf(recorded).map(row),
      ),
    ]),
  ];
}

export const SECTIONS: Readonly<Record<Part, readonly [title: string, (steps: Steps) => Content]>> =
  {
    gate: ['Gate', tests],
    stability: ['Repeated runs of the fast tests', stability],
    full: ['Full tier', tests],
    nightly: ['Nightly tier', tests],
    drills: ['Nightly tier: drills', drills],
    profiles: ['Nightly tier: fault profiles', profiles],
    objectives: ['Service level objectives', objectives],
    benchmarks: ['Benchmarks', benchmarks],
  };
