/**
 * Runs the benchmarks of one file. The contestants alternate round by round, each in a separate
 * process, so that none runs on code that V8 optimised for another. The file starts itself as that
 * process, with `--contestant`. With `--once` it measures only Skein, in its own process.
 *
 *     node dev/bench/messaging/tell.ts --rounds=5 --only=Skein,floor
 */
import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { fileAt } from './earlier-release.ts';
import { installCommandFor } from './missing.ts';
import { offline } from './offline.ts';
import { lineOf, type Measured, type Pair } from './statistics.ts';

const ROUNDS = 5;
const CHILD_LIMIT_MS = 30_000;
const MISSING = 3;

/** One metric. The first contestant is Skein, and the others are its baselines. */
export interface Benchmark {
  readonly suite: string;
  readonly metric: string;
  readonly unit: string;
  readonly contestants: Readonly<Record<string, () => Promise<Measured>>>;
  /** Node flags for the contestants' processes. */
  readonly flags?: readonly string[];
  /** The timeout of one contestant in one round. Defaults to 30,000. */
  readonly limitMs?: number;
  /**
   * Whether all contestants are variants of Skein. Each is then reported separately, against the
   * first.
   */
  readonly isSeries?: boolean;
  /** The number of rounds without `--rounds`. Defaults to 5. */
  readonly rounds?: number;
  /** Whether each contestant is announced, and its stderr is shown while it runs. */
  readonly showsProgress?: boolean;
}

/** A contestant's results by metric. A baseline may leave metrics out. */
export type Results = Readonly<Record<string, Measured>>;

/** Several metrics that one process of each contestant measures together. */
export interface Session extends Omit<Benchmark, 'metric' | 'unit' | 'contestants'> {
  /** The unit of each metric. */
  readonly units: Readonly<Record<string, string>>;
  /** The contestants that get no network but loopback. */
  readonly offline?: readonly string[];
  readonly contestants: Readonly<Record<string, () => Promise<Results>>>;
}

function asSession(benchmark: Benchmark | Session): Session {
  if ('units' in benchmark) return benchmark;
  const { metric, unit } = benchmark;
  const contestants = Object.entries(benchmark.contestants).map(
    ([name, measure]) => [name, async () => ({ [metric]: await measure() })] as const,
  );
  return { ...benchmark, units: { [metric]: unit }, contestants: Object.fromEntries(contestants) };
}

/** Creates a benchmark that repeats one measurement at several points of a scale. */
export const seriesOf = (series: {
  readonly metric: string;
  readonly unit: string;
  readonly points: readonly number[];
  readonly measure: (point: number) => Promise<Measured>;
}): Benchmark => {
  const { metric, unit, points, measure } = series;
  const contestants = points.map((point) => [`at ${point}`, () => measure(point)] as const);
  return {
    suite: 'scale',
    metric,
    unit,
    contestants: Object.fromEntries(contestants),
    isSeries: true,
  };
};

export async function contest(
  file: string,
  benchmarks: readonly (Benchmark | Session)[],
): Promise<void> {
  const { values } = parseArgs({
    options: {
      contestant: { type: 'string' },
      metric: { type: 'string' },
      once: { type: 'boolean', default: false },
      rounds: { type: 'string' },
      only: { type: 'string' },
      against: { type: 'string' },
      matching: { type: 'string', default: '' },
    },
  });
  const sessions = benchmarks.map(asSession);
  const { metric, contestant } = values;
  if (values.once || contestant !== undefined) {
    const session = sessions.find(({ units }) => metric === undefined || metric in units);
    if (!session) {
      const known = sessions.flatMap(({ units }) => Object.keys(units));
      process.stderr.write(`Unknown metric ${metric}. Available:\n${known.join('\n')}\n`);
      process.exit(2);
    }
    const [own = ''] = Object.keys(session.contestants);
    return runContestant(session.contestants[contestant ?? own]);
  }
  const pattern = new RegExp(values.matching);
  for (const session of sessions) {
    if (!Object.keys(session.units).some((name) => pattern.test(name))) continue;
    runRounds(file, session, {
      rounds: Number(values.rounds ?? session.rounds ?? ROUNDS),
      only: values.only?.split(','),
      against: session.isSeries ? undefined : values.against,
    });
  }
}

/**
 * Runs in the child process. Prints the results, or exits with `MISSING` if the contestant is not
 * installed.
 */
async function runContestant(measure: (() => Promise<Results>) | undefined): Promise<void> {
  if (!measure) throw new Error('unknown contestant');
  try {
    process.stdout.write(`${JSON.stringify(await measure())}\n`, () => process.exit(0));
  } catch (thrown) {
    const command = installCommandFor(thrown);
    const details = thrown instanceof Error ? thrown.stack : thrown;
    process.stderr.write(
      command
        ? `${String(thrown).split('\n', 1)[0]}\nInstall it with: ${command}\n`
        : `${details}\n`,
    );
    process.exit(command ? MISSING : 1);
  }
}

interface Rounds {
  readonly rounds: number;
  readonly only: readonly string[] | undefined;
  /** The commit whose Skein is one more baseline. */
  readonly against: string | undefined;
}

function runRounds(file: string, session: Session, { rounds, only, against }: Rounds): void {
  const [own = '', ...names] = Object.keys(session.contestants);
  const running = new Set([own, ...names.filter((name) => only?.includes(name) ?? true)]);
  const entered = [...running];
  const earlierFile = against && fileAt(against, file);
  if (against && earlierFile) {
    names.push(against);
    running.add(against);
  }
  const found = new Map<string, Results[]>();
  for (let round = 0; round < rounds; round++) {
    // Such a benchmark takes minutes.
    if (session.limitMs !== undefined && !session.showsProgress)
      process.stderr.write(`  ${Object.keys(session.units)[0]}: round ${round + 1} of ${rounds}\n`);
    // No contestant always runs on the machine as the same other one has left it.
    for (const name of round % 2 === 0 ? [...running] : [...running].reverse()) {
      const results =
        name === against && earlierFile
          ? runEarlier(earlierFile, session, own, against)
          : runChild(file, session, name);
      if (results) found.set(name, [...(found.get(name) ?? []), results]);
      else running.delete(name);
    }
  }
  const { suite, units, isSeries = false } = session;
  const required = isSeries || process.env.BENCH_COMPLETE ? entered : [own];
  if (required.some((name) => !running.has(name))) process.exitCode = 1;
  const print = (pair: Pair): boolean => process.stdout.write(`${JSON.stringify(lineOf(pair))}\n`);
  for (const [metric, unit] of Object.entries(units)) {
    const of = (name: string): readonly Measured[] =>
      (found.get(name) ?? []).flatMap((results) => results[metric] ?? []);
    if (isSeries) {
      for (const name of found.keys()) {
        const point = `${metric}, ${name}`;
        print({ suite, metric: point, unit, own: of(name), baseline: own, other: of(own) });
      }
    } else if (running.has(own)) {
      for (const baseline of names.filter((name) => running.has(name) && of(name).length > 0))
        print({ suite, metric, unit, own: of(own), baseline, other: of(baseline) });
    }
  }
}

/** Measures the Skein of an earlier commit. At 7ea7b46b, a process printed one result without the name of its metric. */
function runEarlier(
  file: string,
  session: Session,
  own: string,
  commit: string,
): Results | undefined {
  // The variable names the current package.
  const { BENCH_SKEIN: _, ...env } = process.env;
  const results = runChild(file, session, own, { label: commit, env });
  const [metric = ''] = Object.keys(session.units);
  return results && 'value' in results ? { [metric]: results as unknown as Measured } : results;
}

/**
 * Measures one contestant. Prints the reason and returns undefined if it is missing, fails or times
 * out.
 */
function runChild(
  file: string,
  session: Session,
  name: string,
  { label = name, env = process.env } = {},
): Results | undefined {
  const { units, flags = [], limitMs = CHILD_LIMIT_MS } = session;
  const [metric] = Object.keys(units);
  const nodeFlags = ['--expose-gc', '--disable-warning=ExperimentalWarning', ...flags];
  const command = [
    process.execPath,
    ...nodeFlags,
    file,
    `--metric=${metric}`,
    `--contestant=${name}`,
  ];
  const [program = '', ...args] = session.offline?.includes(name)
    ? offline(name, command)
    : command;
  if (session.showsProgress) process.stderr.write(`  ${label}\n`);
  const { status, stdout, stderr } = spawnSync(program, args, {
    encoding: 'utf8',
    env,
    stdio: ['pipe', 'pipe', session.showsProgress ? 'inherit' : 'pipe'],
    timeout: limitMs,
    killSignal: 'SIGKILL',
  });
  // A contestant may log before it prints its results.
  if (status === 0) return JSON.parse(stdout.trimEnd().split('\n').at(-1) ?? '') as Results;
  const why =
    status === MISSING
      ? 'is skipped, because it is not installed'
      : status === null
        ? `timed out after ${limitMs / 1_000} s`
        : 'failed';
  process.stderr.write(`${metric}: ${label} ${why}\n${stderr?.slice(0, 2_000) ?? ''}`);
  return undefined;
}
