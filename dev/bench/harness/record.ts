/**
 * The results in `dev/bench/recorded.json`, and the regression check against them. The check compares
 * ratios, because a different machine changes both sides of a ratio.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import { join } from 'node:path';
import { LAYERS, ROOT, sourceFiles } from '../../../tests/support/sources.ts';
import { isRate, type Line } from './statistics.ts';

/**
 * A ratio may fall to this fraction of the recorded one, because results vary by 10 to 40% between
 * runs.
 */
const ALLOWED = 0.7;

export const RECORDED_FILE: string = join(ROOT, 'dev/bench/recorded.json');

/** The ratios of tail latencies and of values near zero vary too much to be checked. */
const UNGATED = /^idle CPU time|p99|^slowest run of a quiet tenant, at/;

export interface Conditions {
  /** The measured commit, with `-dirty` appended if there were uncommitted changes. */
  readonly commit: string;
  /** The one-minute load average before the run. It would say nothing about a step of the evidence, which follows another. */
  readonly loadBefore?: number;
  /** The hardware, operating system and Node version. */
  readonly machine: string;
  /** The value of `--rounds`, if it was given. */
  readonly rounds?: number;
}

export interface Recorded extends Line, Conditions {}

/**
 * Hashes the sources, to detect an edit during a run. Such results belong to no commit and are
 * discarded.
 */
export function sourceHash(): string {
  const hash = createHash('sha256');
  for (const name of sourceFiles()) hash.update(name).update(readFileSync(join(ROOT, name)));
  return hash.digest('hex');
}

/** Returns the current commit, marked if the sources or the benchmarks have uncommitted changes. */
export function currentCommit(): string {
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trim();
  const changed = git(
    'status',
    '--porcelain',
    '--',
    ...LAYERS,
    'dev/bench',
    ':!dev/bench/recorded.json',
  );
  return `${git('rev-parse', '--short', 'HEAD')}${changed === '' ? '' : '-dirty'}`;
}

export function currentMachine(): string {
  const [cpu] = os.cpus();
  const gib = Math.round(os.totalmem() / 2 ** 30);
  const cores = `${os.availableParallelism()} cores (${cpu?.model.trim() ?? 'unknown'})`;
  return `${cores}, ${gib} GiB of memory, ${os.type()} ${os.arch()}, Node.js ${process.versions.node}`;
}

const keyOf = ({ suite, metric, baseline }: Line): string =>
  `${suite}: ${metric}, against ${baseline}`;

export function readRecorded(file: string): readonly Recorded[] {
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Recorded[]) : [];
}

/**
 * Replaces the results that were measured again. The others keep their commit. A new result follows
 * the one that was measured before it, so that related rows stay together.
 */
export function merged(
  before: readonly Recorded[],
  lines: readonly Line[],
  conditions: Conditions,
): readonly Recorded[] {
  const all = [...before];
  let at = all.length - 1;
  for (const line of lines) {
    const known = all.findIndex((each) => keyOf(each) === keyOf(line));
    at = known < 0 ? at + 1 : known;
    all.splice(at, known < 0 ? 0 : 1, { ...line, ...conditions });
  }
  return all;
}

export function writeRecorded(file: string, lines: readonly Recorded[]): void {
  const rows = lines.map((line) => `  ${JSON.stringify(line)}`);
  writeFileSync(file, `[\n${rows.join(',\n')}\n]\n`);
}

/**
 * Describes each ratio that has regressed. Higher is better for rates, and lower for everything
 * else.
 */
export function regressions(
  before: readonly Recorded[],
  lines: readonly Line[],
): readonly string[] {
  const byKey = new Map(before.map((line) => [keyOf(line), line.ratio]));
  return lines.flatMap((line) => {
    const recorded = byKey.get(keyOf(line));
    if (recorded === undefined || UNGATED.test(line.metric)) return [];
    const kept = isRate(line.unit) ? line.ratio / recorded : recorded / line.ratio;
    if (kept >= ALLOWED) return [];
    return [`${keyOf(line)}: ${line.ratio}x, recorded ${recorded}x, kept ${kept.toFixed(2)}`];
  });
}

/** Returns the verdict of `--gate`. It fails if it has nothing to compare, such as without baselines. */
export function gate(
  before: readonly Recorded[],
  lines: readonly Line[],
): { readonly isPassed: boolean; readonly report: readonly string[] } {
  const known = new Set(before.map(keyOf));
  const gated = lines.filter(({ metric }) => !UNGATED.test(metric)).map(keyOf);
  const unrecorded = gated.filter((key) => !known.has(key));
  const compared = gated.length - unrecorded.length;
  const regressed = regressions(before, lines);
  const verdict =
    compared === 0
      ? 'No ratio was compared. Install the baselines, or save a result with --record.'
      : `Regressions: ${regressed.length} of ${compared} ratios.`;
  return {
    isPassed: compared > 0 && regressed.length === 0,
    report: [
      ...unrecorded.map((key) => `Not recorded: ${key}`),
      ...regressed.map((each) => `Regression: ${each}`),
      verdict,
    ],
  };
}
