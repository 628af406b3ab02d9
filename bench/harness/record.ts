/**
 * The results in `bench/recorded.json`, and the regression check against them. The check compares
 * ratios, because a different machine changes both sides of a ratio.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import { join } from 'node:path';
import { LAYERS, ROOT, sourceFiles } from '../../tests/support/sources.ts';
import { isRate, type Line } from './statistics.ts';

/**
 * A ratio may fall to this fraction of the recorded one, because results vary by 10 to 40% between
 * runs.
 */
const ALLOWED = 0.7;

/** The ratios of tail latencies and of values near zero vary too much to be checked. */
const UNGATED = /^idle CPU time|p99/;

export interface Conditions {
  /** The measured commit, with `-dirty` appended if there were uncommitted changes. */
  readonly commit: string;
  /** The one-minute load average before the run. */
  readonly loadBefore: number;
  /** The hardware, operating system and Node version. */
  readonly machine: string;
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
  const changed = git('status', '--porcelain', '--', ...LAYERS, 'bench', ':!bench/recorded.json');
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

/** Replaces the results that were measured again. The others keep their commit. */
export function merged(
  before: readonly Recorded[],
  lines: readonly Line[],
  conditions: Conditions,
): readonly Recorded[] {
  const byKey = new Map(before.map((line) => [keyOf(line), line]));
  for (const line of lines) byKey.set(keyOf(line), { ...line, ...conditions });
  return [...byKey.values()];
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
