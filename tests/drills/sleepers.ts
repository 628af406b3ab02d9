/**
 * `npm run drill -- sleepers --runs 100000`: Keeps many sleeping runs on one node across a crash.
 * Reports memory use, restart time, the latency of other runs, and how late the sleepers wake.
 * Exits with 1 if a run is lost.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { parseArgs } from 'node:util';
import { ControlClient } from '../../api/index.ts';
import type { NodeStatus } from '../../runtime/index.ts';
import { finished, skein, startSkein } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const { values } = parseArgs({
  options: {
    runs: { type: 'string', default: '100000' },
    /** The period over which the wake-up times are spread. */
    'wake-seconds': { type: 'string', default: '300' },
  },
});
const runs = Number(values.runs);
const wakeMs = Number(values['wake-seconds']) * 1_000;
/**
 * No run may wake before the last one has started. A slow machine starts about 300 runs per second.
 */
const sleepMs = 60_000 + runs * 3.5;

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const dataDir = mkdtempSync(join(tmpdir(), 'skein-sleepers-'));
const client = new ControlClient(dataDir);

async function start() {
  const startMs = performance.now();
  const up = startSkein(['up', '--log', 'error'], dataDir);
  let status: NodeStatus | undefined;
  await until(
    'the node responds',
    async () => {
      const answer = await client.get<NodeStatus>('/v1/status');
      status = answer.ok ? answer.value : undefined;
      return status !== undefined;
    },
    120_000,
  );
  return { up, ended: finished(up), pid: status?.pid ?? 0, tookMs: performance.now() - startMs };
}

const memoryOf = (pid: number): string => {
  const [, kib] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return `${Math.round(Number(kib) / 1_024)} MiB`;
};

async function printLatency(): Promise<void> {
  const tookMs: number[] = [];
  for (let at = 0; at < 20; at++) {
    const request = { target: { kind: 'skill', skill: 'hello' }, input: { name: 'x' } } as const;
    const answer = await client.run(request, () => undefined);
    if (answer.ok && answer.value.outcome.ok) tookMs.push(answer.value.outcome.elapsedMs);
  }
  const [median = 0] = tookMs.toSorted((a, b) => a - b).slice(tookMs.length / 2);
  print(
    `  a run of another skill takes ${median.toFixed(0)} ms (${tookMs.length} of 20 succeeded)`,
  );
}

let node = await start();
print(`ready after ${(node.tookMs / 1_000).toFixed(1)} s, ${memoryOf(node.pid)}`);
const firstMs = Date.now() + sleepMs;
const wakesAtMs = Array.from({ length: runs }, (_, at) => firstMs + (at * wakeMs) / runs);
const inputs = wakesAtMs.map((atMs) => JSON.stringify({ until: new Date(atMs).toISOString() }));
const file = join(dataDir, 'inputs.jsonl');
writeFileSync(file, inputs.join('\n'));
const beganMs = performance.now();
const started = await skein(['run', 'sleep', '--each', file, '--quiet'], dataDir);
const ids = started.stdout.trim().split('\n');
const beginSeconds = (performance.now() - beganMs) / 1_000;
print(`${ids.length} runs started in ${beginSeconds.toFixed(0)} s, ${memoryOf(node.pid)}`);
await printLatency();

process.kill(node.pid, 'SIGKILL');
await node.ended;
node = await start();
print(`killed, and ready again after ${(node.tookMs / 1_000).toFixed(1)} s, ${memoryOf(node.pid)}`);
await printLatency();

await new Promise((due) => setTimeout(due, firstMs + wakeMs / 2 - Date.now()));
print(`while they wake, ${memoryOf(node.pid)}`);
await printLatency();
const lateMs: number[] = [];
await until(
  'all runs have finished',
  () => {
    using table = new DatabaseSync(join(dataDir, 'runs.db'), { readOnly: true });
    const ended = table.prepare(`SELECT changed FROM runs WHERE run = ? AND state = 'succeeded'`);
    const found = ids.flatMap((id, at) => {
      const row = ended.get(id);
      return row ? [Number(row.changed) - (wakesAtMs[at] ?? 0)] : [];
    });
    lateMs.splice(0, lateMs.length, ...found);
    return found.length === ids.length;
  },
  wakeMs + 600_000,
).catch((thrown: Error) => print(thrown.message));
const sorted = lateMs.toSorted((a, b) => a - b);
const late = (share: number): string =>
  `${Math.round(sorted[Math.floor((sorted.length - 1) * share)] ?? 0)} ms`;
print(
  `${sorted.length} woke: late by ${late(0.5)} at the median, p99 ${late(0.99)}, at most ${late(1)}`,
);
node.up.kill('SIGINT');
await node.ended;
rmSync(dataDir, { recursive: true, force: true });
process.exit(sorted.length === runs ? 0 : 1);
