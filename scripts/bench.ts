/**
 * `npm run bench -- [SUITE | SUITE/FILE ...]` runs the named benchmarks, or all of them, and compares
 * Skein with their baselines.
 *
 *     --json       prints JSON lines instead of a table
 *     --rounds=N   sets the number of rounds (default 5)
 *     --only=A,B   measures only Skein and these baselines
 *     --record     saves the results in bench/recorded.json
 *     --gate       fails if a ratio has fallen below 0.7 of the recorded one
 *     --report     writes docs/internals/benchmarks.md from the new and the recorded results;
 *                  without a suite or --record, it measures nothing
 */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import os from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import {
  currentCommit,
  currentMachine,
  merged,
  readRecorded,
  regressions,
  sourceHash,
  writeRecorded,
} from '../bench/harness/record.ts';
import { writeReport } from '../bench/harness/report.ts';
import type { Line } from '../bench/harness/statistics.ts';
import { plainTable } from '../bench/harness/table.ts';
import { root } from './run.ts';

const bench = join(root, 'bench');
const recordedFile = join(bench, 'recorded.json');
/**
 * Each of these suites is a folder of benchmark files. The suites in `SINGLE` are one file each.
 */
const FOLDERS = [
  'messaging',
  'threads',
  'remote',
  'scale',
  'codec',
  'cluster',
  'sandbox',
  'policy',
  'runs',
  'api',
  'agents',
  'accounts',
] as const;
const SINGLE = ['journal'] as const;
const FILE_LIMIT_MS = 20 * 60_000;

if (process.argv[2] === 'profile') {
  await import('./profile.ts');
  process.exit(0);
}

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    json: { type: 'boolean', default: false },
    rounds: { type: 'string' },
    only: { type: 'string' },
    record: { type: 'boolean', default: false },
    gate: { type: 'boolean', default: false },
    report: { type: 'boolean', default: false },
  },
});

const printStatus = (text: string): boolean => process.stderr.write(`${text}\n`);

function chosenFiles(): readonly string[] {
  if (options.report && !options.record && positionals.length === 0) return [];
  const inFolders = FOLDERS.flatMap((folder) => filesOf(folder));
  const all = [...inFolders, ...SINGLE];
  const wanted = positionals.length > 0 ? positionals : [...FOLDERS, ...SINGLE];
  const chosen = wanted.map((name) => ({
    name,
    files: all.filter((file) => file === name || file.startsWith(`${name}/`)),
  }));
  const unknown = chosen.filter(({ files }) => files.length === 0).map(({ name }) => name);
  if (unknown.length === 0) return chosen.flatMap(({ files }) => files);
  printStatus(`Unknown benchmark ${unknown.join(', ')}. Available: ${all.join(', ')}`);
  process.exit(2);
}

function installBaselines(): void {
  if (existsSync(join(bench, 'node_modules'))) return;
  printStatus('Installing the baseline systems ...');
  const args = ['ci', '--prefix', bench, '--no-audit', '--no-fund', '--ignore-scripts'];
  const { status } = spawnSync('npm', args, { cwd: root, stdio: ['ignore', 'ignore', 'inherit'] });
  if (status !== 0) printStatus('The installation failed. Missing baselines will be skipped.');
}

/** Runs one benchmark file, and returns its results and whether it succeeded. */
async function measure(file: string): Promise<{ lines: readonly Line[]; isComplete: boolean }> {
  printStatus(`${file} ...`);
  const passed = (['rounds', 'only'] as const).flatMap((name) =>
    options[name] === undefined ? [] : [`--${name}=${options[name]}`],
  );
  const isContest = file.includes('/');
  const args = ['--disable-warning=ExperimentalWarning', join(bench, `${file}.ts`)];
  const child = spawn(process.execPath, [...args, ...(isContest ? passed : [])], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: FILE_LIMIT_MS,
    killSignal: 'SIGKILL',
  });
  const closed = new Promise<number | null>((resolve) => child.once('close', resolve));
  const lines: Line[] = [];
  for await (const line of createInterface(child.stdout)) {
    lines.push(JSON.parse(line) as Line);
    if (options.json) process.stdout.write(`${line}\n`);
  }
  return { lines, isComplete: (await closed) === 0 };
}

const files = chosenFiles();
// The `sandbox` suite downloads its own baseline.
if (files.some((file) => file.includes('/') && !file.startsWith('sandbox/'))) installBaselines();
const loadBefore = Number(os.loadavg()[0]?.toFixed(2));
const sources = sourceHash();
const found: Line[] = [];
for (const file of files) {
  const { lines, isComplete } = await measure(file);
  found.push(...lines);
  if (!isComplete) process.exitCode = 1;
  if (!isComplete) printStatus(`${file} failed`);
}
if (!options.json && found.length > 0) process.stdout.write(`\n${plainTable(found)}`);

const before = readRecorded(recordedFile);
if (options.gate) {
  const regressed = regressions(before, found);
  for (const each of regressed) printStatus(`Regression: ${each}`);
  printStatus(regressed.length === 0 ? 'No regressions.' : `Regressions: ${regressed.length}`);
  if (regressed.length > 0) process.exitCode = 1;
}
if (options.record || options.report) {
  if (sources !== sourceHash()) {
    printStatus('The sources changed during the run, so the results were not saved.');
    process.exit(1);
  }
  const lines = merged(before, found, {
    commit: currentCommit(),
    loadBefore,
    machine: currentMachine(),
  });
  if (options.record) writeRecorded(recordedFile, lines);
  if (options.report) writeReport(root, lines);
}

function filesOf(folder: string): readonly string[] {
  return readdirSync(join(bench, folder))
    .filter((name) => name.endsWith('.ts'))
    .map((name) => `${folder}/${name.slice(0, -3)}`);
}
