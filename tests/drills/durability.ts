/**
 * `npm run drill -- durability`: Checks that a cluster loses no acknowledged run and repeats no
 * effect. Clients send keyed payments with duplicates to three nodes on three nats-servers, while
 * nodes are killed, wiped and paused, and one nats-server at a time is killed or partitioned. Only
 * the logs of the clients and of the payment service are checked, and that the replicas end alike.
 *
 *     --for=10m       the duration of the load
 *     --seed=1        decides the faults and the requests, but not their interleaving
 *     --rate=5        new keys per second
 *     --faults=LIST   some of kill,wipe,pause,kill-nats,lose-machine,crash-after-trim,
 *                     partition-nats,partition-crash, or none (default: all)
 *     --settle=60s    how long runs have to finish after the load
 *     --bug=WORD      runs a copy of the sources with a bug of durability/bugs.ts
 *     --json          prints the report as JSON
 *
 * Exits with 1 and keeps its logs if the check fails, and with 2 if the drill cannot run. With
 * `--bug`, exit code 1 is the expected result.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../dev/run.ts';
import { DURABILITY_BUGS } from './durability/bugs.ts';
import { FAULT_KINDS, type FaultKind } from './durability/faults.ts';
import { type DrillReport, runDrill } from './durability/scenario.ts';
import { plant } from './mutants/plant.ts';

const { values } = parseArgs({
  options: {
    for: { type: 'string', default: '10m' },
    seed: { type: 'string', default: '1' },
    rate: { type: 'string', default: '5' },
    faults: { type: 'string', default: FAULT_KINDS.join() },
    settle: { type: 'string', default: '60s' },
    bug: { type: 'string' },
    json: { type: 'boolean', default: false },
  },
});
const EXAMPLES_PER_RULE = 3;
const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1).padStart(6)} s`;
const write = (line: string): void => void process.stdout.write(`${line}\n`);

const interrupted = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.on(signal, () => interrupted.abort(new Error(`received ${signal}`)));

try {
  const report = await runDrill({
    seed: values.seed,
    forMs: durationMs('--for', values.for),
    settleMs: durationMs('--settle', values.settle),
    keysPerSecond: rateOf(values.rate),
    faults: values.faults === 'none' ? [] : values.faults.split(',').map(faultKindOf),
    source: values.bug === undefined ? root : await copyWithBug(values.bug),
    print: (line) => process.stderr.write(`${seconds(performance.now())}  ${line}\n`),
    signal: interrupted.signal,
  });
  if (values.json) write(JSON.stringify(report));
  else printReport(report);
  process.exitCode = report.kept === undefined ? 0 : 1;
} catch (thrown) {
  process.stderr.write(`${(thrown as Error).message}\n`);
  // A fault that was being repaired may still be polling.
  process.exit(2);
}

function printReport({ summary, violations, crashes, kept }: DrillReport): void {
  const { stalls, ...figures } = summary;
  for (const [name, value] of Object.entries(figures)) {
    const counts = Object.entries(value).map(([what, count]) => `${what}: ${count}`);
    write(`${name.padEnd(18)} ${typeof value === 'number' ? value : counts.join(', ') || 'none'}`);
  }
  write('\n      at  fault                longest wait for an acknowledgement, and for a payment');
  for (const { atMs, kind, target, acknowledgementMs, progressMs } of stalls) {
    const fault = `${kind} ${target}`.padEnd(19);
    write(`${seconds(atMs)}  ${fault}  ${seconds(acknowledgementMs)}  ${seconds(progressMs)}`);
  }
  write('');
  for (const rule of Object.keys(summary.violations)) {
    const examples = violations.filter((each) => each.rule === rule).slice(0, EXAMPLES_PER_RULE);
    for (const { key, what } of examples) write(`${rule}: ${key}: ${what}`);
  }
  for (const crash of crashes) write(crash);
  write(kept === undefined ? 'Passed.' : `Failed. The history and the logs are in ${kept}`);
}

async function copyWithBug(word: string): Promise<string> {
  const [bug, ...more] = DURABILITY_BUGS.filter(({ name }) => name.includes(word));
  if (!bug || more.length > 0) {
    const names = DURABILITY_BUGS.map(({ name }) => `\n  ${name}`).join('');
    throw new Error(`--bug ${word} must match exactly one bug of durability/bugs.ts:${names}`);
  }
  const scratch = mkdtempSync(join(tmpdir(), 'skein-mutant-'));
  process.once('exit', () => rmSync(scratch, { recursive: true, force: true }));
  plant(bug, scratch, ['dev', 'tsconfig.json']);
  // If bundling fails, the launcher silently runs the sources, and each command is far slower.
  const bundler = await import(join(scratch, 'dev/bundle.js'));
  await bundler.bundledSources();
  return scratch;
}

function durationMs(flag: string, text: string): number {
  const [, amount, unit] = /^(\d+)(s|m)$/.exec(text) ?? [];
  if (amount === undefined)
    throw new Error(`${flag} expects a duration such as 90s or 5m, found ${text}`);
  return Number(amount) * (unit === 'm' ? 60_000 : 1_000);
}

function rateOf(text: string): number {
  const rate = Number(text);
  if (!(rate > 0 && rate <= 1_000))
    throw new Error(`--rate expects a number above 0 and up to 1000, found ${text}`);
  return rate;
}

function faultKindOf(text: string): FaultKind {
  const kind = FAULT_KINDS.find((each) => each === text);
  if (!kind) throw new Error(`--faults expects some of ${FAULT_KINDS.join()}, found ${text}`);
  return kind;
}
