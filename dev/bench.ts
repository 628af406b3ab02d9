/**
 * `npm run bench -- [SUITE | SUITE/FILE ...]` runs the named benchmarks, or all of them, and compares
 * Skein with their baselines.
 *
 *     --json       prints JSON lines instead of a table
 *     --rounds=N   sets the number of rounds (default 5, and 1 for `scheduling` and `overload`)
 *     --only=A,B   measures only Skein and these baselines
 *     --matching=R measures only the benchmarks of a file that have a metric whose name matches the regular expression R
 *     --complete   fails if a baseline is missing or fails, instead of leaving it out
 *     --against=C  also measures Skein at the commit C, in the same rounds
 *     --packed     measures `runs`, `scheduling` and `overload` on the packed package, installed outside the checkout
 *     --smoke      checks that the benchmarks work, with one round and shorter loads
 *     --record     saves the results in dev/bench/recorded.json
 *     --gate       fails if a ratio has fallen below 0.7 of the recorded one, or if none was compared
 *     --report     writes docs/internals/benchmarks.md from the new and the recorded results;
 *                  without a suite or --record, it measures nothing
 */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import os from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import { installRelease } from './bench/harness/earlier-release.ts';
import { installPacked } from './bench/harness/packed.ts';
import {
  currentCommit,
  currentMachine,
  gate,
  merged,
  RECORDED_FILE,
  readRecorded,
  sourceHash,
  writeRecorded,
} from './bench/harness/record.ts';
import { writeReport } from './bench/harness/report.ts';
import type { Line } from './bench/harness/statistics.ts';
import { benchmarkFiles, isContest, isPackable } from './bench/harness/suites.ts';
import { plainTable } from './bench/harness/table.ts';
import { root } from './run.ts';

const bench = join(root, 'dev/bench');
const FILE_LIMIT_MS = 60 * 60_000;

if (process.argv[2] === 'profile') {
  process.argv.splice(2, 1);
  await import('./profile.ts');
  process.exit(0);
}

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    json: { type: 'boolean', default: false },
    rounds: { type: 'string' },
    only: { type: 'string' },
    matching: { type: 'string' },
    complete: { type: 'boolean', default: false },
    against: { type: 'string' },
    packed: { type: 'boolean', default: false },
    smoke: { type: 'boolean', default: false },
    record: { type: 'boolean', default: false },
    gate: { type: 'boolean', default: false },
    report: { type: 'boolean', default: false },
  },
});

const printStatus = (text: string): boolean => process.stderr.write(`${text}\n`);

function refuse(reason: string): never {
  printStatus(reason);
  process.exit(2);
}

if (options.rounds !== undefined && !/^[1-9]\d*$/.test(options.rounds))
  refuse(`--rounds must be a positive integer, not ${options.rounds}.`);
if (options.smoke && (options.record || options.report || options.gate))
  refuse('The results of --smoke are not comparable. Omit it to use --record, --report or --gate.');
if (options.smoke) {
  options.rounds ??= '1';
  process.env.BENCH_SMOKE = '1';
}
if (options.complete) process.env.BENCH_COMPLETE = '1';

function chosenFiles(): readonly string[] {
  if (options.report && !options.record && positionals.length === 0) return [];
  const all = benchmarkFiles();
  if (positionals.length === 0) return all;
  const chosen = positionals.map((name) => ({
    name,
    files: all.filter((file) => file === name || file.startsWith(`${name}/`)),
  }));
  const unknown = chosen.filter(({ files }) => files.length === 0).map(({ name }) => name);
  if (unknown.length === 0) return chosen.flatMap(({ files }) => files);
  refuse(`Unknown benchmark ${unknown.join(', ')}. Available: ${all.join(', ')}`);
}

function installBaselines(): void {
  const { dependencies } = JSON.parse(readFileSync(join(bench, 'package.json'), 'utf8'));
  if (Object.keys(dependencies).every((name) => existsSync(join(bench, 'node_modules', name))))
    return;
  printStatus('Installing the baseline systems ...');
  const args = ['ci', '--prefix', bench, '--no-audit', '--no-fund', '--ignore-scripts'];
  const { status } = spawnSync('npm', args, { cwd: root, stdio: ['ignore', 'ignore', 'inherit'] });
  if (status !== 0) printStatus('The installation failed. Missing baselines will be skipped.');
}

const isPacked = (file: string): boolean => options.packed && isPackable(file);

/** Runs one benchmark file, and returns its results and whether it succeeded. */
async function measure(file: string): Promise<{ lines: readonly Line[]; isComplete: boolean }> {
  printStatus(`${file} ...`);
  const against = isContest(file) ? options.against : undefined;
  if (against !== options.against) printStatus(`  It has no comparison with ${options.against}.`);
  const { rounds, only, matching } = options;
  const passed = Object.entries({ rounds, only, matching, against }).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}=${value}`],
  );
  const args = ['--disable-warning=ExperimentalWarning', join(bench, `${file}.ts`)];
  const child = spawn(process.execPath, [...args, ...passed], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: FILE_LIMIT_MS,
    killSignal: 'SIGKILL',
  });
  const closed = new Promise<number | null>((resolve) => child.once('close', resolve));
  const lines: Line[] = [];
  for await (const line of createInterface(child.stdout)) {
    const result: Line = { ...JSON.parse(line), ...(isPacked(file) && { isPacked: true }) };
    lines.push(result);
    if (options.json) process.stdout.write(`${JSON.stringify(result)}\n`);
  }
  return { lines, isComplete: (await closed) === 0 };
}

const files = chosenFiles();
const indivisible = options.matching === undefined ? [] : files.filter((file) => !isContest(file));
if (indivisible.length > 0)
  refuse(`--matching cannot select within ${indivisible.join(', ')}. Measure those without it.`);
// The `sandbox` suite downloads its own baseline, and `scheduling` compares Skein with itself.
if (files.some((file) => file.includes('/') && !/^(sandbox|scheduling)\//.test(file)))
  installBaselines();
if (options.against !== undefined) installRelease(options.against, printStatus);
if (options.packed) {
  if (!files.some(isPacked))
    refuse(
      '--packed applies only to the suites `runs`, `scheduling` and `overload`. Name one, or no suite.',
    );
  printStatus('Packing and installing Skein ...');
  process.env.BENCH_SKEIN = installPacked(root);
}
const loadBefore = Number(os.loadavg()[0]?.toFixed(2));
const sources = sourceHash();
const found: Line[] = [];
for (const file of files) {
  const { lines, isComplete } = await measure(file);
  found.push(...lines);
  if (!isComplete) process.exitCode = 1;
  if (!isComplete) printStatus(`${file} failed`);
}
if (options.matching !== undefined && found.length === 0 && !process.exitCode)
  refuse(`No metric matches ${options.matching}.`);
if (!options.json && found.length > 0) process.stdout.write(`\n${plainTable(found)}`);

const before = readRecorded(RECORDED_FILE);
if (options.gate) {
  const { isPassed, report } = gate(before, found);
  for (const line of report) printStatus(line);
  if (!isPassed) process.exitCode = 1;
}
if (options.record || options.report) {
  if (sources !== sourceHash()) {
    printStatus('The sources changed during the run, so the results were not saved.');
    process.exit(1);
  }
  const ofPeers = found.filter(({ baseline }) => baseline !== options.against);
  const lines = merged(before, ofPeers, {
    commit: currentCommit(),
    loadBefore,
    machine: currentMachine(),
    ...(options.rounds !== undefined && { rounds: Number(options.rounds) }),
  });
  if (options.record) writeRecorded(RECORDED_FILE, lines);
  if (options.report) writeReport(root, lines);
}
