/**
 * `npm run drill -- traces --runs 1000`: Checks that traces stay complete when a node is killed.
 * Three nodes execute runs with delegated steps, and every trace must be one tree with the run's
 * outcome. Prints look-up and search times, and exits with 1 if a trace is missing or fragmented.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ControlClient } from '../../api/index.ts';
import type { GroupStatus } from '../../ops/groups/group-operator.ts';
import type { RunSummary } from '../../runs/history/run-summary.ts';
import { runIn, type SpanRecord } from '../../telemetry/index.ts';
import { startSkeinGroup } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const { values } = parseArgs({ options: { runs: { type: 'string', default: '1000' } } });
const runs = Number(values.runs);
const IN_FLIGHT = 12;
const print = (line: string): void => void process.stdout.write(`${line}\n`);

const dataDir = mkdtempSync(join(tmpdir(), 'skein-traces-'));
const { up, ended } = await startSkeinGroup(dataDir);

const client = new ControlClient(dataDir);
const greet = { skill: 'hello', input: { name: 'you' }, retry: { attempts: 3, minMs: 100 } };
const plan = {
  plan: 'three greetings',
  steps: [
    { id: 'here', ...greet },
    { id: 'there', ...greet, needs: ['here'], place: { elsewhere: true } },
    { id: 'again', ...greet, needs: ['there'] },
  ],
};
const ids: string[] = [];
let failed = 0;
const worker = async (): Promise<void> => {
  while (ids.length + failed < runs) {
    const answer = await client.run({ target: { kind: 'plan', plan } }, () => undefined);
    if (answer.ok) ids.push(answer.value.outcome.correlationId);
    if (!answer.ok || !answer.value.outcome.ok) failed++;
  }
};
const startedMs = performance.now();
const working = Promise.all(Array.from({ length: IN_FLIGHT }, worker));
await until('half of the runs have finished', () => ids.length >= runs / 2, 600_000);
const status = await client.get<GroupStatus>('/v1/status');
const killed = status.ok ? status.value.nodes.at(-1)?.pid : undefined;
if (killed) process.kill(killed, 'SIGKILL');
await working;
const tookMs = performance.now() - startedMs;
print(
  `${ids.length} runs in ${(tookMs / 1_000).toFixed(1)} s, ${failed} failed, one node was killed`,
);

// Waits for the last spans to be written and the node to restart.
await new Promise((due) => setTimeout(due, 8_000));
const lookupsMs: number[] = [];
let spans = 0;
const wrong = new Map<string, number>();
for (const id of ids) {
  const atMs = performance.now();
  const trace = await client.get<readonly SpanRecord[]>(`/v1/traces/${id}`);
  lookupsMs.push(performance.now() - atMs);
  const found = trace.ok ? trace.value : [];
  spans += found.length;
  const known = new Set(found.map(({ spanId }) => spanId));
  const run = runIn(found);
  const orphans = found.filter(({ parentSpanId }) => parentSpanId && !known.has(parentSpanId));
  const what = !run
    ? 'missing'
    : run.attributes['skein.open']
      ? 'unfinished'
      : orphans.length > 0
        ? `with orphaned spans, such as ${orphans[0]?.name}`
        : undefined;
  if (what) wrong.set(what, (wrong.get(what) ?? 0) + 1);
}
const at = (all: readonly number[], share: number): string =>
  `${all.toSorted((a, b) => a - b)[Math.floor((all.length - 1) * share)]?.toFixed(1)} ms`;
print(`${spans} spans; look-up by ID: median ${at(lookupsMs, 0.5)}, p99 ${at(lookupsMs, 0.99)}`);
const searchesMs: number[] = [];
for (let search = 0; search < 20; search++) {
  const atMs = performance.now();
  const query = { kind: 'runs', skill: 'hello', state: 'succeeded', limit: 1_000 };
  await client.post<readonly RunSummary[]>('/v1/queries', query);
  searchesMs.push(performance.now() - atMs);
}
print(`search: median ${at(searchesMs, 0.5)}, worst ${at(searchesMs, 1)}`);
for (const [what, count] of wrong) print(`${count} traces ${what}`);
if (wrong.size === 0) print('every trace is one finished tree');
up.kill('SIGINT');
await ended;
rmSync(dataDir, { recursive: true, force: true });
process.exit(wrong.size > 0 ? 1 : 0);
